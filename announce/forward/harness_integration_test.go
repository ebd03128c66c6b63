//go:build integration

package forward

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

const (
	deadline     = 30 * time.Second
	agentPath    = "/usr/bin/forward-agent"
	agentAddress = "127.0.0.1:7000"
	underlay4    = "10.1.%d.1"
	underlay6    = "fd00:%d::1"
)

var (
	hosts = []string{"a", "b", "c"}
	// In each family, an address and an AnyIP prefix.
	prefixes = []string{"10.255.0.10/32", "fd00:255::10/128", "10.255.1.0/24", "fd00:255:1::/64"}
	targets  = []string{"10.255.0.10:80", "[fd00:255::10]:80", "10.255.1.7:80", "[fd00:255:1::7]:80"}

	shortLifetimes = lifetimes{lease: 15 * time.Second, running: 3 * time.Second}
)

func TestMain(m *testing.M) {
	if os.Args[0] == agentPath {
		panic(runAgent(os.Args[1]))
	}
	m.Run()
}

type agentOptions struct {
	Options
	FlowLimit   uint32
	PlainTables bool
	NoReject    bool
	Resting     bool
	ShortLease  bool
}

type agentStatus struct {
	Status
	Err string
}

// runAgent runs a Forwarder in a process of its own. Each request is a desired state or null; the reply is the status.
func runAgent(encoded string) error {
	var options agentOptions
	if err := json.Unmarshal([]byte(encoded), &options); err != nil {
		return err
	}
	options.Log = slog.Default()
	f := New(options.Options)
	f.flowLimit = options.FlowLimit
	f.ownTables = !options.PlainTables
	f.lacks.reject = options.NoReject
	if options.ShortLease {
		f.lifetimes = shortLifetimes
	}
	f.SetResting(options.Resting)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	go func() {
		f.Run(ctx)
		os.Exit(0)
	}()
	listener, err := net.Listen("tcp", agentAddress)
	if err != nil {
		return err
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		var desired *Desired
		if err := json.NewDecoder(conn).Decode(&desired); err != nil {
			return err
		}
		if desired != nil {
			f.Set(*desired)
		}
		for f.Status().Pending {
			<-f.Changed()
		}
		reply := agentStatus{Status: f.Status()}
		if reply.Status.Err != nil {
			reply.Err = reply.Status.Err.Error()
		}
		if err := errors.Join(json.NewEncoder(conn).Encode(reply), conn.Close()); err != nil {
			return err
		}
	}
}

type network struct {
	*lab.Lab
	t           testing.TB
	desired     Desired
	flowLimit   uint32
	plainTables bool // as before Linux 6.9
	noReject    bool // as before Linux 5.9
	resting     bool
	shortLease  bool
	agents      map[string]*lab.Proc
}

// newNetwork starts hosts that all have the VIPs and a server, and routes the VIPs to a.
func newNetwork(t testing.TB, underlay string) *network {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	n := &network{t: t, agents: map[string]*lab.Proc{}, flowLimit: defaultFlowLimit}
	n.Lab = lab.Start(t, "testdata/hosts.clab.yml", lab.Options{Binds: map[string]string{agentPath: self}})
	for i, host := range hosts {
		n.desired.Peers = append(n.desired.Peers, Peer{host, netip.MustParseAddr(fmt.Sprintf(underlay, i+1))})
		n.changeVIPs(host, "add")
		n.serve(host)
	}
	for _, prefix := range prefixes {
		n.desired.VIPs = append(n.desired.VIPs, VIP{Prefix: netip.MustParsePrefix(prefix), Chain: hosts})
	}
	n.route("a")
	return n
}

func (n *network) shell(node, script string) string {
	n.t.Helper()
	return n.Node(node).Must("sh", "-ec", script)
}

func (n *network) changeVIPs(host, verb string) {
	n.shell(host, fmt.Sprintf("for p in %[2]s; do ip addr %[1]s $p dev lo; done; for p in %[3]s; do ip route %[1]s local $p dev lo; done",
		verb, strings.Join(prefixes[:2], " "), strings.Join(prefixes[2:], " ")))
}

func (n *network) route(to ...string) {
	ipv4 := "ip route replace 10.255.0.0/16"
	ipv6 := "ip -6 route replace fd00:255::/32"
	for _, host := range to {
		ipv4 += fmt.Sprintf(" nexthop via "+underlay4, slices.Index(hosts, host)+1)
		ipv6 += fmt.Sprintf(" nexthop via "+underlay6, slices.Index(hosts, host)+1)
	}
	n.shell("router", ipv4+";"+ipv6)
}

// serve answers each line with the host's name and the line.
func (n *network) serve(host string) {
	listener, err := n.Node(host).Listen("[::]:80")
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				defer context.AfterFunc(n.t.Context(), func() { conn.Close() })()
				for lines := bufio.NewReader(conn); ; {
					line, err := lines.ReadString('\n')
					if err != nil {
						return
					}
					fmt.Fprint(conn, host+line)
				}
			}()
		}
	}()
}

