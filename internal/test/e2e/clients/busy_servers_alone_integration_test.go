//go:build integration

package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
	"rhid/services"
)

// In these labs the servers are slow, stopped or overrun, and the service pos of the reference deployment is watched.

const (
	posHome        = "lb-bj-2"
	posStandby     = "lb-bj-1"
	posRemote      = "lb-sh-2"
	healthPagePort = 9001
	signOnPort     = 9002
)

func startPOSLab(t *testing.T, editFiles func(dir string)) *serverLab {
	t.Helper()
	bank := startDeployment(t, banklab.Deployment{Protocol: banklab.BGP, EditFiles: editFiles})
	return &serverLab{bank: bank, addresses: map[string]string{"pos": bankPOS}}
}

// startEditedPOSLab first replaces the match of a regular expression in rhid's file.
func startEditedPOSLab(t *testing.T, pattern, replacement string) *serverLab {
	t.Helper()
	return startPOSLab(t, func(dir string) {
		file := filepath.Join(dir, "rhid.yaml")
		text, err := os.ReadFile(file)
		match := regexp.MustCompile(pattern)
		if err != nil || !match.Match(text) {
			t.Fatalf("%s lacks %q: %v", file, pattern, err)
		}
		if err := os.WriteFile(file, match.ReplaceAll(text, []byte(replacement)), 0o600); err != nil {
			t.Fatal(err)
		}
	})
}

// posWatch is a branch's new connections and terminals during one event.
type posWatch struct {
	*serverLab

	client    serverClient
	terminals *lab.Terminals
}

func (l *serverLab) watchPOS(server string) posWatch {
	l.t.Helper()
	w := posWatch{serverLab: l, client: serverClient{Prober: l.client.Probe(bankPOS, 50*time.Millisecond)}}
	w.awaitServer(server)
	w.client.Reset()
	w.terminals = l.startTerminals("pos")["pos"]
	w.awaitServer(server)
	return w
}

// awaitServer waits until a node has answered ten further connections.
func (w posWatch) awaitServer(node string) {
	w.t.Helper()
	before := w.client.Result().Who[node]
	w.WaitFor(node+" to serve pos", patience, func() bool { return w.client.Result().Who[node] >= before+10 })
}

// finish checks which nodes have served in turn, and returns the longest wait of a new connection.
func (w posWatch) finish(event string, want ...string) time.Duration {
	w.t.Helper()
	w.client.Stop()
	var failed time.Duration
	for _, outage := range labcluster.Outages(w.client.Attempts()) {
		failed += outage.Length()
	}
	waited, nodes := w.client.experience()
	w.t.Logf("%s: clients have failed for %v, and waited at most %v; they met %v; %d of 4 terminals were reset",
		event, failed.Round(10*time.Millisecond), waited, nodes, w.terminals.Stop().Losses())
	if !slices.Equal(nodes, want) {
		w.t.Errorf("%s: the clients met %v, want %v", event, nodes, want)
	}
	return waited
}

// awaitReason waits until some nodes each give a code for their verdict on pos, with a phrase in its evidence.
func (l *serverLab) awaitReason(code services.Code, phrase string, nodes ...string) {
	l.t.Helper()
	hasReason := func(s control.Service) bool {
		return s.Name == "pos" && s.Reason.Code == code && strings.Contains(s.Reason.Evidence, phrase)
	}
	for _, node := range nodes {
		l.Await(fmt.Sprintf("pos to be %s (%s)", code, phrase), patience, func(status control.Status) bool {
			return slices.ContainsFunc(status.Services, hasReason)
		}, l.Node(node))
	}
}

func (l *serverLab) listen(machine string, port int) net.Listener {
	l.t.Helper()
	listener, err := l.Node(machine).Listen(fmt.Sprintf("0.0.0.0:%d", port))
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { listener.Close() })
	return listener
}

