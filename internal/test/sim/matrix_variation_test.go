package sim

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"rhid/internal/sys/prose"
)

// variation is what a case of singles, durations or hidden faults varies besides its setup.
type variation struct {
	reloads     bool          // all nodes reload an unchanged configuration several times
	firstClient time.Duration // if set, no new connection is opened until that long after the last fault has begun
}

// logUniform returns a time in a range, in which each order of magnitude is as likely as the next.
func logUniform(r *rand.Rand, shortest, longest time.Duration) time.Duration {
	return time.Duration(float64(shortest) * math.Pow(float64(longest)/float64(shortest), r.Float64()))
}

// vary draws the reloads, the pace of new connections and the timers. It has its own generator, so it changes no other draw.
// The terminals are drawn too, unless the case's name says what its clients are.
func (c *matrixCase) vary(traffic string) *matrixCase {
	r := randomFor("variation", c.id(false).String())
	c.reloads = r.IntN(2) == 0
	if r.IntN(3) == 0 {
		c.varyTimers(r)
	}
	if r.IntN(2) == 0 {
		return c
	}
	if traffic == "" {
		terminals := oneOf(r, Busy, Quiet, Absent)
		c.setup.Traffic = Traffic{{Terminals: terminals}, {Terminals: terminals}}
	}
	c.varyPace(r)
	if traffic == "terminals" {
		c.setup.Traffic = trafficNames()["quiet"]
	}
	if r.IntN(4) == 0 || traffic == "terminals" {
		c.delayFirstClient(45*time.Second + time.Duration(r.IntN(100))*sampleInterval)
	}
	return c
}

func (c *matrixCase) varyPace(r *rand.Rand) {
	c.setup.ConnectionInterval = logUniform(r, busyInterval, time.Minute).Round(sampleInterval)
}

func (c *matrixCase) delayFirstClient(d time.Duration) {
	c.firstClient = d
	// The oracle takes a busy client to wait throughout an outage, even before its first attempt.
	c.setup.ConnectionInterval = max(c.setup.ConnectionInterval, busyInterval+sampleInterval)
}

func (c *matrixCase) varyTimers(r *rand.Rand) {
	s := &c.setup
	s.Timers = timers{
		LossTime:    oneOf(r, 0, time.Second, 3*time.Second, 5*time.Second),
		BFDInterval: oneOf(r, 0, 100*time.Millisecond, 900*time.Millisecond),
		Hold:        oneOf(r, 0, 3*time.Second, 30*time.Second),
	}
	if !strings.Contains(s.Service, "failback:") {
		s.Service = prose.Join(", ", s.Service, "failback: {delay: "+oneOf(r, "15s", "30s", "75s")+"}")
	}
}

// reloader returns a function that has all nodes reload once within a range of seconds from now, if the case has reloads.
func (c *matrixCase) reloader(w *World, act func(string)) func(from, to int) {
	r := randomFor("reloads", c.id(false).String())
	return func(from, to int) {
		if c.reloads {
			w.after(time.Duration(1000*from+r.IntN(1000*(to-from)))*time.Millisecond, func() { act("reload all") })
		}
	}
}

// watchLateClients goes on while a client that has begun to wait late could be served, until it is clear whether its outage lasts.
func (w *World) watchLateClients() {
	isUndecided := func(c *client) bool {
		isAvoidable := c.vip.avoidable.has(slices.Index(c.vip.clients, c))
		return isAvoidable && c.waits() && c.availability.avoidable <= lastingBound
	}
	for waited := time.Duration(0); waited <= lastingBound && slices.ContainsFunc(w.clients, isUndecided); waited += time.Second {
		w.Advance(time.Second)
	}
}

// freshCases returns a single fault, a fault with a duration and a hidden fault for a seed. The seed becomes
// part of the cluster's name, so that everything that depends on a case's name is drawn afresh.
func freshCases(seed uint64) []*matrixCase {
	r := rand.New(rand.NewPCG(seed, 6))
	anyOf := func(clusters []clusterKind) clusterKind {
		cluster := oneOf(r, clusters...)
		cluster.name += fmt.Sprint(",seed-", seed)
		return cluster
	}

	cluster := anyOf(clusterKinds())
	single := newCase(cluster, usualPolicy(r), "", oneOf(r, cluster.faults(pairHosts)...)).vary("")
	if r.IntN(8) == 0 {
		single = oneOf(r, slipCases(cluster)...)
	}
	single.family = "singles"

	cluster = anyOf(durationClusters())
	brief := durationCase(cluster, oneOf(r, cluster.faultsWithDuration()...), 0)
	brief.family = "durations"

	cluster = anyOf(advisedClusters())
	hidden := hiddenCase(cluster, oneOf(r, cluster.hiddenFaults()...), oneOf(r, cluster.laterEvents()...))
	hidden.family = "hidden"
	return []*matrixCase{single, brief, hidden}
}