// startAgent runs without root, so /proc/sys is not writable, and with only two of the unit's capabilities.
func (n *network) startAgent(host string) {
	self := n.desired.Peers[slices.Index(hosts, host)]
	options, err := json.Marshal(agentOptions{Options{Self: self}, n.flowLimit, n.plainTables, n.noReject, n.resting, n.shortLease})
	if err != nil {
		n.t.Fatal(err)
	}
	const capabilities = "-all,+net_admin,+net_raw"
	n.agents[host] = n.Node(host).Start("agent", "unshare", "--mount", "sh", "-ec", `mount --bind -o ro /proc/sys /proc/sys; exec "$@"`, "sh",
		"setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--no-new-privs",
		"--inh-caps="+capabilities, "--ambient-caps="+capabilities, "--bounding-set="+capabilities, agentPath, string(options))
	n.ask(host, nil)
}

func (n *network) startForwarding() *network {
	for _, host := range hosts { // With a chain, each host would wait for the probes of those that start later.
		n.startAgent(host)
		n.set(host, Desired{Peers: n.desired.Peers, VIPs: []VIP{{Prefix: n.desired.VIPs[0].Prefix}}, Remote: n.desired.Remote})
	}
	for _, host := range hosts {
		n.set(host, n.desired)
	}
	n.waitForPeers()
	return n
}

func (n *network) waitForPeers() {
	for _, host := range hosts {
		n.waitForStatus(host, "both peers answer", func(s agentStatus) bool {
			return !slices.ContainsFunc(hosts, func(peer string) bool { return peer != host && !(s.Peers[peer].Answers && s.Peers[peer].Probed) })
		})
	}
}

func (n *network) ask(host string, desired *Desired) (status agentStatus) {
	n.t.Helper()
	var conn net.Conn
	n.WaitFor("the agent listens", deadline, func() bool {
		conn, _ = n.Node(host).Dial(netip.MustParseAddrPort(agentAddress), deadline)
		return conn != nil
	})
	defer conn.Close()
	err := errors.Join(conn.SetDeadline(time.Now().Add(deadline)),
		json.NewEncoder(conn).Encode(desired), json.NewDecoder(conn).Decode(&status))
	if err != nil {
		n.t.Fatal(err)
	}
	return status
}

func (n *network) set(host string, desired Desired) {
	n.t.Helper()
	if status := n.ask(host, &desired); status.Err != "" {
		n.t.Fatalf("%s: %s", host, status.Err)
	}
}

func (n *network) waitForStatus(host, what string, holds func(agentStatus) bool) time.Duration {
	n.t.Helper()
	took, ok := lab.Poll(deadline, func() bool { return holds(n.ask(host, nil)) })
	if !ok {
		n.t.Fatalf("%s: timed out waiting until %s: %+v", host, what, n.ask(host, nil))
	}
	return took
}

type connection struct {
	net.Conn
	host string // the first to answer
}

// exchange sends a line and checks the echo, and that the same host answers as before.
func (c *connection) exchange(size int) error {
	line := strings.Repeat("x", size) + "\n"
	if err := c.SetDeadline(time.Now().Add(deadline)); err != nil {
		return err
	}
	if _, err := io.WriteString(c, line); err != nil {
		return err
	}
	reply := make([]byte, 1+len(line))
	if _, err := io.ReadFull(c, reply); err != nil {
		return err
	}
	if c.host == "" {
		c.host = string(reply[:1])
	}
	if string(reply) != c.host+line {
		return fmt.Errorf("reply %.20q, want an echo from %s", reply, c.host)
	}
	return nil
}

func (n *network) dial(target string) *connection {
	n.t.Helper()
	conn, err := n.Node("client").Dial(netip.MustParseAddrPort(target), deadline)
	if err != nil {
		n.t.Fatal(err)
	}
	return &connection{Conn: conn}
}

// connect opens count connections to each target.
func (n *network) connect(count int) (conns []*connection) {
	n.t.Helper()
	for _, target := range slices.Repeat(targets, count) {
		conn := n.dial(target)
		n.t.Cleanup(func() { conn.Close() })
		conns = append(conns, conn)
	}
	n.wantAlive(conns, 1)
	return conns
}

func (n *network) wantAlive(conns []*connection, size int) {
	n.t.Helper()
	for _, conn := range conns {
		if err := conn.exchange(size); err != nil {
			n.t.Fatalf("connection served by %q: %v", conn.host, err)
		}
	}
}

func (n *network) wantReset(conns []*connection) {
	n.t.Helper()
	for _, conn := range conns {
		if err := conn.exchange(1); !errors.Is(err, syscall.ECONNRESET) {
			n.t.Fatalf("connection to %s served by %q: got %v, want a reset", conn.RemoteAddr(), conn.host, err)
		}
	}
}

// keepBusy uses the connections continuously while action runs.
func (n *network) keepBusy(conns []*connection, action func()) {
	n.t.Helper()
	ctx, stop := context.WithCancel(n.t.Context())
	defer stop()
	result := make(chan error, 1)
	go func() {
		var err error
		for i := 0; err == nil && ctx.Err() == nil; i++ {
			err = conns[i%len(conns)].exchange(1)
			time.Sleep(time.Millisecond)
		}
		result <- err
	}()
	action()
	stop()
	if err := <-result; err != nil {
		n.t.Fatal(err)
	}
	n.wantAlive(conns, 1)
}
