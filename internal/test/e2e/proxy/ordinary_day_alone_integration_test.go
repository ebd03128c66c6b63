//go:build integration

package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// The services of the reference deployment. bankAdditions says what each one tests.
const (
	atm     = "10.255.0.10:8001"
	pos     = "10.255.0.20:8002"
	counter = "10.255.0.30:8003"
	esign   = "10.255.0.40:8004"

	haproxyFile = "/etc/haproxy/haproxy.cfg"
)

// ordinaryDay is the reference deployment after a bank has added its own lines to the files of `rhid init`.
type ordinaryDay struct {
	*banklab.Network

	t       *testing.T
	client  *lab.Node
	servers *bankServers
}

// TestProxyFileOnAnOrdinaryDay has servers that are slow, full or briefly silent. No client may fail, and no service may move.
func TestProxyFileOnAnOrdinaryDay(t *testing.T) {
	d := startOrdinaryDay(t)
	t.Log(strings.SplitN(d.Node("lb-bj-1").Must("haproxy", "-v"), "\n", 2)[0])
	terminals := map[string]*lab.Terminals{}
	for _, address := range []string{atm, pos, esign} {
		options := lab.TerminalOptions{Held: 40, Idle: 20, TransactionEvery: 50 * time.Millisecond, Timeout: time.Minute}
		terminals[address] = d.client.StartTerminals(address, options)
	}
	began := time.Now()

	d.wantOneCheckASecond()
	d.silence("10.9.1.2", time.Second) // the only server of pos
	d.fillServer()
	var together sync.WaitGroup
	together.Go(func() { d.silence("10.9.1.11", 15*time.Second) }) // one of the two servers of atm
	together.Go(d.uploadToBusyServer)
	together.Go(func() {
		d.servers.delayHealthPage(1500*time.Millisecond, 8*time.Second)
		d.servers.stallHealthPage(20 * time.Second)
	})
	together.Wait()
	d.reconnectAtOnce(pos)

	for address, group := range terminals {
		result := group.Stop()
		t.Logf("%s: %v", address, result)
		if result.Losses() > 0 || len(result.Transactions) != 1 {
			t.Errorf("%s: want no loss, and one node that serves", address)
		}
	}
	for _, name := range banklab.Nodes() {
		for _, service := range labcluster.Join(t, d.Lab).MustStatus(d.Node(name)).Services {
			if service.Since.After(began) {
				t.Errorf("%s has changed its verdict on %s at %v", name, service.Name, service.Since)
			}
		}
	}
	d.loseServerForGood()
}

func startOrdinaryDay(t *testing.T) *ordinaryDay {
	t.Helper()
	network := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.BGP, NoMonitor: true})
	d := &ordinaryDay{Network: network, t: t, client: network.Node("client-bj")}
	d.servers = startBankServers(t, network.Node("srv-bj"))
	startBankServers(t, network.Node("srv-sh"))
	for _, name := range banklab.Nodes() {
		node := d.Node(name)
		node.WriteFile(haproxyFile, bankAdditions(node.Must("cat", haproxyFile)+"\n"))
		d.ReloadHAProxy(name)
	}
	d.AwaitServicesAtHome()
	return d
}

// bankAdditions changes a site's file as banks do. It also removes the backup servers, which would hide a wrong verdict.
func bankAdditions(file string) string {
	for _, edit := range [][2]string{
		{`(?m)^  server .* backup\n`, ""},
		{`(?m)^listen pos\n`, "$0  option httpchk GET /health\n"},
		{`(?m)^  server pos-.*`, fmt.Sprintf("$0 port %d agent-check agent-port %d", healthPort, agentPort)},
		{`(?m)^(  server counter-\S+ \S+):9000(.*)`, fmt.Sprintf("$1:%d$2 maxconn 10", uploadPort)},
		{
			`(?m)^(  server esign-\S+) (10\.9\.\d)\.4:9000(.*)`,
			fmt.Sprintf("$1 esign.bank.example:%d$3 ssl verify none send-proxy resolvers bank init-addr $2.4", securePort),
		},
		{`(?s)init-addr (10\.9\.\d)\.4.*`, "$0\nresolvers bank\n  nameserver site $1.4:53\n"},
	} {
		file = regexp.MustCompile(edit[0]).ReplaceAllString(file, edit[1])
	}
	return file
}

