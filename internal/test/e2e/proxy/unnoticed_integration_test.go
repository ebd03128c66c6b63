//go:build integration

package proxy

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
)

const (
	unnoticedInit = `cd /root; rhid init --node lb-1=10.1.0.11,lb-2=10.1.0.12 --router 10.1.0.1 --router-asn 65000 --asn 65010 \
		--vip db=10.255.0.11,ssh=10.255.0.12,web=10.255.0.10 --port db=3306,ssh=2222,web=443 --main lb-1 \
		--haproxy db=10.9.1.1,ssh=10.9.1.1:22,web=10.9.1.1:9000 --keep-connections`
	databaseSocket = "--socket=/tmp/mariadb.sock"
)

// TestServersDoNotNoticeRhid puts MariaDB, sshd and a counting listener behind the HAProxy of `rhid init`.
// None may get a connection that no client has made. RHID_FULL=1 lets the pair rest for five minutes.
func TestServersDoNotNoticeRhid(t *testing.T) {
	t.Parallel()
	rest := 10 * time.Second
	if os.Getenv("RHID_FULL") != "" {
		rest = 5 * time.Minute
	}
	p := newPair(t)
	servers := startWatchfulServers(p)
	p.lb1.Run(unnoticedInit)
	p.lowerMaxconn()
	p.start()
	servers.wantNoStranger("the rollout")

	time.Sleep(rest)
	servers.wantNoStranger(rest.String() + " at rest")
	p.wantNoWarningOfDoctor()
	servers.wantNoStranger("rhid doctor")
	p.lb1.Run("rhid drain node:lb-1 --wait 1m")
	p.wantLoginsThrough(p.lb2)
	p.lb1.Run("rhid undrain node:lb-1 --wait 2m")
	p.wantLoginsThrough(p.lb1)
	servers.wantNoStranger("a drain")
	p.lb1.Run("rhid drill node:lb-1 --for 3s --rto 10s --why test; rhid failback --wait 1m")
	servers.wantNoStranger("a drill")
	p.fillUntilAlarm()
	p.wantLoginsThrough(p.lb1)
	servers.wantNoStranger("a full proxy")

	// One silent connection to each service proves that the counts work.
	for _, address := range []string{"10.255.0.11:3306", "10.255.0.12:2222", service} {
		conn, err := p.client.Dial(netip.MustParseAddrPort(address), patience)
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Second, func() { conn.Close() })
	}
	p.WaitFor("one silent connection at each server", patience, func() bool { return servers.strangers() == strangers{"1", 1, 1} })
}

// watchfulServers are servers that count the connections on which no client has spoken.
type watchfulServers struct {
	t      *testing.T
	node   *lab.Node
	sshd   *lab.Proc
	silent atomic.Int64 // at the counting listener
}

type strangers struct {
	MariaDB       string
	SSH, Listener int
}

func startWatchfulServers(p *pair) *watchfulServers {
	p.t.Helper()
	s := &watchfulServers{t: p.t, node: p.Node("servers")}
	// MariaDB blocks only hosts that have a name.
	s.node.WriteFile("/etc/hosts", "127.0.0.1 localhost\n10.1.0.11 lb-1\n10.1.0.12 lb-2\n")
	s.node.Must("mariadb-install-db", "--no-defaults", "--datadir=/tmp/mariadb", "--user=root", "--skip-test-db")
	s.node.Start("mariadbd", "mariadbd", "--no-defaults", "--datadir=/tmp/mariadb", "--user=root", databaseSocket)
	p.WaitFor("MariaDB", patience, func() bool {
		_, err := s.node.Run("mariadb", "--no-defaults", databaseSocket, "-e", "CREATE USER teller IDENTIFIED BY 'secret'")
		return err == nil
	})

	s.node.Must("sh", "-ec", "mkdir -p /run/sshd; ssh-keygen -q -t ed25519 -N '' -f /tmp/host-key")
	s.sshd = s.node.Start("sshd", "/usr/sbin/sshd", "-D", "-e", "-f", "/dev/null", "-h", "/tmp/host-key", "-o", "LogLevel=VERBOSE")
	p.WaitFor("sshd", patience, func() bool { return strings.Contains(s.sshd.Output(), "Server listening") })

	listener, err := s.node.Listen(":9000")
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { listener.Close() })
	go s.countSilent(listener)
	return s
}

// countSilent counts each connection until its first byte, and keeps it until the client closes it.
func (s *watchfulServers) countSilent(listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		s.silent.Add(1)
		go func() {
			defer conn.Close()
			if _, err := conn.Read(make([]byte, 1)); err == nil {
				s.silent.Add(-1)
				_, _ = conn.Read(make([]byte, 1)) // The client sends no more.
			}
		}()
	}
}

func (s *watchfulServers) strangers() strangers {
	s.t.Helper()
	row := strings.Fields(s.node.Must("mariadb", "--no-defaults", databaseSocket, "-Ne", "SHOW GLOBAL STATUS LIKE 'Aborted_connects'"))
	return strangers{MariaDB: row[1], SSH: strings.Count(s.sshd.Output(), "Connection from"), Listener: int(s.silent.Load())}
}

func (s *watchfulServers) wantNoStranger(after string) {
	s.t.Helper()
	got := s.strangers()
	s.t.Logf("silent connections after %s: %+v", after, got)
	if got != (strangers{MariaDB: "0"}) {
		s.t.Fatalf("want none; sshd has logged:\n%s", s.sshd.Output())
	}
}

func (p *pair) wantLoginsThrough(h *hostlab.Host) {
	p.t.Helper()
	const logins = 15
	for range logins {
		user := p.client.Must("mariadb", "--no-defaults", "-h", "10.255.0.11", "-u", "teller", "-psecret", "-Ne", "SELECT USER()")
		if strings.TrimSpace(user) != "teller@"+h.Name {
			p.t.Fatalf("logged in as %q, want a login through %s", user, h.Name)
		}
	}
}

// fillUntilAlarm holds HAProxy at its maxconn until rhid has reported that.
func (p *pair) fillUntilAlarm() {
	p.t.Helper()
	crowd := p.fillHAProxy()
	for _, conn := range crowd {
		if _, err := conn.Write([]byte{0}); err != nil {
			p.t.Fatal(err)
		}
	}
	p.WaitFor("the alarm proxy-full", patience, func() bool {
		return slices.ContainsFunc(p.lb1.Status().Alarms, func(a control.Alarm) bool { return a.Code == control.AlarmProxyFull })
	})
	for _, conn := range crowd {
		conn.Close()
	}
}
