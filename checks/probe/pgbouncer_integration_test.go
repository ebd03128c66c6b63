//go:build integration

package probe

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/checks/checktest"
)

// startPgBouncer starts a pooler for the server of startPostgres. It knows the user atm.
func startPgBouncer(t *testing.T, port int, settings string) {
	t.Helper()
	const user = "postgres"
	dir := checktest.OwnedDir(t, user)
	users, conf := filepath.Join(dir, "users"), filepath.Join(dir, "pgbouncer.ini")
	checktest.Keep(t, user, users, `"atm" "right"`+"\n")
	checktest.Keep(t, user, conf, fmt.Sprintf(`[databases]
postgres = host=127.0.0.1 port=5432 user=postgres
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_file = %s
%s
`, port, users, settings))
	checktest.StartServer(t, fmt.Sprint("tcp ", port), "pgbouncer", "-u", user, conf)
}

func TestPgBouncer(t *testing.T) {
	const trust, scram, md5, authQuery, full = 6432, 6433, 6434, 6435, 6436
	cert := newAuthority(t, "Bank CA").issue(t, -time.Hour, 90*day, "db.example")
	login := func(password string) *postgresOptions {
		return &postgresOptions{User: "atm", Password: password, Query: "SELECT 1"}
	}
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		startPostgres(t, cert)
		checktest.Eventually(t, "the server is up", func() bool { return probeOnce(t, &postgresOptions{}, on(5432, probeLimit)).OK })
		startPgBouncer(t, trust, "auth_type = trust")
		startPgBouncer(t, scram, "auth_type = scram-sha-256")
		startPgBouncer(t, md5, "auth_type = md5")
		startPgBouncer(t, authQuery, "auth_type = md5\nauth_user = postgres")
		startPgBouncer(t, full, "auth_type = trust\nmax_client_conn = 0")
		wantStates(t, []state{
			{"no user, trust", &postgresOptions{}, trust, "ok: the server accepts connections, and refused this login..."},
			{"no user, password", &postgresOptions{}, scram, "ok: the server accepts connections"},
			{"no user, auth_query", &postgresOptions{}, authQuery, "ok: the server accepts connections..."},
			{"no user, no such database", &postgresOptions{Database: "pos"}, trust, "ok: the server accepts connections..."},
			{"no user, pooler full", &postgresOptions{}, full, "answer: ...max_client_conn..."},
			{"unknown user", &postgresOptions{User: "pos"}, trust, "answer: ...authentication failed (08P01)"},
			{"no such database", &postgresOptions{User: "atm", Database: "pos"}, trust, "answer: ...no such database..."},
			{"right password", login("right"), scram, "ok: logged in..."},
		})
		for port, backsOff := range map[uint16]bool{scram: true, md5: true, full: false} {
			p, err := newProber(login("wrong"), on(port, probeLimit))
			if err != nil {
				t.Fatal(err)
			}
			for range failuresBeforeBackoff {
				checktest.ProbeWithin(t, p, probeLimit)
			}
			if res := checktest.ProbeWithin(t, p, probeLimit); res.OK || strings.Contains(res.Detail, "backing off") != backsOff {
				t.Errorf("port %d: %+v, want a failure with back-off %t", port, res, backsOff)
			}
		}
	})
}
