//go:build integration

package probe

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
)

// startMySQL8 starts the server that RHID_MYSQLD names, with connection_control at its defaults.
func startMySQL8(t *testing.T) (admin *sql.DB) {
	t.Helper()
	mysqld := os.Getenv("RHID_MYSQLD")
	if mysqld == "" {
		t.Fatal("set RHID_MYSQLD to the mysqld of MySQL 8; Debian has none, conda-forge has mysql-server")
	}
	dir := checktest.OwnedDir(t, "root")
	args := []string{"--no-defaults", "--user=root", "--datadir=" + dir + "/data", "--innodb-flush-method=nosync"}
	checktest.Command(t, mysqld, append(args, "--initialize-insecure")...)
	checktest.Keep(t, "root", filepath.Join(dir, "init.sql"), "CREATE USER monitor IDENTIFIED BY 'right', stale IDENTIFIED BY 'right';\n")
	checktest.Keep(t, "root", filepath.Join(dir, "hosts"), "127.0.0.1 localhost\n10.1.1.1 near.example\n")
	args = append([]string{"--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, dir + "/hosts", mysqld}, args...)
	checktest.StartServer(t, "tcp 3306", "unshare", append(args, "--socket="+dir+"/sock", "--mysqlx=off", "--bind-address=10.1.1.1",
		"--init-file="+dir+"/init.sql", "--plugin-load-add=connection_control.so")...)
	admin, err := sql.Open("mysql", "root@unix("+dir+"/sock)/")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { admin.Close() })
	checktest.Eventually(t, "the server is up", func() bool { return admin.PingContext(t.Context()) == nil })
	return admin
}

// MySQL 8 picks a random authentication plugin for each unknown user. None may count towards max_connect_errors.
func TestMySQL8CompletesHandshakes(t *testing.T) {
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		ipCommand(t, "ip address add 10.1.1.1/32 dev lo")
		admin := startMySQL8(t)
		target := checks.Target{Host: "10.1.1.1", Port: 3306, Limit: probeLimit}
		for i := range 40 {
			o := &mysqlOptions{User: fmt.Sprint("unknown", i), TLS: i%2 == 0, SkipVerify: i%2 == 0}
			checktest.WantOutcome(t, probeOnce(t, o, target), "answer: the server refused: ...")
		}
		checktest.WantOutcome(t, probeOnce(t, &mysqlOptions{TLS: true}, target), "tls: certificate ...")
		var aborted int
		err := admin.QueryRowContext(t.Context(), "SELECT SUM(count_handshake_errors) FROM performance_schema.host_cache").Scan(&aborted)
		if err != nil || aborted != 0 {
			t.Errorf("%d handshake errors, %v", aborted, err)
		}
	})
}

// Three configurations probe one server each second: for a minute, or for ten with RHID_FULL=1.
func TestMySQLConnectionControl(t *testing.T) {
	length := time.Minute
	if os.Getenv("RHID_FULL") == "1" {
		length *= 10
	}
	target := checks.Target{Host: "10.1.1.1", Port: 3306, Limit: 800 * time.Millisecond}
	probers := map[string]checks.Prober{}
	for name, o := range map[string]*mysqlOptions{
		"no user":        {},
		"login":          {User: "monitor", databaseLogin: databaseLogin{Password: "right", Query: "SELECT @@read_only", Expect: "0"}},
		"wrong password": {User: "stale", databaseLogin: databaseLogin{Password: "wrong"}},
	} {
		var err error
		if probers[name], err = newProber(o, target); err != nil {
			t.Fatal(err)
		}
	}
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		ipCommand(t, "ip address add 10.1.1.1/32 dev lo")
		admin := startMySQL8(t)
		rounds := 0
		passed := map[string]int{}
		details := map[string]string{}
		for end, tick := time.Now().Add(length), time.Tick(time.Second); time.Now().Before(end); <-tick {
			rounds++
			for name, p := range probers {
				ctx, cancel := context.WithTimeout(t.Context(), target.Limit)
				res := p.Probe(ctx)
				cancel()
				if res.OK {
					passed[name]++
				}
				if res.Detail != details[name] {
					details[name] = res.Detail
					t.Logf("round %d, %s: %s", rounds, name, res.Detail)
				}
			}
		}
		const status = "(SELECT variable_value FROM performance_schema.global_status WHERE variable_name = ?)"
		var peak, delayed, aborted int
		if err := admin.QueryRowContext(t.Context(),
			"SELECT "+status+", "+status+", (SELECT COALESCE(SUM(count_handshake_errors), -1) FROM performance_schema.host_cache)",
			"Max_used_connections", "Connection_control_delay_generated").Scan(&peak, &delayed, &aborted); err != nil {
			t.Fatal(err)
		}
		t.Logf("%d rounds, passed %v; peak of %d connections, %d delayed logins, %d handshake errors", rounds, passed, peak, delayed, aborted)
		if peak > 2*len(probers) || delayed == 0 || aborted != 0 {
			t.Error("want at most two connections per check, delayed logins and no handshake error")
		}
		if min(passed["no user"], passed["login"]) < rounds*98/100 || passed["wrong password"] > 0 {
			t.Error("only the wrong password should fail")
		}
	})
}