func (d *ordinaryDay) wantOneCheckASecond() {
	const seconds, nodes = 5, 2
	before := d.servers.healthRequests.Load()
	time.Sleep(seconds * time.Second)
	requests := d.servers.healthRequests.Load() - before
	d.t.Logf("at rest, two nodes have asked the health page %d times in %d s", requests, seconds)
	if requests == 0 || requests > nodes*(seconds+1) {
		d.t.Errorf("want one request a second from each node")
	}
}

// dropServer drops the packets of a server in Beijing, in both directions. The result ends that.
func (d *ordinaryDay) dropServer(address string) (repair func()) {
	machine := d.Node("srv-bj")
	machine.Must("nft", fmt.Sprintf(`table ip silent {
		chain in { type filter hook input priority 0; ip daddr %[1]s drop; }
		chain out { type filter hook output priority 0; ip saddr %[1]s drop; }; }`, address))
	return func() { machine.Must("nft", "delete table ip silent") }
}

func (d *ordinaryDay) silence(address string, duration time.Duration) {
	repair := d.dropServer(address)
	time.Sleep(duration)
	repair()
	time.Sleep(2 * time.Second)
}

// fillServer sends three times as many clients as the server's maxconn, for half a second each.
func (d *ordinaryDay) fillServer() {
	var clients sync.WaitGroup
	for range 30 {
		clients.Go(func() { d.upload("a client in the queue", 500*time.Millisecond, 100) })
	}
	clients.Wait()
}

// uploadToBusyServer sends more than the buffers on the way hold, so that the server closes its window.
func (d *ordinaryDay) uploadToBusyServer() { d.upload("the upload", 20*time.Second, 20<<20) }

// upload sends a file to counter, whose server begins to read it after a delay.
func (d *ordinaryDay) upload(what string, delay time.Duration, size int) {
	conn, err := d.client.Dial(netip.MustParseAddrPort(counter), patience)
	if err != nil {
		d.t.Errorf("%s: %v", what, err)
		return
	}
	defer conn.Close()
	if err = conn.SetDeadline(time.Now().Add(patience)); err == nil {
		_, err = fmt.Fprintf(conn, "%d %d\n%s", delay, size, make([]byte, size))
	}
	if answer, readErr := io.ReadAll(conn); err != nil || string(answer) != uploadComplete {
		d.t.Errorf("%s: the answer is %.40q; sending: %v; reading: %v", what, answer, err, readErr)
	}
}

// reconnectAtOnce connects 2,000 terminals in the same moment.
func (d *ordinaryDay) reconnectAtOnce(address string) {
	failures := make([]error, 2000)
	var clients sync.WaitGroup
	for i := range failures {
		clients.Go(func() {
			conn, err := d.client.Dial(netip.MustParseAddrPort(address), patience)
			if err == nil {
				defer conn.Close()
				err = conn.SetDeadline(time.Now().Add(patience))
			}
			if err == nil {
				_, err = bufio.NewReader(conn).ReadString('\n')
			}
			failures[i] = err
		})
	}
	clients.Wait()
	if failures = slices.DeleteFunc(failures, func(err error) bool { return err == nil }); len(failures) > 0 {
		d.t.Errorf("%d reconnecting terminals have failed, the first with: %v", len(failures), failures[0])
	}
}

// loseServerForGood silences a server whose terminals are held by a worker that a reload has replaced.
// Half of those terminals are idle, so only the keepalives can close them.
func (d *ordinaryDay) loseServerForGood() {
	const held = 8
	terminals := d.client.StartTerminals(atm, lab.TerminalOptions{Held: held, Idle: held / 2, Timeout: 2 * time.Minute})
	active := d.Node("lb-bj-1")
	connections := func() int {
		return strings.Count(active.Must("ss", "-Htn", "state", "established", "dst", "10.9.1.11"), "10.9.1.11")
	}
	d.ReloadHAProxy(active.Name)
	onServer := connections()
	d.dropServer("10.9.1.11")
	took := d.WaitFor("the dead server's connections to end", time.Minute, func() bool { return connections() == 0 })
	result := terminals.Stop()
	d.t.Logf("the dead server has lost its %d terminals after %v: %v", onServer, took.Round(time.Second), result)
	if onServer == 0 || onServer == held || result.Losses() != onServer {
		d.t.Error("want the terminals of that server closed, and no others")
	}
}
