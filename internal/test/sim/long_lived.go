package sim

import (
	"time"

	"rhid/internal/failover"
	"rhid/internal/failover/timing"
)

// terminalCensus counts each host's long-lived connections for its engine, as the daemon does from the kernel's sockets.
type terminalCensus struct {
	engines *engines
	seen    map[*client]sighting
}

// sighting is a terminal's current connection.
type sighting struct {
	host   *Host
	resets int // the terminal's resets so far, which tell one connection from the next
	since  time.Time
}

// countTerminals has the engines told about their long-lived connections once a second. Without it, no fail-back waits for a terminal.
func (e *engines) countTerminals() {
	census := &terminalCensus{engines: e, seen: map[*client]sighting{}}
	census.count()
}

func (t *terminalCensus) count() {
	w := t.engines.w
	w.after(time.Second, t.count)
	for _, c := range w.clients {
		if old := t.seen[c]; old.host != c.connection || old.resets != c.resets {
			t.seen[c] = sighting{host: c.connection, resets: c.resets, since: w.Now()}
		}
	}
	for _, h := range w.Hosts {
		counted := failover.ConnectionsCounted{}
		for c, seen := range t.seen {
			if c.terminal && seen.host == h && w.Now().Sub(seen.since) >= timing.LongLived {
				count := counted[c.vip.Service]
				count.LongLived++
				counted[c.vip.Service] = count
			}
		}
		if n := t.engines.nodes[h]; n.running() {
			n.deliver(counted)
		}
	}
}
