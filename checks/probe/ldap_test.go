package probe

import (
	"strings"
	"testing"

	"rhid/checks"
)

func TestLDAPProblems(t *testing.T) {
	wantProblems(t, &ldapOptions{CAFile: "c", TLS: "starttls", BindDN: "cn=rhid,dc=bank", PasswordFile: "p",
		Base: "dc=bank", Filter: "(&(uid=a)(cn=b))"})
	wantProblems(t, &ldapOptions{BindDN: "rhid@bank.example", Password: "x"})
	wantProblems(t, &ldapOptions{CAFile: "c"}, "ca_file: has no effect without tls: starttls or ldaps")
	wantProblems(t, &ldapOptions{KeyFile: "k", TLS: "ldaps"}, "cert_file: is missing")
	wantProblems(t, &ldapOptions{BindDN: "cn=x"}, "bind_dn: needs password or password_file")
	wantProblems(t, &ldapOptions{Password: "s3cret", PasswordFile: "p"}, "password_file: cannot be combined with password",
		"bind_dn: is missing")
	wantProblems(t, &ldapOptions{BindDN: "cn=x,", Password: "s3cret", Base: "bank", Filter: "uid=a)"},
		`bind_dn: "cn=x,"`, `base: "bank" is not a distinguished name`, `filter: "uid=a)" is not a filter`)
}

// Encoded responses, including refusals that a real server seldom gives.
const (
	ldapBusy  = "\x30\x0c\x02\x01\x01\x65\x07\x0a\x01\x33\x04\x00\x04\x00"
	ldapTLSOK = "\x30\x0c\x02\x01\x01\x78\x07\x0a\x01\x00\x04\x00\x04\x00"
	// Its lengths use the long form, as in Active Directory.
	ldapTLSNo  = "\x30\x84\x00\x00\x00\x10\x02\x01\x01\x78\x84\x00\x00\x00\x07\x0a\x01\x34\x04\x00\x04\x00"
	ldapNoBind = "\x30\x0c\x02\x01\x01\x61\x07\x0a\x01\x31\x04\x00\x04\x00"
)

func TestLDAPAnswers(t *testing.T) {
	t.Parallel()
	rootDSE := &ldapOptions{}
	start := &ldapOptions{TLS: "starttls"}
	wantStates(t, []state{
		{"busy", rootDSE, asked(ldapBusy), "answer: the server refused the search for the root DSE: busy (51)"},
		{"no entry", rootDSE, asked(strings.Replace(ldapBusy, "\x33", "\x00", 1)),
			"answer: the server shows no entry for the root DSE with (objectClass=*)"},
		{"wrong password", &ldapOptions{BindDN: "cn=x", Password: "s3cret"}, asked(ldapNoBind),
			"answer: the server refused the bind: invalid credentials (49)"},
		{"nothing", rootDSE, holds(), "timeout: connected, but no answer to the search for the root DSE within 300ms"},
		{"another protocol", rootDSE, asked("220 mail ESMTP\r\n"),
			`answer: the target does not speak LDAP: answered "220 mail ESMTP\r\n"`},
		{"not what was asked", rootDSE, asked("\x30\x03\x02\x01\x07"),
			"answer: no whole answer to the search for the root DSE within 1s"},
		{"endless", rootDSE, asked("\x30\x84\x7f\xff\xff\xff" + strings.Repeat("\x04\x00", answerLimit)),
			"answer: the target sends more than 65536 bytes and no whole answer to the search for the root DSE"},
		{"StartTLS refused", start, asked(ldapTLSNo), "tls: the server refused StartTLS: unavailable (52)"},
		{"StartTLS in another protocol", start, asked("220 mail ESMTP\r\n"),
			`answer: the target does not speak LDAP: answered "220 mail ESMTP\r\n"`},
		{"StartTLS answered with a bind", start, asked(ldapNoBind), `answer: the target does not speak LDAP: answered "0...`},
		{"StartTLS of any length", start, asked("\x30\x84\x7f\xff\xff\xff"), "answer: no whole StartTLS answer within 1s"},
	})
}

func FuzzLDAP(f *testing.F) {
	fuzzSession(f, []checks.Options{&ldapOptions{}, &ldapOptions{TLS: "starttls"}, &ldapOptions{BindDN: "cn=x", Password: "x"}},
		ldapBusy, ldapTLSOK, ldapTLSNo, ldapNoBind, "\x30\x80\x00\x00", "\x30\x84\xff\xff\xff\xff", "\x30", "\x30\x00", "220 mail\r\n",
		"\x30\x13\x02\x01\x01\x64\x0e\x04\x00\x30\x0a\x30\x08\x04\x02cn\x31\x02\x04\x00"+strings.Replace(ldapBusy, "\x33", "\x00", 1))
}
