//go:build integration

package wan

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rhid/internal/test/lab"
)

const (
	servicePort     = 9100
	requestInterval = 25 * time.Millisecond // the resolution of the measured outages
	answerTimeout   = 2 * time.Second
)

// server answers clients over UDP and health checks over TCP. Clients use numbered
// datagrams because TCP's retransmissions would hide a second of each outage.
type server struct {
	health *lab.Server
	conn   *net.UDPConn
}

func (n *network) listenUDP(node string, port int) *net.UDPConn {
	n.t.Helper()
	var conn *net.UDPConn
	var err error
	if n.Node(node).Go(func() { conn, err = net.ListenUDP("udp", &net.UDPAddr{Port: port}) }); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { conn.Close() })
	return conn
}

func (n *network) startServer(host string) *server {
	n.t.Helper()
	s := &server{n.Node(host).Serve(fmt.Sprint(":", servicePort)), n.listenUDP(host, servicePort)}
	go answerRequests(s.conn, host)
	return s
}

func answerRequests(conn *net.UDPConn, name string) {
	buffer := make([]byte, 64)
	for {
		size, from, err := conn.ReadFromUDPAddrPort(buffer)
		if err != nil {
			return
		}
		_, _ = conn.WriteToUDPAddrPort(fmt.Appendf(nil, "%s %s", buffer[:size], name), from) // the client counts the loss
	}
}

func (s *server) stop() {
	s.health.Stop()
	s.conn.Close()
}

// client sends requests from the branch to one VIP until the test ends.
type client struct {
	conn *net.UDPConn

	mu       sync.Mutex
	requests []request // by sequence number
}

type request struct {
	sent   time.Time
	server string // "" without an answer
}

func (n *network) startClient(vip string) *client {
	n.t.Helper()
	c := &client{conn: n.listenUDP("branch", 0)}
	go c.receive()
	go func() {
		to := netip.AddrPortFrom(netip.MustParsePrefix(vip).Addr(), servicePort)
		for tick := time.Tick(requestInterval); n.t.Context().Err() == nil; <-tick {
			c.send(to)
		}
	}()
	return c
}

func (c *client) send(to netip.AddrPort) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, _ = c.conn.WriteToUDPAddrPort(fmt.Append(nil, len(c.requests)), to) // a failure counts as a loss
	c.requests = append(c.requests, request{sent: time.Now()})
}

func (c *client) receive() {
	buffer := make([]byte, 64)
	for {
		size, err := c.conn.Read(buffer)
		if err != nil {
			return
		}
		var sequence int
		var host string
		if _, err := fmt.Sscan(string(buffer[:size]), &sequence, &host); err == nil {
			c.mu.Lock()
			c.requests[sequence].server = host
			c.mu.Unlock()
		}
	}
}

// period is a run of requests with the same outcome.
type period struct {
	server   string // "" during an outage
	from, to time.Time
	requests int
	looped   int // of the requests, lost in a forwarding loop
}

// periods summarises the requests since a time, but for the last ones that may still be answered.
func (c *client) periods(since time.Time) []period {
	c.mu.Lock()
	defer c.mu.Unlock()
	first, _ := slices.BinarySearchFunc(c.requests, since, func(r request, t time.Time) int { return r.sent.Compare(t) })
	var all []period
	for _, r := range c.requests[first:] {
		looped := 0
		if r.server == forwardingLoop {
			r.server = ""
			looped = 1
		}
		if len(all) > 0 {
			last := &all[len(all)-1]
			if last.to = r.sent; last.server == r.server {
				last.requests++
				last.looped += looped
				continue
			}
		}
		all = append(all, period{r.server, r.sent, r.sent, 1, looped})
	}
	if last := len(all) - 1; last >= 0 && all[last].server == "" && time.Since(all[last].from) < answerTimeout {
		return all[:last]
	}
	return all
}
