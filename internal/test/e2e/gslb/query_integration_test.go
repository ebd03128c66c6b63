//go:build integration

package gslb

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/miekg/dns"
)

const (
	publicResolver  = "192.0.2.53"  // sends ECS
	telecomResolver = "100.66.0.53" // in the north
	unicomResolver  = "100.98.0.53" // in the south

	// cacheLifetime exceeds how long unbound, which counts whole seconds, keeps an answer with a TTL of 1 s.
	cacheLifetime = 2500 * time.Millisecond
)

// user is a source address on a lab node.
type user struct{ node, address string }

var (
	northTelecom = user{"users-telecom", "100.64.0.10"}
	northUnicom  = user{"users-unicom", "100.96.0.10"}
	southTelecom = user{"users-telecom", "100.65.0.10"}
	southUnicom  = user{"users-unicom", "100.97.0.10"}
	unlisted     = user{"users-telecom", "198.18.0.10"}
	// monitor reaches every node's own address, and is exempt from the rate limit.
	monitor = user{"srv-sh", "10.2.9.1"}
)

// answers are the addresses for northTelecom, northUnicom, southTelecom and southUnicom.
type answers [4]string

// expected holds the answers for each name.
type expected map[string]answers

var (
	nearest     = answers{bjTelecom, bjUnicom, shTelecom, shUnicom}
	farthest    = answers{shTelecom, shUnicom, bjTelecom, bjUnicom}
	allBeijing  = answers{bjTelecom, bjUnicom, bjTelecom, bjUnicom}
	allShanghai = answers{shTelecom, shUnicom, shTelecom, shUnicom}
)

// nthNetwork returns the address that is i /24 networks after first.
func nthNetwork(first string, i int) string {
	b := netip.MustParseAddr(first).As4()
	i += int(b[0])<<16 | int(b[1])<<8 | int(b[2])
	return netip.AddrFrom4([4]byte{byte(i >> 16), byte(i >> 8), byte(i), b[3]}).String()
}

func (n *network) dialDNS(from user, server string) *dns.Conn {
	n.t.Helper()
	var conn net.Conn
	var err error
	n.Node(from.node).Go(func() {
		conn, err = net.DialUDP("udp4", &net.UDPAddr{IP: net.ParseIP(from.address)}, &net.UDPAddr{IP: net.ParseIP(server), Port: 53})
	})
	if err != nil {
		n.t.Fatal(err)
	}
	return &dns.Conn{Conn: conn}
}

// query asks once, without a retry, for a name's one address. subnet is an address for ECS, or empty.
func (n *network) query(conn *dns.Conn, name, subnet string) (string, error) {
	return n.queryWithin(waitLimit/2, conn, name, subnet)
}

func (n *network) queryWithin(timeout time.Duration, conn *dns.Conn, name, subnet string) (string, error) {
	request := new(dns.Msg).SetQuestion(name+"."+zone+".", dns.TypeA)
	if subnet != "" {
		ecs := &dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: 1, SourceNetmask: 24, Address: net.ParseIP(subnet)}
		request.SetEdns0(1232, false).IsEdns0().Option = []dns.EDNS0{ecs}
	}
	reply, _, err := (&dns.Client{Timeout: timeout}).ExchangeWithConn(request, conn)
	if err != nil {
		return "", err
	}
	if len(reply.Answer) == 1 {
		if record, ok := reply.Answer[0].(*dns.A); ok {
			return record.A.String(), nil
		}
	}
	if reply.Rcode == dns.RcodeSuccess || reply.Rcode == dns.RcodeNameError {
		n.t.Errorf("a negative answer is wrong even during a transition:\n%v", reply)
	}
	return "", fmt.Errorf("%s answers %s with %s", conn.RemoteAddr(), name, dns.RcodeToString[reply.Rcode])
}

// lookup is query on a new socket. It returns the address, or the error's text.
func (n *network) lookup(from user, server, name, subnet string) string {
	conn := n.dialDNS(from, server)
	defer conn.Close()
	address, err := n.query(conn, name, subnet)
	if err != nil {
		return err.Error()
	}
	return address
}

