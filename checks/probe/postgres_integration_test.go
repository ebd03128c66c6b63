//go:build integration

package probe

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/checks/checktest"
)

// writeKeyPair writes a certificate and its key for a daemon: server.crt and
// server.key.
func writeKeyPair(t *testing.T, user, dir string, cert tls.Certificate) {
	t.Helper()
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	checktest.Keep(t, user, filepath.Join(dir, "server.key"), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	checktest.Keep(t, user, filepath.Join(dir, "server.crt"),
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]})))
}

// debianPostgres is the directory of PostgreSQL's programs, which Debian keeps
// out of the path.
func debianPostgres(t *testing.T) string {
	t.Helper()
	dirs, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	if err != nil || len(dirs) == 0 {
		t.Fatalf("PostgreSQL is needed; scripts/install-test-deps.sh installs it: %v", err)
	}
	return dirs[len(dirs)-1]
}

// startPostgres makes a database and starts its server on port 5432.
func startPostgres(t *testing.T, cert tls.Certificate) (s *checktest.Server, data string) {
	t.Helper()
	const user = "postgres"
	bin := debianPostgres(t)
	dir := checktest.OwnedDir(t, user)
	data = filepath.Join(dir, "data")
	as := []string{"--reuid", user, "--regid", user, "--clear-groups"}
	checktest.Command(t, "setpriv", append(as, filepath.Join(bin, "initdb"), "-D", data, "-A", "trust", "--no-sync", "--no-instructions")...)
	writeKeyPair(t, user, data, cert)
	checktest.Keep(t, user, filepath.Join(data, "pg_hba.conf"), strings.Join([]string{
		"host all postgres 127.0.0.1/32 trust", "host all blocked 127.0.0.1/32 reject", "host all all 127.0.0.1/32 scram-sha-256", "",
	}, "\n"))
	s = checktest.StartServer(t, "tcp 5432", "setpriv", append(as, filepath.Join(bin, "postgres"), "-D", data, "-k", dir,
		"-c", "listen_addresses=127.0.0.1", "-c", "fsync=off", "-c", "max_connections=5", "-c", "superuser_reserved_connections=0",
		"-c", "max_wal_senders=0", "-c", "ssl=on")...)
	return s, data
}

// loggedIn opens n sessions and returns what ends them.
func loggedIn(t *testing.T, n int) (heal func()) {
	t.Helper()
	return occupy(t, "127.0.0.1:5432", n, func(c net.Conn) bool {
		answer := make([]byte, 1)
		if _, err := c.Write([]byte("\x00\x00\x00\x17\x00\x03\x00\x00user\x00postgres\x00\x00")); err != nil {
			t.Error(err)
		}
		if _, err := io.ReadFull(c, answer); err != nil {
			t.Error(err)
		}
		return answer[0] == 'R' // accepted
	})
}

// occupy opens n connections that the server accepts, and retries while the server is still cleaning up
// earlier ones. It returns a function that closes them.
func occupy(t *testing.T, addr string, n int, taken func(net.Conn) bool) (heal func()) {
	t.Helper()
	var open []net.Conn
	checktest.Eventually(t, fmt.Sprint(n, " connections to ", addr), func() bool {
		c, err := net.Dial("tcp", addr)
		switch {
		case err != nil:
			t.Error(err)
		case taken(c):
			open = append(open, c)
		default:
			c.Close()
		}
		return len(open) == n
	})
	return func() {
		for _, c := range open {
			c.Close()
		}
	}
}

