//go:build integration

package probe

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/checks/checktest"
)

// eximConf listens on 7501 without TLS, on 7502 with STARTTLS, on 7503 with an expired certificate, and on
// 7504 with implicit TLS.
const eximConf = `
primary_hostname = mail.example
local_interfaces = 127.0.0.1
daemon_smtp_ports = 7501 : 7502 : 7503 : 7504
tls_on_connect_ports = 7504
tls_advertise_hosts = ${if eq{$received_port}{7501}{}{*}}
tls_certificate = ${if eq{$received_port}{7503}{OLD}{GOOD}}
tls_privatekey = ${if eq{$received_port}{7503}{OLDKEY}{GOODKEY}}
spool_directory = DIR/spool
log_file_path = DIR/%s.log
pid_file_path = DIR/pid
keep_environment =
host_lookup =
rfc1413_hosts =
`

// The smtp check against Exim.
func TestSMTPFailureModes(t *testing.T) {
	ca := newAuthority(t, "ours")
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		good, goodKey := ca.certFiles(t, -time.Hour, 90*day, "mail.example")
		old, oldKey := ca.certFiles(t, -90*day, -3*day-time.Hour, "mail.example")
		dir := t.TempDir()
		conf := filepath.Join(dir, "exim.conf")
		text := strings.NewReplacer("GOODKEY", goodKey, "GOOD", good, "OLDKEY", oldKey, "OLD", old, "DIR", dir).Replace(eximConf)
		if err := os.WriteFile(conf, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, file := range []string{good, goodKey, old, oldKey} { // exim reads them as its own user
			for at := file; at != os.TempDir(); at = filepath.Dir(at) {
				if err := os.Chmod(at, 0o755); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := os.Chmod(dir, 0o777); err != nil {
			t.Fatal(err)
		}
		exim := checktest.StartServer(t, "tcp 7501 7502 7503 7504", "exim4", "-bdf", "-C", conf)
		plain := &smtpOptions{Helo: "probe.example"}
		starttls := &smtpOptions{CAFile: ca.file, ServerName: "mail.example", TLS: "starttls"}
		misnamed := &smtpOptions{CAFile: ca.file, ServerName: "shop.example", TLS: "starttls"}
		implicit := &smtpOptions{CAFile: ca.file, ServerName: "mail.example", TLS: "implicit"}
		wantStates(t, []state{
			{"healthy", plain, 7501, `ok: ...greeted as "mail.example ESMTP...`},
			{"healthy, STARTTLS", starttls, 7502, "ok: ...greeted as..."},
			{"healthy, TLS", implicit, 7504, "ok: ...greeted as..."},
			{"hung process", plain, while{7501, exim.Hung}, "timeout: connected, but no reply as greeting within 300ms"},
			{"certificate ends soon, STARTTLS", warningEarly(starttls), 7502, warnedEarly},
			{"certificate ends soon, TLS", warningEarly(implicit), 7504, warnedEarly},
			{"no STARTTLS", starttls, 7501, "tls: ...does not offer STARTTLS..."},
			{"certificate expired", starttls, 7503, "tls: certificate expired 3 days ago"},
			{"another name", misnamed, 7502, "tls: certificate is for mail.example, not for shop.example"},
		})
	})
}
