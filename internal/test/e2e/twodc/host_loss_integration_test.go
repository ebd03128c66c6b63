//go:build integration

package twodc

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/test/lab"
)

const (
	deathProbe = 4 * time.Millisecond
	// A slower connection lost a packet: a SYN is retransmitted only after a second.
	deathSlow = 150 * time.Millisecond
)

// death is one kind of failure of the active node.
type death struct {
	name      string
	set       settings
	witness   bool   // the cores advertise VIPs back to the hosts
	before    string // positions in the order that announce before the failure, such as "1+2"
	after     string
	power     bool          // the host and its links fail too, not only the daemon
	goal      time.Duration // limit on the median client outage at the FRR core
	ownGoal   time.Duration // the same, excluding the router's own time
	gossipMin time.Duration // lower bound for detection by gossip alone
}

func deaths() []death {
	quick := "failback: {mode: auto, delay: 500ms}"
	drain := "500ms"
	return []death{
		{name: "gossip only", set: settings{drain: drain, failback: quick}, before: "1", after: "2", goal: time.Second},
		{
			name: "witness", set: settings{drain: drain, failback: quick, detection: "detection: lan"}, witness: true, before: "1", after: "2",
			goal: 300 * time.Millisecond, ownGoal: 300 * time.Millisecond, gossipMin: 1200 * time.Millisecond,
		},
		{name: "warm standby", set: settings{drain: drain, failback: quick, announcers: "announcers: 2"}, witness: true,
			before: "1+2", after: "2+3", goal: 100 * time.Millisecond, ownGoal: 100 * time.Millisecond},
		{name: "warm standby, power off", set: settings{drain: drain, failback: quick, announcers: "announcers: 2"},
			witness: true, before: "1+2", after: "2+3", power: true, ownGoal: 100 * time.Millisecond},
	}
}

// victim is a host whose failure is measured by a nearby client.
type victim struct {
	service service
	core    string
	client  string
}

func victims() []victim {
	return []victim{{serviceOf("atm"), "core-a", "client-a"}, {serviceOf("counter"), "core-b", "client-b"}}
}

// places converts positions in the order, such as "1+2", to node names.
func (s service) places(text string) string {
	var out []string
	for p := range strings.SplitSeq(text, "+") {
		out = append(out, s.order[p[0]-'1'])
	}
	return join(out)
}

// testDeath runs once the failure that only the routers detect in time.
func testDeath(d *dc) {
	d.die(1, deaths()[1])
	d.sendBack(true)
}

// die measures the client outage when the active node fails, alternating between an FRR and a BIRD core.
func (d *dc) die(times int, kinds ...death) {
	d.t.Helper()
	for _, k := range kinds {
		d.sendBack(k.witness)
		d.up(k.set)
		got := map[string]*deathFigures{"core-a": {}, "core-b": {}}
		for i := range times {
			for j, v := range victims() {
				// Every second run suffices where only the routers' own time is measured.
				if i%2 == 0 || (j == 0 && !k.power) || times > 10 {
					d.dies(k, v, got[v.core])
				}
			}
		}
		for _, v := range victims() {
			d.judge(k, v, got[v.core])
		}
		d.clear()
	}
}

// deathFigures are the measurements of one kind of failure at one core.
type deathFigures struct {
	outage   spread // at the client
	detected spread // from the failure until the core stopped routing to the host
	taken    spread // from then until it routed to the standby
	failed   int    // connections
}

// dies fails a service's active node once, measures the failover, and restores the node.
func (d *dc) dies(k death, v victim, f *deathFigures) {
	d.t.Helper()
	s := v.service
	first, second := s.order[0], s.order[1]
	for _, each := range dcServices() {
		d.waitWire(each.name, each.places(k.before))
		d.waitRouted(each.name, each.order[0])
	}
	d.calm(300 * time.Millisecond)
	d.forget()
	clients := d.loadOf(s.name, d.Node(v.client).Probe(s.addr(), deathProbe))
	at := time.Now()
	if k.power {
		d.Cut(first + ":eth1")
		d.Cut(first + ":eth2")
	}
	d.kill(first)
	d.waitRouted(s.name, second)
	d.waitWire(s.name, s.places(k.after))
	d.waitServed(clients.probes[0], second)
	clients.probes[0].Stop()

	outage, failed := outageOf(clients.attempts())
	f.outage = append(f.outage, outage)
	f.failed += failed
	all := d.fib[s.name].moments()
	if got := strings.ReplaceAll(sequence(all), " - ", " "); k.before == "1" && got != first+" "+second {
		d.t.Errorf("%s of %s: the routers led to %s, want %s and then %s", k.name, first, sequence(all), first, second)
	}
	gone := slices.IndexFunc(all, func(m moment) bool { return !strings.Contains(m.holders, first) })
	next := slices.IndexFunc(all, func(m moment) bool { return strings.Contains(m.holders, second) })
	f.detected = append(f.detected, all[gone].at.Sub(at))
	f.taken = append(f.taken, all[next].at.Sub(all[gone].at))
	if k.power {
		d.powerOn(first)
	}
	d.start(first)
}

