//go:build integration

package probe

import (
	"io"
	"net"
	"path/filepath"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
)

// startMariaDB makes a database with the account nobody@% and starts its server
// on port 3306.
func startMariaDB(t *testing.T, dir string, args ...string) *checktest.Server {
	t.Helper()
	const user = "mysql"
	data := filepath.Join(dir, "data")
	checktest.Command(t, "mariadb-install-db", "--no-defaults", "--datadir="+data, "--user="+user, "--auth-root-authentication-method=normal",
		"--skip-test-db")
	checktest.Keep(t, user, filepath.Join(dir, "init.sql"), "CREATE USER IF NOT EXISTS 'nobody'@'near.example' IDENTIFIED BY 'x';\n")
	// The server counts failed handshakes only for hosts that have a name.
	hosts := filepath.Join(dir, "hosts")
	checktest.Keep(t, user, hosts, "127.0.0.1 localhost\n10.1.1.1 near.example\n10.1.1.2 far.example\n")
	return checktest.StartServer(t, "tcp 3306", "unshare", append([]string{
		"--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, hosts, "mariadbd",
		"--no-defaults", "--datadir=" + data, "--user=" + user, "--socket=" + filepath.Join(dir, "sock"),
		"--bind-address=0.0.0.0", "--init-file=" + filepath.Join(dir, "init.sql"), "--max-connections=10", "--max-connect-errors=3",
		"--innodb-flush-method=nosync",
		"--ssl-cert=" + filepath.Join(dir, "server.crt"), "--ssl-key=" + filepath.Join(dir, "server.key"),
	}, args...)...)
}

// abortHandshakes connects n times and closes without logging in.
func abortHandshakes(t *testing.T, from string, n int) {
	t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	for range n {
		c, err := d.DialContext(t.Context(), "tcp", from+":3306")
		if err != nil {
			t.Error(err)
			return
		}
		if _, err := c.Read(make([]byte, 100)); err != nil {
			t.Error(err)
		}
		c.Close()
	}
}

// heldOpen makes connections that do not log in.
func heldOpen(t *testing.T, to string, n int) (heal func()) {
	t.Helper()
	return occupy(t, to, n, func(c net.Conn) bool {
		greeting := make([]byte, mysqlHeaderLen+1)
		if _, err := io.ReadFull(c, greeting); err != nil {
			t.Error(err)
		}
		return greeting[mysqlHeaderLen] != myErr
	})
}

func mysqlLogin(password, query, expect string) *mysqlOptions {
	return &mysqlOptions{User: "nobody", Password: password, Query: query, Expect: expect}
}

// wantRepeatedly makes four times max_connect_errors probes with one prober.
func wantRepeatedly(t *testing.T, o checks.Options, to checks.Target, want string) {
	t.Helper()
	p := mustProber(t, o, to)
	for range 12 {
		checktest.WantOutcome(t, checktest.ProbeWithin(t, p, to.Limit), want)
	}
}

func TestMySQLWithoutTLSDoesNotBlockHost(t *testing.T) {
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		ipCommand(t, "ip address add 10.1.1.1/32 dev lo")
		startMariaDB(t, checktest.OwnedDir(t, "mysql"), "--skip-ssl")
		o := mysqlLogin("x", "", "")
		to := checks.Target{Host: "10.1.1.1", Port: 3306, Limit: probeLimit}
		checktest.Eventually(t, "the server is up", func() bool { return probeOnce(t, o, to).OK })
		o.TLS = true
		wantRepeatedly(t, o, to, "tls: the server does not offer TLS")
		checktest.WantOutcome(t, probeOnce(t, mysqlLogin("x", "", ""), to), "ok: the server accepts connections")
	})
}

