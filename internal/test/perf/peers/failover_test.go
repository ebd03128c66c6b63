//go:build bench

package peers

import (
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

const (
	serviceAddress  = "10.200.0.1:9100"
	heldConnections = 100
	probeInterval   = 5 * time.Millisecond
	// settleTime lets BFD and the standby return to their steady state after a fail-back.
	settleTime = 3 * time.Second
)

type failoverResult struct {
	settings

	removal, outage samples // seconds
	lostConnections int
}

// failoverBench injects faults into a deployment.
type failoverBench struct {
	*deployment

	health *lab.Server // the target of the primary's check
}

// measureFailovers runs one fault at a time. Each deployment recovers during the turns of the others.
func measureFailovers(t *testing.T, contenders []settings, runs int) []failoverResult {
	t.Helper()
	var benches []*failoverBench
	var results []failoverResult
	for _, s := range contenders {
		benches, results = append(benches, startFailoverBench(t, s)), append(results, failoverResult{settings: s})
	}
	for range runs {
		for i, b := range benches {
			results[i].removal = append(results[i].removal, b.failService(t).Seconds())
			t.Logf("%s: route removal: %.3f s", b.Name, results[i].removal)
		}
		for i, b := range benches {
			if b.Pair {
				results[i].outage = append(results[i].outage, b.loseHost(t).Seconds())
				t.Logf("%s: client outage: %.3f s", b.Name, results[i].outage)
			}
		}
	}
	for i, b := range benches {
		if b.Pair {
			results[i].lostConnections = b.moveConnections(t)
		}
	}
	return results
}

func startFailoverBench(t *testing.T, s settings) *failoverBench {
	t.Helper()
	s.Checks = 1
	b := &failoverBench{deployment: newDeployment(t, s)}
	b.health = b.primary.Serve(healthAddress)
	b.primary.Serve(":9100")
	b.Node("standby").Serve(":9100")
	b.Node("standby").Serve(healthAddress)
	b.start(t)
	return b
}

func (b *failoverBench) awaitPrimary() {
	if !b.primaryActive() {
		b.WaitFor(b.Name+": the primary to be active", deadline, b.primaryActive)
		time.Sleep(settleTime)
	}
}

// failService closes the health port midway between two checks, and returns the time until the route is removed.
// A random moment would hide the differences between the programs in a second of noise.
func (b *failoverBench) failService(t *testing.T) time.Duration {
	t.Helper()
	b.awaitPrimary()
	b.awaitCheck(t)
	time.Sleep(checkInterval / 2)
	b.requirePrimary(t)
	b.health.Stop()
	defer b.health.Resume()
	return b.WaitFor(b.Name+": route removal", deadline, func() bool { return !b.primaryActive() })
}

// awaitCheck returns at the primary's next health check. It watches for the SYN, because
// HAProxy resets the connection before a server can accept it.
func (b *failoverBench) awaitCheck(t *testing.T) {
	t.Helper()
	var conn net.PacketConn
	var err error
	b.primary.Go(func() { conn, err = net.ListenPacket("ip4:tcp", b.Targets()[0]) })
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(deadline)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := conn.ReadFrom(make([]byte, 128)); err != nil {
		t.Fatalf("%s: waiting for a health check: %v", b.Name, err)
	}
}

func (b *failoverBench) requirePrimary(t *testing.T) {
	t.Helper()
	if !b.primaryActive() {
		t.Fatalf("%s failed over before the fault; run the benchmark on a quiet machine", b.Name)
	}
}

// loseHost silently disconnects the primary, and returns the time from its last answer to the standby's first.
func (b *failoverBench) loseHost(t *testing.T) time.Duration {
	t.Helper()
	b.awaitPrimary()
	time.Sleep(rand.N(checkInterval)) // out of step with the programs' timers
	client := b.Node("client").Probe(serviceAddress, probeInterval)
	defer func() { go client.Stop() }() // Stop waits for the unanswered connections
	b.awaitAnswer(client, "primary")
	b.requirePrimary(t)
	b.Blackhole("router:eth1")
	defer b.Unblackhole("router:eth1")
	b.awaitAnswer(client, "standby")
	last := slices.MaxFunc(answerTimes(client, "primary"), time.Time.Compare)
	first := slices.MinFunc(answerTimes(client, "standby"), time.Time.Compare)
	if !first.After(last) {
		t.Fatalf("%s: the standby answered before the primary was lost", b.Name)
	}
	return first.Sub(last)
}

func (b *failoverBench) awaitAnswer(client *lab.Prober, node string) {
	b.WaitFor(b.Name+": an answer from the "+node, deadline, func() bool { return len(answerTimes(client, node)) > 0 })
}

func answerTimes(client *lab.Prober, node string) (times []time.Time) {
	for _, attempt := range client.Attempts() {
		if attempt.Who == node {
			times = append(times, attempt.Start.Add(attempt.Took))
		}
	}
	return times
}

// moveConnections drains the primary, and returns how many of its connections fail a request afterwards.
func (b *failoverBench) moveConnections(t *testing.T) int {
	t.Helper()
	b.awaitPrimary()
	terminals := b.Node("client").StartTerminals(serviceAddress, lab.TerminalOptions{Held: heldConnections, Timeout: 5 * time.Second})
	b.drain()
	client := b.Node("client").Probe(serviceAddress, probeInterval)
	defer client.Stop()
	b.awaitAnswer(client, "standby")
	result := terminals.Stop()
	if result.Held["primary"] != heldConnections {
		t.Fatalf("%s: connections before the move: %v, want all on the primary", b.Name, result.Held)
	}
	t.Logf("%s: connections lost: %d", b.Name, result.Losses())
	return result.Losses()
}