// The health pages of all servers stall, so every standby doubts its servers. Then the active proxy dies.
func TestDeadProxyIsReplacedWhileHealthPagesStall(t *testing.T) {
	l := startPOSLab(t, nil)
	var stalls atomic.Bool
	page := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if stalls.Load() {
			<-r.Context().Done()
		}
	})
	for _, machine := range []string{"srv-bj", "srv-sh"} {
		server := &httptest.Server{Listener: l.listen(machine, healthPagePort), Config: &http.Server{Handler: page}}
		server.Start()
	}
	for _, node := range banklab.Nodes() {
		l.Node(node).Must("sed", "-i", "-e", `/^listen pos$/a\  option httpchk GET /health`,
			"-e", fmt.Sprintf("/^  server pos-/s/$/ port %d/", healthPagePort), "/etc/haproxy/haproxy.cfg")
		l.network.ReloadHAProxy(node)
	}
	w := l.watchPOS(posHome)

	stalls.Store(true)
	l.awaitReason(services.CodeDegraded, "have begun to fail", posStandby, posRemote, "lb-sh-1")
	l.Node(posHome).KillAll("haproxy")
	w.awaitServer(posStandby)
	if waited := w.finish("a dead proxy beside stalled health pages", posHome, posStandby); waited > time.Second {
		t.Errorf("a client has waited for %v, want less than a second", waited)
	}
}

// The servers stop for a batch in Beijing, and then in Shanghai. They return in the reverse order. Flap damping has its defaults, so the
// second night finds the penalties of the first.
func TestServiceReturnsAfterNightlyBatch(t *testing.T) {
	l := startEditedPOSLab(t, `(?m)^  - name: pos\n`, "$0    failback: {delay: 5s}\n")
	for _, night := range []string{"the first night", "the second night"} {
		w := l.watchPOS(posHome)
		startBeijing := l.failServers(refusal, "srv-bj")
		w.awaitServer(posRemote)
		l.awaitReason(services.CodeDegraded, "only backup servers left", posHome, posStandby) // The handover has ended.
		startShanghai := l.failServers(refusal, "srv-sh")
		l.awaitReason(services.CodeKeptDown, "no node can serve", posRemote)
		l.awaitReason(services.CodeCheckDown, "the backend is DOWN", posHome, posStandby)

		startShanghai()
		w.awaitServer(posRemote)
		l.awaitReason(services.CodeDegraded, "only backup servers left", posHome, posStandby)
		startBeijing()
		returned := time.Now()
		l.awaitReason(services.CodeFailback, "ready after 5s", posHome, posStandby)
		w.awaitServer(posHome)
		t.Logf("%s: pos is at home %v after its servers", night, time.Since(returned).Round(100*time.Millisecond))
		l.awaitReason(services.CodeBetterNode, posHome+" is active", posStandby, posRemote)
		w.finish(night, posHome, posRemote, posHome)
	}
}

// The check of pos includes the backend of counter, whose servers die in both sites. Then the proxies that keep the route fail in turn.
func TestLastRouteLeavesDeadProxy(t *testing.T) {
	const checks = "checks:\n  terminals: $3\n" +
		"  counters: {type: haproxy, socket: /run/haproxy-rhid.sock, backend: counter}\n"
	l := startEditedPOSLab(t, `(?s)\n(services:.*)(check: )(\{type: haproxy[^}]*backend: pos\})`,
		"\n"+checks+"${1}${2}{all: [terminals, counters]}")
	for _, machine := range []string{"srv-bj", "srv-sh"} {
		l.Node(machine).Must("nft", "add table ip fault; add chain ip fault in { type filter hook input priority 0; }; "+
			"add rule ip fault in ip daddr { 10.9.1.3, 10.9.2.3 } tcp dport 9000 "+refusal)
	}
	l.awaitReason(services.CodeKeptDown, "no node can serve", posHome)

	w := l.watchPOS(posHome)
	l.Node(posHome).KillAll("haproxy")
	w.awaitServer(posStandby)
	w.finish("the proxy exits", posHome, posStandby)

	w = l.watchPOS(posStandby)
	l.Node(posStandby).SignalAll("haproxy", syscall.SIGSTOP)
	w.awaitServer(posRemote)
	w.finish("the proxy hangs", posStandby, posRemote)

	w = l.watchPOS(posRemote)
	l.Node(posStandby).SignalAll("haproxy", syscall.SIGCONT)
	l.Node(posHome).Must("haproxy", "-D", "-f", "/etc/haproxy/haproxy.cfg")
	time.Sleep(6 * time.Second) // Nothing may happen.
	w.finish("the proxies return", posRemote)
}