// powerOn simulates a boot: it restores the host's links, and the static routes that were lost with them.
func (d *dc) powerOn(host string) {
	d.t.Helper()
	d.Heal(host + ":eth1")
	d.Heal(host + ":eth2")
	n := d.Node(host)
	for _, line := range d.Topology.Topology.Nodes[host].Exec {
		if strings.HasPrefix(line, "ip route add") {
			n.Must(strings.Fields(strings.Replace(line, " add ", " replace ", 1))...)
		}
	}
}

func bad(a lab.Attempt) bool { return a.Error != "" || a.Took > deathSlow }

// outageOf returns the longest outage: from the start of the first slow or failed connection to the start of the
// next good one. It also counts the failed connections.
func outageOf(attempts []lab.Attempt) (longest time.Duration, failed int) {
	var down time.Time // start of the current outage
	for _, a := range attempts {
		if a.Error != "" {
			failed++
		}
		switch {
		case bad(a) && down.IsZero():
			down = a.Start
		case !bad(a) && !down.IsZero():
			longest = max(longest, a.Start.Sub(down))
			down = time.Time{}
		}
	}
	return longest, failed
}

// judge prints the measurements of one kind of failure and compares them with the goals. Those apply only to FRR,
// because BIRD keeps up to 5 s between two LSAs of one prefix.
func (d *dc) judge(k death, v victim, f *deathFigures) {
	d.t.Helper()
	d.t.Logf("%s, %s: client's outage %v, %d connections failed; router noticed after %v, led to the next %v later",
		k.name, v.core, f.outage, f.failed, f.detected, f.taken)
	for _, miss := range k.misses(v, f) {
		d.t.Errorf("%s, %s: %s", k.name, v.core, miss)
	}
}

// misses returns the goals that the measurements miss.
func (k death) misses(v victim, f *deathFigures) (all []string) {
	if k.gossipMin > 0 && f.taken.median() >= k.gossipMin {
		all = append(all, fmt.Sprintf("taken over only %s after the router noticed: that was gossip and no witness", ms(f.taken.median())))
	}
	if k.ownGoal > 0 && f.taken.median() > k.ownGoal {
		all = append(all, fmt.Sprintf("the next was led to %s after the router noticed, the goal is %s", ms(f.taken.median()), k.ownGoal))
	}
	if k.goal > 0 && v.core == "core-a" && f.outage.median() > k.goal {
		all = append(all, fmt.Sprintf("the client's outage is %s, the goal is %s", ms(f.outage.median()), k.goal))
	}
	return all
}

// sendBack sets whether the cores advertise the hosts' VIPs back to them. No daemon may be running.
func (d *dc) sendBack(on bool) {
	d.t.Helper()
	name := "VIPS"
	if !on {
		name = "NOTHING"
	}
	a := d.Node("core-a")
	a.Must("vtysh", "-c", "configure terminal", "-c", "route-map NOTHING deny 10", "-c", "router bgp 65001",
		"-c", "address-family ipv4 unicast", "-c", "neighbor RHID route-map "+name+" out")
	b := d.Node("core-b")
	conf := "/etc/bird/bird.conf"
	if !on {
		text, err := b.ReadFile(conf)
		const filter = "filter to_host { if source = RTS_BGP then accept; reject; }"
		if err != nil || !strings.Contains(text, filter) {
			d.t.Fatalf("%s of core-b (%v) has no %q", conf, err, filter)
		}
		conf = "/tmp/quiet.conf"
		b.WriteFile(conf, strings.Replace(text, filter, "filter to_host { reject; }", 1))
	}
	if out := b.Must("birdc", fmt.Sprintf("configure %q", conf)); !strings.Contains(out, "Reconfigur") {
		d.t.Fatalf("core-b: %s", out)
	}
}
