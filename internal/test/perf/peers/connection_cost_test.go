//go:build bench

package peers

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/test/perf/figures"
)

const (
	// The hosts take short turns, so that other load on the machine hits them alike.
	costRounds          = 200
	connectionsPerRound = 100
	// remoteServer is on the router, so that the proxy's packets to its server cross the host's link too.
	remoteServer = "10.99.0.1:9101"
)

// The first host is the reference. The second shows the error of the measurement.
var connectionCostHosts = []settings{
	{Name: "without rhid"},
	{Name: "its twin, also without rhid"},
	{Name: "rhid, as `rhid init` writes it", Program: rhid, Pair: true, FromInit: true, BFD: 300 * time.Millisecond},
	{
		Name: "rhid with `keep_connections: false`", Program: rhid, Pair: true, FromInit: true, BFD: 300 * time.Millisecond,
		ResetsConnections: true,
	},
}

// TestCostOfConnections measures what rhid adds to a short connection through the active node's HAProxy.
//
// The kernel handles a packet on a virtual link in the time of its sender. So the test adds the CPU time of HAProxy to that of one
// thread, which is both the client and the server. The daemon's own time is given apart, because most of it is also spent at rest.
func TestCostOfConnections(t *testing.T) {
	environment := describeEnvironment(t)
	var hosts []*loadedHost
	for _, s := range connectionCostHosts {
		hosts = append(hosts, startLoadedHost(t, s))
	}
	for _, host := range hosts {
		host.awaitService()
	}
	time.Sleep(settleTime)
	atRest := daemonShares(t, hosts, func() { time.Sleep(costWindow) })
	underLoad := daemonShares(t, hosts, func() {
		for round := range costRounds {
			for i := range hosts {
				hosts[(round+i)%len(hosts)].measureRound(t)
			}
		}
	})

	var table strings.Builder
	fmt.Fprintf(&table, "Each figure for a connection is the median of %d rounds of %d connections.\n\n", costRounds, connectionsPerRound)
	table.WriteString("| host | CPU time of a connection | beside the first host | the daemon at rest, of one core | under this load |\n")
	table.WriteString("|---|---|---|---|---|\n")
	for i, host := range hosts {
		var added samples
		for round, micros := range host.micros {
			added = append(added, 100*(micros/hosts[0].micros[round]-1))
		}
		fmt.Fprintf(&table, "| %s | %.1f µs | %+.1f %% | %.1f %% | %.1f %% |\n",
			host.Name, host.micros.Median(), added.Median(), 100*atRest[i], 100*underLoad[i])
	}
	figures.Report(t, "connections", table.String()+"\n"+environment)
}

// loadedHost is a deployment whose primary gets short connections.
type loadedHost struct {
	*deployment

	server int     // the listener behind the proxy
	micros samples // CPU time of a connection, in each round
}

func startLoadedHost(t *testing.T, s settings) *loadedHost {
	t.Helper()
	h := &loadedHost{deployment: newDeployment(t, s)}
	// The lab's switch must not add to the reference. The key exists only if the kernel can filter bridges.
	if _, err := os.Stat("/proc/sys/net/bridge"); err == nil {
		h.Node("router").Sysctl("net.bridge.bridge-nf-call-iptables", "0")
	}
	h.server = listen(t, h.Node("router"), remoteServer, unix.SOMAXCONN)
	t.Cleanup(func() { _ = unix.Close(h.server) }) // Nothing is written to a listener.
	if err := limitReads(h.server); err != nil {
		t.Fatal(err)
	}
	startProxy(t, h.primary, remoteServer)
	if s.Program == rhid {
		startProxy(t, h.Node("standby"), remoteServer)
		h.start(t)
	} else {
		h.primary.Must("ip", "address", "add", vipPrefix, "dev", "lo")
		h.Node("router").Must("ip", "route", "add", vipPrefix, "via", primaryAddress)
	}
	return h
}

func (h *loadedHost) awaitService() {
	h.WaitFor(h.Name+": the primary to be active", deadline, h.primaryActive)
	if h.Program == rhid && !h.ResetsConnections {
		h.WaitFor(h.Name+": the rules that forward connections", deadline, func() bool {
			return strings.Contains(h.primary.Must("nft", "list", "ruleset"), "chain resets")
		})
	}
}

// daemonShares returns the share of a core that each host's rhid uses during some work.
func daemonShares(t *testing.T, hosts []*loadedHost, work func()) []float64 {
	t.Helper()
	used := make([]time.Duration, len(hosts))
	for i, host := range hosts {
		used[i] = cpuTime(t, host.primary.Pids(rhid))
	}
	start := time.Now()
	work()
	shares := make([]float64, len(hosts))
	for i, host := range hosts {
		shares[i] = (cpuTime(t, host.primary.Pids(rhid)) - used[i]).Seconds() / time.Since(start).Seconds()
	}
	return shares
}

func (h *loadedHost) measureRound(t *testing.T) {
	t.Helper()
	proxy := h.primary.Pids(haproxy)
	for _, pid := range proxy {
		if err := useFirstCore(pid); err != nil {
			t.Fatal(err)
		}
	}
	before := cpuTime(t, proxy)
	var start, end unix.Timespec
	var err error
	h.Node("client").Go(func() {
		err = errors.Join(useFirstCore(0), unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &start))
		for i := 0; i < connectionsPerRound && err == nil; i++ {
			err = h.transact()
		}
		err = errors.Join(err, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &end))
	})
	if err != nil {
		t.Fatalf("%s: %v", h.Name, err)
	}
	used := cpuTime(t, proxy) - before + time.Duration(end.Nano()-start.Nano())
	h.micros = append(h.micros, float64(used.Microseconds())/connectionsPerRound)
}

// useFirstCore pins a thread, because a wake-up across cores costs more than all that rhid adds.
func useFirstCore(thread int) error {
	var first unix.CPUSet
	first.Set(0)
	return unix.SchedSetaffinity(thread, &first)
}

// transact makes one connection, with one request and one answer. The server closes first.
func (h *loadedHost) transact() error {
	client, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(client)
	if err := errors.Join(limitReads(client), unix.Connect(client, sockaddr(serviceAddress))); err != nil {
		return fmt.Errorf("connecting: %w", err)
	}
	message := make([]byte, 100)
	if _, err := unix.Write(client, message); err != nil {
		return fmt.Errorf("sending the request: %w", err)
	}
	if err := h.answer(message); err != nil {
		return fmt.Errorf("answering: %w", err)
	}
	for received := 0; ; {
		n, err := read(client, message)
		switch {
		case err != nil:
			return fmt.Errorf("reading the answer: %w", err)
		case n == 0 && received != len(message):
			return fmt.Errorf("the answer has %d of %d bytes", received, len(message))
		case n == 0:
			return nil
		}
		received += n
	}
}

// answer echoes the next request. It skips the connections of HAProxy's health checks, which send nothing.
func (h *loadedHost) answer(buffer []byte) error {
	for {
		conn, _, err := unix.Accept4(h.server, unix.SOCK_CLOEXEC)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return err
		}
		if n, _ := read(conn, buffer); n > 0 {
			_, err = unix.Write(conn, buffer[:n])
			return errors.Join(err, unix.Close(conn))
		}
		if err := unix.Close(conn); err != nil {
			return err
		}
	}
}

func limitReads(fd int) error {
	return unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, new(unix.NsecToTimeval(deadline.Nanoseconds())))
}

func read(fd int, buffer []byte) (int, error) {
	for {
		if n, err := unix.Read(fd, buffer); !errors.Is(err, unix.EINTR) {
			return n, err
		}
	}
}