func TestPostgresLogins(t *testing.T) {
	ours := newAuthority(t, "Bank CA")
	t.Setenv("PGPASSWORD", "right") // must be ignored
	login := func(user, password, query, expect string) *postgresOptions {
		return &postgresOptions{
			User: user, Password: password, Query: query, Expect: expect,
			TLS: true, CAFile: ours.file, ServerName: "db.example",
		}
	}
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		startPostgres(t, ours.issue(t, -time.Hour, 90*day, "db.example"))
		create := login("postgres", "", "DROP USER IF EXISTS atm; CREATE USER atm PASSWORD 'right'; COMMIT", "")
		checktest.Eventually(t, "the account exists", func() bool { return probeOnce(t, create, on(5432, probeLimit)).OK })
		wantStates(t, []state{
			{"password", login("atm", "right", "", ""), 5432, "ok: the server accepts connections"},
			{"wrong password", login("atm", "wrong", "", ""), 5432, "answer: ...(28P01)"},
			{"no such user", login("pos", "right", "", ""), 5432, "answer: ...(28P01)"},
			{"no password", login("pos", "", "", ""), 5432, "ok: ...not verified without password_file"},
			{"query without password", login("atm", "", "SELECT 1", ""), 5432, "answer: the server asks for a password..."},
			{"primary", login("atm", "right", "SELECT pg_is_in_recovery()", "f"), 5432, `ok: logged in, and the query returned "f"`},
			{"no row", login("atm", "right", "SELECT 1 WHERE false", "1"), 5432, `answer: the query returned no value, wanted "1"`},
			{"bad query", login("atm", "right", "SELEC", ""), 5432, "answer: the query failed: ...(42601)"},
		})
		if res := probeOnce(t, login("atm", "right", "SELECT pg_sleep(600)", ""), on(5432, partLimit)); res.OK {
			t.Errorf("a slow query passed: %+v", res)
		}
		idle := login("postgres", "", "SELECT count(*) FROM pg_stat_activity WHERE usename = 'atm'", "0")
		checktest.Eventually(t, "the slow query's session ends", func() bool { return probeOnce(t, idle, on(5432, probeLimit)).OK })
	})
}

func TestPostgresFailureModes(t *testing.T) {
	const day = 24 * time.Hour
	ours := newAuthority(t, "Bank CA")
	good := ours.issue(t, -day, 90*day, "db.example")
	expired := ours.issue(t, -30*day, -3*day-time.Hour, "db.example")
	plain := &postgresOptions{}
	secure := &postgresOptions{CAFile: ours.file, ServerName: "db.example", TLS: true}
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		db, data := startPostgres(t, good)
		checktest.Eventually(t, "the server is up", func() bool { return probeOnce(t, plain, on(5432, probeLimit)).OK })
		expire := func(t *testing.T) func() {
			writeKeyPair(t, "postgres", data, expired)
			if err := db.Cmd.Process.Signal(syscall.SIGHUP); err != nil {
				t.Error(err)
			}
			checktest.Eventually(t, "the other certificate is in use", func() bool { return !probeOnce(t, secure, on(5432, probeLimit)).OK })
			return func() {}
		}
		full := func(t *testing.T) func() {
			leave := loggedIn(t, 5)
			return func() {
				leave()
				checktest.Eventually(t, "there is room again", func() bool { return probeOnce(t, plain, on(5432, probeLimit)).OK })
			}
		}
		stopping := func(t *testing.T) func() {
			heal := loggedIn(t, 1)
			if err := db.Cmd.Process.Signal(syscall.SIGTERM); err != nil { // waits for the session to end
				t.Error(err)
			}
			checktest.Eventually(t, "the server stops", func() bool { return !probeOnce(t, plain, on(5432, probeLimit)).OK })
			return heal
		}
		wantStates(t, []state{
			{"healthy", plain, 5432, "ok: the server accepts connections"},
			{"healthy, no password asked", &postgresOptions{User: "postgres"}, 5432, "ok: the server accepts connections"},
			{"healthy, TLS", secure, 5432, "ok: the server accepts connections"},
			{"hung process", plain, while{5432, db.Hung}, "timeout: connected, but no PostgreSQL answer within 300ms"},
			{"too many connections", plain, while{5432, full}, "answer: ...too many clients already (53300)..."},
			{"login refused", &postgresOptions{User: "blocked"}, 5432, "answer: ...pg_hba.conf rejects connection..."},
			{"no such database", &postgresOptions{User: "postgres", Database: "atm"}, 5432, "answer: ...does not exist (3D000)"},
			{"certificate of another name", &postgresOptions{CAFile: ours.file, ServerName: "other.example", TLS: true},
				5432, "tls: certificate is for db.example, not for other.example"},
			{"certificate ends soon", warningEarly(secure), 5432, warnedEarly},
			{"certificate expired", secure, while{5432, expire}, "tls: certificate expired 3 days ago"},
			{"shutting down", plain, while{5432, stopping}, "answer: ...the database system is shutting down (57P03)..."},
		})
	})
}
