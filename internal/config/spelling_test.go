package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func parseValid(t *testing.T, text string) *Config {
	t.Helper()
	cfg, err := Parse("rhid.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func asUTF16(ascii string) string {
	return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00"
}

func TestEncodingAndLayoutKeepTheDigest(t *testing.T) {
	want := parseValid(t, right).Written
	for name, text := range map[string]string{
		"BOM":                  "\ufeff" + right,
		"UTF-16":               asUTF16(right),
		"GBK comments":         strings.ReplaceAll(right, "\n", " # \xb1\xb1\xbe\xa9\xc2\x85\x81\x5c\r\n"),
		"no-break indentation": strings.ReplaceAll(right, "  ", "\u00a0\u00a0") + "\u00a0# end\n",
		"full-width colons":    strings.NewReplacer("order: ", "order：", "nodes:", "nodes：", "- name: ", "- name：\u3000").Replace(right),
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(want, parseValid(t, text).Written); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestIncludedFilesAreRepairedToo(t *testing.T) {
	include := func(string) ([]byte, error) { return []byte("log：\n\u00a0\u00a0level：warn\n"), nil }
	cfg, err := currentDefaults.parse("rhid.yaml", []byte(right+"include：[log.yaml]\n"), "", include, nil)
	if err != nil || cfg.Log.Level != "warn" {
		t.Errorf("got %v, %v", cfg, err)
	}
}

func TestAlternativeSpellings(t *testing.T) {
	for _, tt := range []struct{ old, typed, clean string }{
		{"http", "HTTP", "http"},
		{"", "log: {level: WARN}\n", "log: {level: warn}\n"},
		{"/32", "/255.255.255.255", "/32"},
		{"65010", "1.10", "65546"},
		{"65000", `"1.1"`, "65537"},
		{"10.1.0.11", `10.1.0.11, vars: {as: 1.10}, asn: "${as}"`, "10.1.0.11, asn: 65546"},
		{"65010", "６５０１０\u00a0", "65010"},
		{"10.1.0.11", "10。1。0。11", "10.1.0.11"},
		{"65010", `"65010"`, "65010"},
		{"interval: 1s", `fall: '4', mark: "7"`, "fall: 4, mark: 7"},
		{"interval: 1s", `invert: yes, allow_vip: "True", follow_redirects: ON`, "invert: true, allow_vip: true, follow_redirects: true"},
		{"insecure: true", "insecure: true, path_probes: No", "insecure: true, path_probes: false"},
		{"/32", "", "/32"},
		{"", "allow: [10.255.0.10, 10.255.0.11, 'fd00::1']\n", "allow: [10.255.0.10/32, 10.255.0.11/32, 'fd00::1/128']\n"},
		{"10.9.1.3:9100", "SELF:8080", "self:8080"},
		{"10.9.1.1:80", "Self:80", "self:80"},
		{`["10.9.1.1:80", "10.9.1.2:80"]}`, `["VIP:80"]}` + "\n    vip: {bind: always}", `["vip:80"]}` + "\n    vip: {bind: always}"},
		{"    routers:", "    links: [{name: a, check: {type: icmp}, addresses: [SELF]}]\n    routers:",
			"    links: [{name: a, check: {type: icmp}, addresses: [self]}]\n    routers:"},
		{"check: web", "check: web\n    announcers: ALL", "check: web\n    announcers: all"},
		{"check: web", "check: web\u200b", "check: web"},
		{"interval: 1s", "path: /healthz\u00a0, host: \ufeffbank\u2060 \u3000", "path: /healthz, host: bank"},
		{"9100\n", "9100\n      expect: pong\u00a0# the answer\n", "9100\n      expect: pong\n"},
		{"9100\n", "9100\n      expect: 'pong'\u00a0# the answer\n", "9100\n      expect: pong\n"},
		{"[lb-2]", "[lb-2]\u00a0", "[lb-2]"},
		{"", "journal: {max_age: 30d}\n", "journal: {max_age: 720h}\n"},
	} {
		t.Run(tt.typed, func(t *testing.T) {
			edited := func(text string) *Config {
				if tt.old == "" {
					return parseValid(t, right+text)
				}
				return parseValid(t, strings.Replace(right, tt.old, text, 1))
			}
			want, got := edited(tt.clean), edited(tt.typed)
			if diff := cmp.Diff(Text(want), Text(got)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestSchemaAcceptsAsdotNetmasksAndDays(t *testing.T) {
	text := apply(t, []edit{{"65010", "1.10"}, {"/32", "/255.255.255.255"}, {"", "journal: {max_age: 30d}\n"}})
	if err := compileSchema(t).Validate(anyValue(t, []byte(text))); err != nil {
		t.Error(err)
	}
}

func TestSchemaAcceptsQuotedNumbersYesAndBareVIPs(t *testing.T) {
	text := apply(t, []edit{{"65010", `"65010"`}, {"/32", ""}, {"interval: 1s", `fall: "4", invert: yes`}})
	if err := compileSchema(t).Validate(anyValue(t, []byte(text))); err != nil {
		t.Error(err)
	}
}

func TestPastedBlanksInNodeNamesAndVariables(t *testing.T) {
	text := apply(t, []edit{
		{"10.1.0.11", "10.1.0.11, vars: {app: one}"}, {"name: lb-2", "vars: {app: two\u00a0}, name: lb-2\u00a0"},
		{"interval: 1s", `path: "/${app}/$${app}"`},
	})
	cfg, err := currentDefaults.parse("rhid.yaml", []byte(text), "lb-2", nil, nil)
	if err != nil || !strings.Contains(Text(cfg), `path: "/two/$${app}"`) || cfg.Written.Warnings != nil {
		t.Fatalf("%v\n%s", err, Text(cfg))
	}
}

// A number with a no-break space was read correctly before blanks were trimmed, with this digest.
func TestTrimmingKeepsTheDigest(t *testing.T) {
	const want = "c7502ca4b74afd09c523992410b14e0a3935ed102a3ea57da5f0ca6589908932"
	if got := parseValid(t, apply(t, []edit{{"65010", "65010\u00a0"}})).Written.Digest; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTextThatMayBeMisreadStaysWithAWarning(t *testing.T) {
	for _, tt := range []struct{ old, typed, want string }{
		{"interval: 1s", "expect_body: 'ok\u00a0'", "10:34: checks.web.expect_body: starts or ends with"},
		{"interval: 1s", "expect_body: all\u00a0ok", "10:34: checks.web.expect_body: contains U+00A0"},
		{"interval: 1s", "path: /hea\u200blth", "10:27: checks.web.path: contains U+200B"},
		{"10.9.1.3:9100", "vip:9100", "vip is looked up as a host name here"},
	} {
		cfg := parseValid(t, apply(t, []edit{{tt.old, tt.typed}}))
		if !strings.Contains(cfg.Written.Warnings.Error(), tt.want) || Text(parseValid(t, Text(cfg))) != Text(cfg) {
			t.Errorf("%q: got %v; want %s", tt.typed, cfg.Written.Warnings, tt.want)
		}
	}
}

func TestSlipsNamePlaceCauseAndCorrection(t *testing.T) {
	const colon, dash = "a space is missing after the colon; write ", `a space is missing after the dash; start each item with "- "`
	for _, tt := range []struct{ old, typed, want string }{
		{"{asn: 65010}", "{asn:65010}", `1:7: bgp.asn: ` + colon + `"asn: " before the value`},
		{"{asn: 65010}", "\n  asn:65010", `2:3: bgp: ` + colon + `"asn: " before the value`},
		{"{asn: 65010}", "\n  asn:65010\n  hold: 9s", `2:3: not valid YAML: ` + colon + `"asn: " before the value`},
		{"{asn: 65010}", "\n  hold: 9s\n  asn:65010", `3:3: not valid YAML: ` + colon + `"asn: " before the value`},
		{"{asn: 65010}", "\n  asn = 65010", `2:3: bgp: YAML has no '='; write "asn: " before the value`},
		{"asn: 65000", "asn:65000", `5:29: sites[0] "beijing": routers[0].asn: ` + colon + `"asn: " before the value`},
		{"type: http", "type:http", `10:9: checks.web.type: ` + colon + `"type: " before the value`},
		{"name: atm", "name:atm", `12:5: not valid YAML: ` + colon + `"name: " before the value`},
		{"- name: pos", "-name: pos", `17:3: not valid YAML: ` + dash},
		{"[lb-2]", "\n      -lb-2", `20:7: services[1] "pos": order: ` + dash},
		{"[lb-2]", "lb-2", `19:12: services[1] "pos": order: must be a list, not a string; put it in [ ], with commas between the items`},
		{"[lb-2]", "[LB-2]", `19:13: services[1] "pos": order[0]: there is no node "LB-2"; case matters: write "lb-2"`},
		{"[lb-2]", "[LB_2]", `19:13: services[1] "pos": order[0]: there is no node "LB_2"; did you mean "lb-2"?`},
		{"[lb-2]", "[lb-2 lb-1]", `19:13: services[1] "pos": order[0]: there is no node "lb-2 lb-1"; separate the items with commas`},
		{"check: web", "check: WEB", `16:12: services[0] "atm": check: there is no check "WEB"; case matters: write "web"`},
		{"order: [lb-2]", "ORDER: [lb-2]", `19:5: services[1] "pos": ORDER: unknown key; case matters: write "order"`},
		{"65010", "TODO the AS number", `1:12: bgp.asn: is not filled in; replace TODO with the AS number`},
	} {
		_, err := Parse("rhid.yaml", []byte(apply(t, []edit{{tt.old, tt.typed}})), nil)
		if err == nil || err.Error() != "rhid.yaml:"+tt.want {
			t.Errorf("%q:\n got %v\nwant rhid.yaml:%s", tt.typed, err, tt.want)
		}
	}
}

func TestAmbiguousInputNamesLineAndCorrection(t *testing.T) {
	const describe = "atm\n    description: "
	for _, tt := range []struct{ old, typed, want string }{
		{"[lb-1, ", "[lb-1，", "14:17: U+FF0C '，' is a full-width or typographic character; write ','"},
		{"[lb-2]", "[lb-2】", "19:17: U+3011 '】' is a full-width or typographic character; write ']'"},
		{"check: web", "check: we\u200bb", "16:14: U+200B is an invisible character; delete it"},
		{"    check: web", "\u3000\u3000check: web", "16:1: U+3000 is a no-break or full-width space"},
		{"65010", "65010.0", "1:12: bgp.asn: 65010.0 is ambiguous; write 65010, or 4260495360"},
		{"65010", "1.65536", "each half must be 0 to 65535"},
		{"/32", "/0.0.0.0", "wildcard mask or has gaps; write a prefix length, such as 10.255.0.10/32"},
		{"/32", "/255.0.255.0", "wildcard mask or has gaps"},
		{"atm", describe + "Z\xfcrich", "13:1: the text is not UTF-8; save the file as UTF-8"},
		{"atm", describe + `"a\nb"`, "description: has a line break"},
		{"atm", describe + strings.Repeat("北", 201), "has 201 characters; shorten it to 200"},
		{"name: atm", "name：" + describe + ">-\n      a\n      b：c", "12:9: U+FF1A"}, // a repair would alter the block
	} {
		_, err := Parse("rhid.yaml", []byte(apply(t, []edit{{tt.old, tt.typed}})), nil)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q: got %v; want %s", tt.typed, err, tt.want)
		}
	}
}

func TestDescriptionsAreKeptAsWritten(t *testing.T) {
	const text = "“北京”：ＡＴＭ，صراف\u00a0🏧"
	const key = "description: " + text
	cfg := parseValid(t, apply(t, []edit{
		{"beijing", "beijing\n    " + key}, {"lb-1", "lb-1, " + key}, {"name: atm", "name：atm\n    " + key},
	}))
	cfg = parseValid(t, Text(cfg))
	got := []string{cfg.Sites[0].Description, cfg.Nodes[0].Description, cfg.Services[0].Description}
	if diff := cmp.Diff([]string{text, text, text}, got); diff != "" {
		t.Error(diff)
	}
}

func TestTypographicQuotesInFreeTextStayWithAWarning(t *testing.T) {
	cfg := parseValid(t, right+"control: {group: “ops”}\n")
	if cfg.Control.Group != "“ops”" || !strings.Contains(cfg.Written.Warnings.Error(), "24:18: control.group: starts or ends with") {
		t.Errorf("group %q, warnings %v", cfg.Control.Group, cfg.Written.Warnings)
	}
}

func TestSecretFilesSavedOnWindows(t *testing.T) {
	const secret, path = "0123456789abcdef", "/etc/rhid/windows"
	for _, content := range []string{"\ufeff" + secret, asUTF16(secret + "\r\n")} {
		read := func(string) ([]byte, error) { return []byte(content), nil }
		if got, err := Token(path, read); got != secret {
			t.Errorf("token: %q, %v", got, err)
		}
		if got, err := (&Router{PasswordFile: path}).Password(read); got != secret {
			t.Errorf("password: %q, %v", got, err)
		}
		if got, err := (&BFD{Auth: "keyed-sha1", KeyFile: path}).Key(read); got != secret {
			t.Errorf("BFD key: %q, %v", got, err)
		}
	}
}

func TestSpaceAfterPasswordIsAWarning(t *testing.T) {
	text := apply(t, []edit{{router, router + ", password_file: /etc/rhid/windows"}})
	cfg, err := Parse("rhid.yaml", []byte(text), func(string) ([]byte, error) { return []byte("secret \r\n"), nil })
	if err != nil || !strings.Contains(cfg.Written.Warnings.Error(), "password_file: the secret starts or ends with a space") {
		t.Errorf("got %v, %v", cfg, err)
	}
}
