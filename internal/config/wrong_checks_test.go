package config

import "testing"

// wrongChecks replace the check named web. schema is set where the JSON schema also rejects them.
var wrongChecks = []struct {
	check  string
	schema bool
	want   []string
}{
	{"{type: udp, match: prefix, silence: sure}", true, []string{
		"10:8: checks.web.send: is missing: a udp check needs a payload; use send or send_hex",
		"10:27: checks.web.match: needs expect or expect_hex",
		`10:44: checks.web.silence: "sure" is not one of fail, ok`,
	}},
	{"{type: grpc, service: a b, ca_file: /etc/rhid/ca.pem}", false, []string{
		`10:30: checks.web.service: "a b" is not the name of a gRPC service`,
		"10:44: checks.web.ca_file: has no effect without tls: true",
	}},
	{"{type: grpc, tls: true, cert_file: /etc/rhid/x.pem, authority: a/b}", false, []string{
		"10:8: checks.web.key_file: is missing: a client certificate needs cert_file and key_file",
		`10:71: checks.web.authority: "a/b" is not a host name or host:port`,
	}},
	{`{type: iso8583, header: ascii3, tpdu: 60, code: 1, fields: {"11": x, "24": "001"}, formats: {"63": z..9}}`, true, []string{
		`10:32: checks.web.header: "ascii3" is not one of binary2, ascii4, bcd2, none; did you mean "ascii4"?`,
		`10:46: checks.web.tpdu: "60" is not ten hexadecimal digits`,
		`10:56: checks.web.code: "1" is neither three digits nor none`,
		`10:67: checks.web.fields: "11" is generated for each probe; leave it out`,
		`10:100: checks.web.formats: "63": "z..9" is not a format such as n6, an..25, ans...999 or b8`,
	}},
	{`{type: iso8583, fields: {"24": "1"}}`, false, []string{
		"10:32: checks.web.fields: cannot be written: failed to pack field 24 (n3): failed to encode length: field length: 1 should " +
			"be fixed: 3",
	}},
	{"{type: postgres, server_name: db, database: 7}", false, []string{
		"10:38: checks.web.server_name: has no effect without tls: true",
	}},
	{"{type: mysql, keyspace: atm, tls: true, skip_verify: true, ca_file: /etc/rhid/ca.pem}", true, []string{
		"10:22: checks.web.keyspace: unknown key",
		"10:76: checks.web.ca_file: has no effect with skip_verify; leave one of them out",
	}},
	{`{type: ldap, tls: tls, bind_dn: "cn=rhid,dc=bank", base: bank}`, true, []string{
		`10:26: checks.web.tls: "tls" is not one of none, starttls, ldaps`,
		"10:40: checks.web.bind_dn: needs password or password_file: a bind without one proves nothing (RFC 4513, 5.1.2)",
		`10:65: checks.web.base: "bank" is not a distinguished name: DN ended with incomplete type, value pair`,
	}},
	{"{type: ldap, bind_dn: cn=rhid, password: s3cret, password_file: /etc/rhid/x}", false, []string{
		"10:72: checks.web.password_file: cannot be combined with password; use one of them",
	}},
	{"{type: file}", true, []string{
		"10:8: checks.web.path: is required",
		`16:12: services[0] "atm": check: does not probe the servers: it has an address of its own, or needs no target; take the ` +
			"address out, or leave servers out",
	}},
	{"{type: process, min: 2}", false, []string{
		"10:8: checks.web.name: is missing: a process check needs name or pid_file",
		`16:12: services[0] "atm": check: does not probe the servers: it has an address of its own, or needs no target; take the ` +
			"address out, or leave servers out",
	}},
	{"{type: unit, unit: haproxy}", false, []string{
		`10:27: checks.web.unit: "haproxy" is not the name of a unit, such as haproxy.service`,
		`16:12: services[0] "atm": check: does not probe the servers: it has an address of its own, or needs no target; take the ` +
			"address out, or leave servers out",
	}},
	{"{type: grpc, tls: maybe}", true, []string{
		`10:26: checks.web.tls: must be true or false, not "maybe"`,
	}},
	{"{type: tls, warn_days: 10, fail_days: 10}", false, []string{
		"10:46: checks.web.fail_days: 10 must be below warn_days 10, or no warning is raised",
	}},
	{"{type: tls, warn_days: -2}", true, []string{
		"10:31: checks.web.warn_days: must be at least -1, not -2",
	}},
	{"{type: held, keepalive: 1500ms, server_name: a.example}", false, []string{
		"10:32: checks.web.keepalive: 1.5s is not whole seconds, 1s to 1h",
		"10:53: checks.web.server_name: has no effect without tls: true",
	}},
	{"{type: dns, query: a..b, record: AAAA, expect: [10.0.0.1], match: exact}", false, []string{
		`10:27: checks.web.query: "a..b" is not a domain name`,
		`10:55: checks.web.expect: "10.0.0.1" is not a record of type AAAA`,
	}},
	{"{type: radius, secret: s3cret, secret_file: /etc/rhid/radius.secret, user: probe, expect: maybe}", true, []string{
		"10:52: checks.web.secret_file: cannot be combined with secret; use one of them",
		`10:98: checks.web.expect: "maybe" is not one of accept, reject, any`,
	}},
	{"{type: radius, request: status, user: probe}", false, []string{
		"10:8: checks.web.secret: is missing; use secret or secret_file",
		"10:46: checks.web.user: has no effect with request: status",
	}},
	{`{type: ftp, user: "a\nDELE x", tls: implicit}`, true, []string{
		"10:26: checks.web.user: has characters that are invalid in an FTP command",
		`10:44: checks.web.tls: "implicit" is not one of none, explicit; did you mean "explicit"?`,
	}},
	{"{type: smtp, server_name: mail.example}", false, []string{
		"10:34: checks.web.server_name: has no effect without tls: starttls or implicit",
	}},
	{"{type: dns, transport: https}", true, []string{
		"10:8: checks.web.query: is required",
		`10:31: checks.web.transport: "https" is not one of udp, tcp`,
	}},
	{"{type: held, resolve: all}", false, []string{
		"10:30: checks.web.resolve: all cannot be used with type held, which holds one connection",
	}},
}

func TestWrongChecks(t *testing.T) {
	schema := compileSchema(t)
	for _, tt := range wrongChecks {
		t.Run(tt.check, func(t *testing.T) {
			text := apply(t, []edit{{"{type: http, interval: 1s}", tt.check}})
			refused(t, text, tt.want)
			if refuses := schema.Validate(anyValue(t, []byte(text))) != nil; refuses != tt.schema {
				t.Errorf("the schema refuses it: %t, want %t", refuses, tt.schema)
			}
		})
	}
}
