//go:build soak

package twodc

import (
	"bufio"
	"net"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// reusedPort is outside the ephemeral range, so that no other connection takes it.
const reusedPort = 20000

// A socket that outlived the power loss would take the packets of a later connection from the same port.
func TestSoakPortReuseAfterPowerLoss(t *testing.T) {
	play(t, scenario{"FailBack", func(d *dc) {
		s := &soak{dc: d, longLived: dcHosts()[1], dnsServers: map[string]*lab.Proc{}}
		s.startCluster(false)
		s.enableNewKeys(s.longLived)()
		s.settle()

		active := dcHosts()[0]
		before := s.dialFromReusedPort(active.mainService())
		powerOn := s.powerOff(active)
		s.closeSilently(before)
		s.awaitServed(active.mainService())
		after := s.dialFromReusedPort(active.mainService())
		defer func() { _ = after.Close() }()
		powerOn()
		s.settle()

		if err := after.SetDeadline(time.Now().Add(hangSuspected)); err != nil {
			s.t.Fatal(err)
		}
		if _, err := after.Write([]byte("echo\n")); err != nil {
			s.t.Fatal(err)
		}
		if _, err := bufio.NewReader(after).ReadString('\n'); err != nil {
			s.t.Errorf("the connection did not survive the fail-back: %v", err)
		}
	}})
}

// awaitServed waits until a new connection from the first branch is served.
func (s *soak) awaitServed(svc service) {
	client := serviceClient{name: svc.name, prober: s.Node(branchClients[0]).Probe(svc.addr(), connectInterval)}
	defer client.prober.Stop()
	s.await("the branch is served", soakClients{services: []serviceClient{client}}.unserved)
}

// dialFromReusedPort opens a connection and reads the greeting.
func (s *soak) dialFromReusedPort(svc service) (conn net.Conn) {
	s.t.Helper()
	var err error
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{Port: reusedPort}, Timeout: dcUp}
	s.Node(branchClients[0]).Go(func() { conn, err = dialer.DialContext(s.t.Context(), "tcp4", svc.addr()) })
	if err == nil {
		_, err = bufio.NewReader(conn).ReadString('\n')
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return conn
}