// resolve is lookup through a resolver, with a stub resolver's retries. They are needed while a nameserver is
// cut off: unbound may try that one first, and discards its reply to a query that is older than 1.9 s.
func (n *network) resolve(from user, resolver, name string) string {
	const attempts, timeout = 10, 2 * time.Second
	conn := n.dialDNS(from, resolver)
	defer conn.Close()
	address, err := n.queryWithin(timeout, conn, name, "")
	for attempt := 1; attempt < attempts && errors.Is(err, os.ErrDeadlineExceeded); attempt++ {
		address, err = n.queryWithin(timeout, conn, name, "")
	}
	if err != nil {
		return err.Error()
	}
	return address
}

// checkAnswers asks every node and every resolver.
func (n *network) checkAnswers(names expected) error {
	for name, want := range names {
		for i, u := range []user{northTelecom, northUnicom, southTelecom, southUnicom} {
			for node, address := range nodeAddresses {
				if got := n.lookup(monitor, address, name, u.address); got != want[i] {
					return fmt.Errorf("%s for %s on %s: %s, want %s", name, u.address, node, got, want[i])
				}
			}
			// Without ECS, the resolver's location decides, wherever the user is.
			for resolver, want := range map[string]string{publicResolver: want[i], telecomResolver: want[0], unicomResolver: want[3]} {
				if got := n.resolve(u, resolver, name); got != want {
					return fmt.Errorf("%s for %s through %s: %s, want %s", name, u.address, resolver, got, want)
				}
			}
		}
	}
	return nil
}

func (n *network) waitAnswers(what string, names expected) {
	n.t.Helper()
	n.eventually(what, func() error { return n.checkAnswers(names) })
}

// expectUnchanged verifies that answers outlast the resolvers' caches.
func (n *network) expectUnchanged(what string, names expected) {
	n.t.Helper()
	<-time.After(cacheLifetime)
	n.waitAnswers(what, names)
}

// shares holds the percentage of client networks that get each address.
type shares map[string]float64

func sharesOf(addresses []string) shares {
	s := shares{}
	for _, address := range addresses {
		s[address] += 100 / float64(len(addresses))
	}
	return s
}

func (s shares) check(want shares, tolerance float64) error {
	for address, percent := range want {
		if len(s) != len(want) || s[address] == 0 || math.Abs(s[address]-percent) > tolerance {
			return fmt.Errorf("the shares are %v, want %v within %v points", s, want, tolerance)
		}
	}
	return nil
}

// waitShares resolves a name through the ECS resolver from 256 adjacent networks, and returns their answers.
// Each must equal a node's own answer, which fails if the ECS scope lets unbound share one too widely.
func (n *network) waitShares(what, name string, first user, want shares) []string {
	n.t.Helper()
	const tolerance = 7 // for this small sample; the hash is fixed, so the result is too
	addresses := make([]string, 256)
	direct := n.dialDNS(monitor, nodeAddresses["sh2"])
	defer direct.Close()
	n.eventually(what, func() (err error) {
		for i := range addresses {
			if addresses[i], err = n.query(direct, name, nthNetwork(first.address, i)); err != nil {
				return err
			}
		}
		if err := sharesOf(addresses).check(want, tolerance); err != nil {
			return err
		}
		for i, address := range addresses {
			u := user{first.node, nthNetwork(first.address, i)}
			if got := n.resolve(u, publicResolver, name); got != address {
				return fmt.Errorf("%s gets %s through unbound and %s from sh2", u.address, got, address)
			}
		}
		return nil
	})
	return addresses
}

// expectMovesOnlyTo verifies that every network whose answer changed now gets target.
func (n *network) expectMovesOnlyTo(target string, before, after []string) {
	n.t.Helper()
	for i := range before {
		if before[i] != after[i] && after[i] != target {
			n.t.Fatalf("network %d moved from %s to %s; want moves only to %s", i, before[i], after[i], target)
		}
	}
}