// serveSignOns accepts a limited number of terminals a second. The others wait in a backlog of 128, or lose their SYN.
func (l *serverLab) serveSignOns(machine string, perSecond int) {
	listener := l.listen(machine, signOnPort)
	raw, err := listener.(*net.TCPListener).SyscallConn()
	if err != nil {
		l.t.Fatal(err)
	}
	var listenErr error
	err = raw.Control(func(fd uintptr) { listenErr = syscall.Listen(int(fd), 128) })
	if err := errors.Join(err, listenErr); err != nil {
		l.t.Fatal(err)
	}
	go func() {
		pace := time.NewTicker(time.Second / time.Duration(perSecond))
		defer pace.Stop()
		for range pace.C {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				fmt.Fprintln(conn, machine)
				_, _ = io.Copy(io.Discard, struct{ io.Reader }{conn}) // It ends with the terminal.
			}()
		}
	}()
}

// signOn connects a terminal until a server has answered, and holds the connection until the context ends.
func (l *serverLab) signOn(ctx context.Context, answered, failed *atomic.Int64) {
	for ctx.Err() == nil {
		conn, err := l.client.Dial(netip.MustParseAddrPort(bankPOS), 5*time.Second)
		if err == nil {
			context.AfterFunc(ctx, func() { conn.Close() })
			if _, err = bufio.NewReader(conn).ReadString('\n'); err == nil {
				answered.Add(1)
				return
			}
			conn.Close()
		}
		if ctx.Err() == nil {
			failed.Add(1)
			time.Sleep(time.Second)
		}
	}
}

// 2,000 terminals connect at once to servers that take 25 a second. HAProxy passes them on at the pace that the manual advises.
func TestPacedRushMovesNothing(t *testing.T) {
	const terminals, watched = 2000, 400
	l := startPOSLab(t, nil)
	l.serveSignOns("srv-bj", 25)
	l.serveSignOns("srv-sh", 25)
	for _, node := range banklab.Nodes() {
		l.Node(node).Must("sed", "-i", "-e", `/^listen pos$/a\  rate-limit sessions 20`,
			"-e", fmt.Sprintf("/^  server pos-/s/:9000/:%d/", signOnPort), "/etc/haproxy/haproxy.cfg")
		l.network.ReloadHAProxy(node)
	}
	l.network.AwaitServicesAtHome()

	began := time.Now()
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	var answered, failed atomic.Int64
	for i := range terminals {
		clients.Go(func() {
			time.Sleep(time.Duration(i) * time.Millisecond) // In one burst, HAProxy's retries would leave gaps for its checks.
			l.signOn(ctx, &answered, &failed)
		})
	}
	l.WaitFor("the first terminals to sign on", 2*time.Minute, func() bool { return answered.Load() >= watched })
	t.Logf("%d terminals have signed on in %v, and %d attempts have failed", answered.Load(), time.Since(began), failed.Load())
	for _, node := range banklab.Nodes() {
		status := l.MustStatus(l.Node(node))
		for _, service := range status.Services {
			if service.Since.After(began) {
				t.Errorf("%s has changed its verdict on %s: %+v", node, service.Name, service.Reason)
			}
		}
		for _, alarm := range status.Alarms {
			if alarm.Code != control.AlarmProxyFull && alarm.Code != control.AlarmDegraded {
				t.Errorf("%s has an alarm that is not about the limit: %+v", node, alarm)
			}
		}
	}
	if failed.Load() > 0 {
		t.Errorf("%d attempts to sign on have failed", failed.Load())
	}
	stop()
	clients.Wait()
}
