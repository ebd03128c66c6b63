//go:build integration

package gslb

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// TestAnswerPropagationTime measures from the deciding check to the new answer on the last
// node, with 100,000 prefixes and 1,000 names that all depend on the failed service.
func TestAnswerPropagationTime(t *testing.T) {
	const goal = 100 * time.Millisecond
	runs, err := strconv.Atoi(os.Getenv("RHID_RUNS"))
	if err != nil || runs < 1 {
		runs = 10
	}
	n := startNetwork(t, "        - {name: ebank2", thousandNames()+"        - {name: ebank2",
		"\ngroups:", "\n  - {name: timed, check: haproxy}\ngroups:")
	backend := n.serveHealth()
	n.writeLargeClientFile("/tmp/clients.csv")
	n.reload("/etc/rhid/clients.csv", "/tmp/clients.csv",
		"timed, check: haproxy", `timed, check: {type: http, address: "10.1.9.1:9000", interval: 500ms, fall: 1, rise: 1}`)
	for node, address := range nodeAddresses {
		n.WaitFor("the large client file on "+node, waitLimit, func() bool {
			for i := range 20 {
				if n.lookup(monitor, address, "name999", nthNetwork("20.0.0.0", 2*i+1)) != shUnicom {
					return false
				}
			}
			return true
		})
	}
	var times []time.Duration
	for range runs {
		n.waitAnswers("normal answers", expected{"name999": nearest})
		backend.setFailing(true)
		changed := n.timeOfAnswer("name999", shTelecom)
		decided := backend.setFailing(false)
		if decided.IsZero() {
			t.Fatal("the answer changed before a check failed")
		}
		times = append(times, changed.Sub(decided).Round(time.Millisecond))
	}
	slices.Sort(times)
	t.Logf("deciding check to the new answer on every node: median %v of %v", times[runs/2], times)
	if times[runs/2] > goal {
		t.Errorf("the median exceeds the goal of %v", goal)
	}
}

func (n *network) writeLargeClientFile(path string) {
	var clients strings.Builder
	clients.WriteString(n.Node("bj1").Must("cat", "/etc/rhid/clients.csv"))
	for i := range 100_000 { // neighbours differ, so that none can be merged
		fmt.Fprintf(&clients, "%s/24,%s\n", nthNetwork("20.0.0.0", i), []string{"north,telecom", "south,unicom"}[i%2])
	}
	for node := range nodeAddresses {
		n.Node(node).WriteFile(path, clients.String())
	}
}

func thousandNames() string {
	var names strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&names, "        - {name: name%d, ttl: *ttl, services: [timed], answers: *answers}\n", i)
	}
	return names.String()
}

// timeOfAnswer polls every node, and returns when the last one gave northTelecom the address.
func (n *network) timeOfAnswer(name, want string) time.Time {
	var pollers sync.WaitGroup
	deadline := time.Now().Add(waitLimit)
	for node, address := range nodeAddresses {
		conn := n.dialDNS(monitor, address)
		pollers.Go(func() {
			defer conn.Close()
			for time.Now().Before(deadline) {
				if got, err := n.query(conn, name, northTelecom.address); err == nil && got == want {
					return
				}
				<-time.After(2 * time.Millisecond)
			}
			n.t.Errorf("%s never answered %s", node, want)
		})
	}
	pollers.Wait()
	return time.Now()
}

// healthBackend fails the checks of Beijing's nodes on demand. The deciding check is the last node's first failure.
type healthBackend struct {
	mu      sync.Mutex
	failing bool
	failed  map[netip.Addr]bool
	decided time.Time
}

func (n *network) serveHealth() *healthBackend {
	listener, err := n.Node("srv-bj").Listen("10.1.9.1:9000")
	if err != nil {
		n.t.Fatal(err)
	}
	backend := new(healthBackend)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: backend, ReadHeaderTimeout: waitLimit}}
	server.Start()
	n.t.Cleanup(server.Close)
	return backend
}

func (b *healthBackend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	node := netip.MustParseAddrPort(r.RemoteAddr).Addr()
	if !b.failing || !netip.MustParsePrefix("10.1.0.0/16").Contains(node) {
		return
	}
	if !b.failed[node] {
		b.failed[node] = true
		b.decided = time.Now()
	}
	w.WriteHeader(http.StatusServiceUnavailable)
}

// setFailing returns the time of the deciding check since the previous call.
func (b *healthBackend) setFailing(failing bool) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	decided := b.decided
	b.failing = failing
	b.failed = map[netip.Addr]bool{}
	b.decided = time.Time{}
	return decided
}
