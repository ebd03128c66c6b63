//go:build bench

package peers

import (
	"math"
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
	// failoverLimit outlasts the BGP hold time.
	failoverLimit = 11 * time.Second
	blip, pause   = 1500 * time.Millisecond, 5 * time.Second
)

type failoverResult struct {
	settings

	removal, outage                samples // seconds
	serviceOutage, blackHoleOutage samples // seconds; infinite without a failover

	lostConnections, lostInBlip, lostInPause int
}

// failoverBench injects faults into a deployment.
type failoverBench struct {
	*deployment

	t               *testing.T
	health, service *lab.Server // on the primary
	random          *rand.Rand
	connectEvery    time.Duration // in measureOutage
	addressChanges  int           // of the client
}

// measureFailovers runs one fault at a time. Each deployment recovers during the turns of the others.
func measureFailovers(t *testing.T, contenders []settings, runs int) []failoverResult {
	t.Helper()
	var benches []*failoverBench
	var results []failoverResult
	for _, s := range contenders {
		benches = append(benches, startFailoverBench(t, s))
		results = append(results, failoverResult{settings: s})
	}
	eachPair := func(measure func(*failoverBench, *failoverResult)) {
		for i, b := range benches {
			if b.Pair {
				measure(b, &results[i])
			}
		}
	}
	for range runs {
		for i, b := range benches {
			results[i].removal = append(results[i].removal, b.failService(t).Seconds())
			t.Logf("%s: route removal: %.3f s", b.Name, results[i].removal)
		}
		eachPair(func(b *failoverBench, r *failoverResult) {
			r.outage = append(r.outage, b.measureOutage(t, b.silenceHost))
		})
		eachPair(func(b *failoverBench, r *failoverResult) {
			r.serviceOutage = append(r.serviceOutage, b.measureOutage(t, b.stopService))
		})
		eachPair(func(b *failoverBench, r *failoverResult) {
			if !slices.Contains(r.blackHoleOutage, math.Inf(1)) {
				r.blackHoleOutage = append(r.blackHoleOutage, b.measureOutage(t, b.dropVIP))
			}
		})
	}
	eachPair(func(b *failoverBench, r *failoverResult) { r.lostInBlip = b.holdThroughSilence(t, blip) })
	eachPair(func(b *failoverBench, r *failoverResult) { r.lostInPause = b.holdThroughSilence(t, pause) })
	eachPair(func(b *failoverBench, r *failoverResult) { r.lostConnections = b.moveConnections(t) })
	return results
}

type firewallResult struct {
	settings

	outage samples // seconds; infinite without a failover
}

// measureFirewallReloads measures the outage when the primary's firewall loses the rule for the service's port,
// while established connections go on working.
func measureFirewallReloads(t *testing.T, contenders []settings, runs int) (results []firewallResult) {
	t.Helper()
	for _, s := range contenders {
		b := startFailoverBench(t, s)
		r := firewallResult{settings: s}
		b.loadFirewall("accept")
		for len(r.outage) < runs && !slices.Contains(r.outage, math.Inf(1)) {
			b.awaitPrimary()
			terminals := b.Node("client").StartTerminals(serviceAddress, lab.TerminalOptions{Held: 6, RequestEvery: 200 * time.Millisecond})
			r.outage = append(r.outage, b.measureOutage(t, b.loseFirewallRule))
			terminals.Stop()
		}
		t.Logf("%s: firewall reload: %s", s.Name, r.outage.summary())
		results = append(results, r)
	}
	return results
}

func startFailoverBench(t *testing.T, s settings) *failoverBench {
	t.Helper()
	s.Checks = 1
	b := &failoverBench{deployment: newDeployment(t, s), t: t, connectEvery: probeInterval, random: rand.New(rand.NewPCG(1, 2))}
	if s.HAProxy {
		for _, node := range []*lab.Node{b.primary, b.Node("standby")} {
			node.Serve(serverAddress)
			startProxy(t, node, serverAddress)
		}
	} else {
		b.health = b.primary.Serve(healthAddress)
		b.service = b.primary.Serve(":9100")
		b.Node("standby").Serve(":9100")
		b.Node("standby").Serve(healthAddress)
	}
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

func (b *failoverBench) silenceHost() (repair func()) {
	b.Blackhole("router:eth1")
	return func() { b.Unblackhole("router:eth1") }
}

func (b *failoverBench) stopService() (repair func()) {
	b.service.Stop()
	b.health.Stop()
	return func() { b.service.Resume(); b.health.Resume() }
}

func (b *failoverBench) dropVIP() (repair func()) {
	b.primary.Must("nft", "table ip fault { chain drops { type filter hook input priority 0; ip daddr "+vipPrefix+" drop; }; }")
	return func() { b.primary.Must("nft", "delete table ip fault"); b.failBack() }
}

func (b *failoverBench) loseFirewallRule() (repair func()) {
	b.loadFirewall("drop")
	return func() { b.loadFirewall("accept"); b.failBack() }
}

// loadFirewall replaces the primary's stateful firewall. The verdict is for new connections to the service's port.
func (b *failoverBench) loadFirewall(verdict string) {
	b.primary.Must("nft", `table ip firewall; delete table ip firewall; table ip firewall { chain input {
		type filter hook input priority 0; iif lo accept; ct state established accept; tcp dport 9100 `+verdict+`; }; }`)
}

// failBack lets a primary that has stepped down serve again.
func (b *failoverBench) failBack() {
	if b.Program == rhid {
		b.primary.Rhid("failback")
	}
}

// holdThroughSilence returns how many connections are lost when the primary is silent for a while.
func (b *failoverBench) holdThroughSilence(t *testing.T, length time.Duration) int {
	t.Helper()
	b.awaitPrimary()
	options := lab.TerminalOptions{Held: heldConnections, RequestEvery: 200 * time.Millisecond}
	terminals := b.Node("client").StartTerminals(serviceAddress, options)
	repair := b.silenceHost()
	time.Sleep(length)
	repair()
	result := terminals.Stop()
	t.Logf("%s: silent for %v: %v", b.Name, length, result)
	return result.Losses()
}

// measureOutage returns the seconds from the primary's last answer before a fault to the standby's first.
func (b *failoverBench) measureOutage(t *testing.T, fault func() (repair func())) float64 {
	t.Helper()
	b.awaitPrimary()
	time.Sleep(time.Duration(b.random.Int64N(int64(checkInterval)))) // out of step with the programs' timers
	client := b.Node("client").Probe(serviceAddress, b.connectEvery)
	defer func() { go client.Stop() }() // Stop waits for the unanswered connections
	b.awaitAnswer(client, "primary")
	b.requirePrimary(t)
	defer fault()()
	if _, moved := lab.Poll(failoverLimit, func() bool { return len(answerTimes(client, "standby")) > 0 }); !moved {
		return math.Inf(1)
	}
	last := slices.MaxFunc(answerTimes(client, "primary"), time.Time.Compare)
	first := slices.MinFunc(answerTimes(client, "standby"), time.Time.Compare)
	if !first.After(last) {
		t.Fatalf("%s: the standby answered before the primary was lost", b.Name)
	}
	t.Logf("%s: client outage: %v", b.Name, first.Sub(last))
	return first.Sub(last).Seconds()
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
	b.drain(t)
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