func TestMySQLFailureModes(t *testing.T) {
	const day = 24 * time.Hour
	ours := newAuthority(t, "Bank CA")
	plain := &mysqlOptions{}
	secure := &mysqlOptions{CAFile: ours.file, ServerName: "db.example", TLS: true}
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		ipCommand(t, "ip address add 10.1.1.1/32 dev lo")
		ipCommand(t, "ip address add 10.1.1.2/32 dev lo")
		dir := checktest.OwnedDir(t, "mysql")
		writeKeyPair(t, "mysql", dir, ours.issue(t, -day, 90*day, "db.example"))
		db := startMariaDB(t, dir)
		checktest.Eventually(t, "the server is up", func() bool { return probeOnce(t, plain, on(3306, probeLimit)).OK })
		full := func(t *testing.T) func() {
			leave := heldOpen(t, "127.0.0.1:3306", 11) // the server allows one extra connection for administrators
			return func() {
				leave()
				checktest.Eventually(t, "there is room again", func() bool { return probeOnce(t, plain, on(3306, probeLimit)).OK })
			}
		}
		remote, foreign := on(3306, probeLimit), on(3306, probeLimit)
		remote.Host = "10.1.1.1"
		foreign.Host = "10.1.1.2"
		blocked := func(t *testing.T) func() {
			abortHandshakes(t, "10.1.1.1", 4)
			checktest.Eventually(t, "the host is blocked", func() bool { return !probeOnce(t, plain, remote).OK })
			return func() {}
		}
		for range 12 { // four times max_connect_errors
			if res := probeOnce(t, plain, remote); !res.OK {
				t.Errorf("probed again and again: %+v", res)
			}
		}
		verified := mysqlLogin("x", "SELECT 1", "1")
		verified.TLS = true
		verified.clientTLS = clientTLS{CAFile: ours.file, ServerName: "other.example"}
		wantRepeatedly(t, verified, remote, "tls: certificate is for db.example, not for other.example")
		verified.ServerName = "db.example"
		wantRepeatedly(t, verified, remote, `ok: logged in, and the query returned "1"`)
		wantStates(t, []state{
			{"healthy", plain, 3306, "ok: the server accepts connections, and refused this login: Access denied..."},
			{"healthy after 12 probes", plain, remote, "ok: the server accepts connections, and refused this login: Access denied..."},
			{"healthy, login taken", &mysqlOptions{User: "root"}, 3306, "ok: the server accepts connections"},
			{"certificate ends soon", warningEarly(secure), 3306, warnedEarly},
			{"healthy, TLS", secure, 3306, "ok: the server accepts connections, and refused this login: Access denied..."},
			{"hung process", plain, while{3306, db.Hung}, "timeout: connected, but no MySQL greeting within 300ms"},
			{"login refused", &mysqlOptions{User: "atm"}, 3306, "answer: ...Access denied for user 'atm'@..."},
			{"host not allowed, no user", plain, foreign, "ok: ...is not allowed to connect..."},
			{"host not allowed", mysqlLogin("x", "", ""), foreign, "answer: ...is not allowed to connect..."},
			{"password", mysqlLogin("x", "", ""), remote, "ok: the server accepts connections"},
			{"wrong password", mysqlLogin("y", "", ""), remote, "answer: ...Access denied...(1045)"},
			{"query", mysqlLogin("x", "SELECT 1 + 1", "2"), remote, `ok: logged in, and the query returned "2"`},
			{"no result set", mysqlLogin("x", "DO 1", ""), remote, "ok: logged in, and the query succeeded"},
			{"other value", mysqlLogin("x", "SELECT 'a'", "b"), remote, `answer: the query returned "a", wanted "b"`},
			{"NULL", mysqlLogin("x", "SELECT NULL", "b"), remote, `answer: the query returned no value, wanted "b"`},
			{"bad query", mysqlLogin("x", "SELEC", ""), remote, "answer: the query failed: ...(1064)"},
			{"too many connections", plain, while{3306, full}, "answer: ...Too many connections (1040)..."},
			{"certificate of another name", &mysqlOptions{CAFile: ours.file, ServerName: "other.example", TLS: true},
				3306, "tls: certificate is for db.example, not for other.example"},
			{"host blocked", plain, while{remote, blocked}, "answer: ...is blocked because of many connection errors..."},
		})
	})
}
