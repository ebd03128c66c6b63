//go:build integration

package probe

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/checks/checktest"
)

// startSlapd creates a directory with one entry, dc=bank, and starts its server for plain LDAP and ldaps.
// more has additional configuration lines.
func startSlapd(t *testing.T, cert tls.Certificate, plain, secure int, more ...string) *checktest.Server {
	t.Helper()
	dir := checktest.OwnedDir(t, "root")
	writeKeyPair(t, "root", dir, cert)
	data, conf := filepath.Join(dir, "data"), filepath.Join(dir, "slapd.conf")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}
	lines := append([]string{
		"include /etc/ldap/schema/core.schema", "modulepath /usr/lib/ldap", "moduleload back_mdb",
		"TLSCertificateFile " + filepath.Join(dir, "server.crt"), "TLSCertificateKeyFile " + filepath.Join(dir, "server.key"),
	}, more...)
	lines = append(lines, "database mdb", "suffix dc=bank", "rootdn cn=admin,dc=bank", "rootpw s3cret", "directory "+data, "maxsize 1048576",
		"")
	checktest.Keep(t, "root", conf, strings.Join(lines, "\n"))
	entry := filepath.Join(dir, "bank.ldif")
	checktest.Keep(t, "root", entry, "dn: dc=bank\nobjectClass: dcObject\nobjectClass: organization\ndc: bank\no: Bank\n")
	checktest.Command(t, "slapadd", "-f", conf, "-l", entry)
	urls := fmt.Sprintf("ldap://127.0.0.1:%d/ ldaps://127.0.0.1:%d/", plain, secure)
	return checktest.StartServer(t, fmt.Sprint("tcp ", plain, " ", secure), "slapd", "-h", urls, "-f", conf, "-d", "0")
}

func TestLDAPFailureModes(t *testing.T) {
	const day = 24 * time.Hour
	ours := newAuthority(t, "Bank CA")
	good := ours.issue(t, -day, 90*day, "ldap.example")
	expired := ours.issue(t, -30*day, -3*day-time.Hour, "ldap.example")
	rootDSE := &ldapOptions{}
	entry := &ldapOptions{Base: "dc=bank", Filter: "(o=Bank)"}
	binds := &ldapOptions{BindDN: "cn=admin,dc=bank", Password: "s3cret"}
	starts := &ldapOptions{CAFile: ours.file, ServerName: "ldap.example", TLS: "starttls"}
	ldaps := &ldapOptions{CAFile: ours.file, ServerName: "ldap.example", TLS: "ldaps", BindDN: "cn=admin,dc=bank",
		Password: "s3cret", Base: "dc=bank"}
	otherName := *starts
	otherName.ServerName = "other.example"
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		dir := startSlapd(t, good, 389, 636)
		startSlapd(t, expired, 390, 637, "security simple_bind=128", "require authc")
		wantStates(t, []state{
			{"healthy, root DSE", rootDSE, 389, "ok: the server showed the root DSE"},
			{"healthy, entry", entry, 389, "ok: the server showed dc=bank"},
			{"healthy, bind", binds, 389, "ok: the server accepted the bind"},
			{"healthy, StartTLS", starts, 389, "ok: the server showed the root DSE"},
			{"healthy, ldaps and bind", ldaps, 636, "ok: the server showed dc=bank"},
			{"hung process", rootDSE, while{389, dir.Hung},
				"timeout: connected, but no answer to the search for the root DSE within 300ms"},
			{"hung process, StartTLS", starts, while{389, dir.Hung}, "timeout: connected, but no StartTLS answer within 300ms"},
			{"hung process, ldaps", ldaps, while{636, dir.Hung}, "timeout: ...the TLS handshake did not end within 300ms..."},
			{"wrong password", &ldapOptions{BindDN: "cn=admin,dc=bank", Password: "secret"}, 389,
				"answer: ...the server refused the bind: invalid credentials (49)..."},
			{"no such entry", &ldapOptions{Base: "ou=atm,dc=bank"}, 389, "answer: ...no such object (32)..."},
			{"another entry", &ldapOptions{Base: "dc=bank", Filter: "(o=Other)"}, 389,
				"answer: ...the server shows no entry for dc=bank with (o=Other)..."},
			{"bind needs TLS", binds, 390, "answer: ...confidentiality required (13)..."},
			{"login needed", rootDSE, 390, "answer: ...authentication required..."},
			{"certificate ends soon, StartTLS", warningEarly(starts), 389, warnedEarly},
			{"certificate ends soon, ldaps", warningEarly(ldaps), 636, warnedEarly},
			{"certificate expired, StartTLS", starts, 390, "tls: certificate expired 3 days ago"},
			{"certificate expired, ldaps", ldaps, 637, "tls: certificate expired 3 days ago"},
			{"certificate of another name", &otherName, 389, "tls: certificate is for ldap.example, not for other.example"},
			{"no TLS where wanted", ldaps, 389, "tls: ..."},
		})
	})
}
