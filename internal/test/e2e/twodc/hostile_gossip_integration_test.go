//go:build integration

package twodc

import (
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/cluster/memnet"
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

const (
	gossipPort = 7946
	strangers  = 10_000
)

// forgeryTime is how long forged packets are sent. With RHID_FULL it is longer than memberlist remembers dead nodes.
func forgeryTime() time.Duration {
	if os.Getenv("RHID_FULL") != "" {
		return 2 * time.Minute
	}
	return 5 * time.Second
}

// gossipAttack simulates an attack from a compromised b2 on the other nodes' gossip.
type gossipAttack struct {
	*dc
	thief *memnet.Thief
	udp   *net.UDPConn // from b2
}

// testHostileGossip treats b2 as compromised. With no key, the gossip key or also b2's node key, it cannot move a
// VIP in another node's name. Actions in b2's own name are logged on every node.
func testHostileGossip(d *dc) {
	d.up(settings{})
	d.kill("b2")
	d.waitTakeover("esign", "b1")
	d.calm(3 * time.Second)
	d.waitWire("esign", "b1") // a backup may have begun just as the LSA arrived
	d.calm(time.Second)
	s := &gossipAttack{dc: d}
	s.arm()
	defer s.udp.Close()
	for _, a := range []struct {
		what  string
		run   func()
		alarm string
	}{
		{"without a key, from no node's address", s.crowd, "unknown-node"},
		{"without a key, from b2's address", s.junk, "wrong-key"},
		{"with the gossip key, from b2's address", s.forge, "wrong-identity"},
	} {
		d.forget()
		watch := s.watch("a1")
		a.run()
		d.t.Logf("%s: %s", a.what, watch())
		d.calm(2 * time.Second)
		for _, svc := range dcServices() {
			if n := len(d.wire[svc.name].moments()) + len(d.fib[svc.name].moments()); n != 2 {
				d.t.Errorf("%s: %s moved: announced by %s, led to %s", a.what, svc.name, d.wire[svc.name], d.fib[svc.name])
			}
		}
		if out, _ := d.Node("a1").Run("rhid", "status"); !strings.Contains(out, a.alarm) {
			d.t.Errorf("%s: no alarm %s in\n%s", a.what, a.alarm, out)
		}
	}
	s.drainAsB2()
}

// arm reads the gossip key from the compromised host.
func (s *gossipAttack) arm() {
	s.t.Helper()
	n := s.Node("b2")
	text, err := n.ReadFile("/etc/rhid/gossip.keys")
	if err != nil {
		s.t.Fatal(err)
	}
	path := s.t.TempDir() + "/keys"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	keys, err := cluster.LoadKeys(path)
	if err == nil {
		s.thief, err = memnet.NewThief("two-dc", keys[0])
	}
	if err != nil {
		s.t.Fatal(err)
	}
	n.Go(func() { s.udp, err = net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP("10.7.0.22")}) })
	if err != nil {
		s.t.Fatal(err)
	}
	n.Must("ip", "addr", "add", "10.7.0.99/24", "dev", "eth2")
}

// targets returns the gossip addresses of the other nodes.
func targets() (list []netip.AddrPort) {
	for _, a := range []string{"10.7.0.11", "10.7.0.12", "10.7.0.21"} {
		list = append(list, netip.AddrPortFrom(netip.MustParseAddr(a), gossipPort))
	}
	return list
}

// connect opens connections from an address of b2; with hold, they stay open.
func (s *gossipAttack) connect(from string, count int, hold bool) (open []net.Conn) {
	s.t.Helper()
	s.Node("b2").Go(func() {
		dial := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}, Timeout: time.Second}
		for i := range count {
			c, err := dial.Dial("tcp", targets()[i%3].String())
			if err != nil {
				continue // reset during the handshake
			}
			if hold {
				open = append(open, c)
			} else if err := c.Close(); err != nil {
				s.t.Error(err)
			}
		}
	})
	return open
}

func (s *gossipAttack) crowd() { s.connect("10.7.0.99", strangers, false) }

// junk holds connections open, and sends garbage over them and over UDP.
func (s *gossipAttack) junk() {
	open := s.connect("10.7.0.22", 400, true)
	began := time.Now()
	for i := 0; time.Since(began) < forgeryTime(); i++ {
		for _, to := range targets() {
			s.send(s.thief.Death("a1", "b2", 1)[:40], to)
		}
		if i < len(open) {
			_, _ = open[i].Write([]byte("\xf4\x06two-dc\x0a\x01\x00\x00\x00junk")) // fails if the peer has closed it
		}
		<-time.After(2 * time.Millisecond)
	}
	for _, c := range open {
		_ = c.Close() // the peer has closed most of them
	}
}

// forge declares every node dead, at any incarnation, and drains each in the other nodes' names.
func (s *gossipAttack) forge() {
	began := time.Now()
	for i := uint32(0); time.Since(began) < forgeryTime(); i++ {
		for _, to := range targets() {
			for _, name := range []string{"a1", "a2", "b1"} {
				s.send(s.thief.Death(name, "b2", i/10), to)
				s.send(s.thief.Drain(name, "node:a1", uint64(i)), to)
				if time.Since(began) > forgeryTime()/2 {
					s.send(s.thief.Death(name, "b2", math.MaxUint32), to) // no higher incarnation can refute this
				}
			}
		}
		<-time.After(10 * time.Millisecond)
	}
}

func (s *gossipAttack) send(b []byte, to netip.AddrPort) {
	if _, err := s.udp.WriteToUDPAddrPort(b, to); err != nil {
		s.t.Error(err)
	}
}

// watch samples a daemon's resource usage. The returned function stops it and reports the peak.
func (s *gossipAttack) watch(host string) func() string {
	s.t.Helper()
	pid := s.Node(host).Pids("rhid")[0]
	kib, files := lab.Uses(pid)
	most := kib
	open := files
	stop := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
			}
			k, f := lab.Uses(pid)
			most = max(most, k)
			open = max(open, f)
		}
	}()
	return func() string {
		close(stop)
		<-done
		if most-kib > 64<<10 || open-files > 64 {
			s.t.Errorf("%s took %d KiB and %d descriptors more", host, most-kib, open-files)
		}
		return fmt.Sprintf("%s has %d MiB and %d descriptors, at most %.1f MiB and %d more than before",
			host, kib>>10, files, float64(most-kib)/1024, open-files)
	}
}

// drainAsB2 has b2 drain another node with its own key, which is permitted and must be logged.
func (s *gossipAttack) drainAsB2() {
	s.t.Helper()
	s.start("b2")
	s.WaitFor("b2 is back", dcUp, func() bool {
		out, err := s.Node("b2").Run("rhid", "drain", "node:a1", "--why", "a thief was here")
		return err == nil && out != "?"
	})
	for _, h := range []string{"a1", "a2", "b1"} {
		s.WaitFor(h+" says who did it", dcUp, func() bool {
			var events []control.Event
			if err := s.Node(h).Ask("/v1/events?since=0", &events); err != nil {
				s.t.Fatal(err)
			}
			for _, e := range events {
				if e.Kind == "intent" && e.Subject == "node:a1" && strings.Contains(e.Detail, "at b2") &&
					strings.Contains(e.Detail, ": a thief was here") {
					return true
				}
			}
			return false
		})
	}
}
