//go:build integration

package clients

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// This file counts the moves of the reference deployment's services, and the resets of terminals that reconnect.

const (
	terminalsPerService = 10
	terminalPause       = 200 * time.Millisecond
	samplePause         = 200 * time.Millisecond
)

// moveWatch has new connections and terminals of each service in Beijing's branch, and samples the status of every node.
type moveWatch struct {
	*bank

	connections map[string]*lab.Prober // by service
	resets      map[string][]int       // by service, for each terminal
	samples     []statusSample
	stop        func() // The resets and the samples may be read only after it.
}

// statusSample is the status of each node at about the same moment.
type statusSample struct {
	at       time.Time
	statuses map[string]control.Status
}

// watchMoves returns when every terminal is connected.
func (b *bank) watchMoves() *moveWatch {
	b.t.Helper()
	ctx, cancel := context.WithCancel(b.t.Context())
	var running sync.WaitGroup
	var connected atomic.Int64
	w := &moveWatch{bank: b, connections: map[string]*lab.Prober{}, resets: map[string][]int{}}
	w.stop = func() {
		cancel()
		running.Wait()
	}
	b.t.Cleanup(w.stop)
	addresses := map[string]string{"atm": bankATM, "pos": "10.255.0.20:8002", "counter": "10.255.0.30:8003", "esign": "10.255.0.40:8004"}
	for service, address := range addresses {
		w.connections[service] = b.client.Probe(address, 100*time.Millisecond)
		resets := make([]int, terminalsPerService)
		w.resets[service] = resets
		for i := range resets {
			countOnce := sync.OnceFunc(func() { connected.Add(1) })
			running.Go(func() { resets[i] = w.runTerminal(ctx, netip.MustParseAddrPort(address), countOnce) })
		}
	}
	b.WaitFor("the terminals to connect", patience, func() bool { return int(connected.Load()) == len(addresses)*terminalsPerService })
	running.Go(func() { w.sampleStatus(ctx) })
	time.Sleep(time.Second)
	return w
}

// runTerminal holds a connection, and opens another whenever it is lost. It returns how many connections it has lost.
func (w *moveWatch) runTerminal(ctx context.Context, address netip.AddrPort, onAnswer func()) (resets int) {
	for ; ctx.Err() == nil; time.Sleep(terminalPause) {
		if w.holdConnection(ctx, address, onAnswer) {
			resets++
		}
	}
	return resets
}

// holdConnection sends requests on one connection until ctx ends. It reports whether the connection was lost after the server's greeting.
// A connection that hangs counts as lost.
func (w *moveWatch) holdConnection(ctx context.Context, address netip.AddrPort, onAnswer func()) (isLost bool) {
	conn, err := w.client.Dial(address, time.Second)
	if err != nil {
		return false
	}
	defer conn.Close()
	answers := bufio.NewScanner(conn)
	for isGreeted := false; ctx.Err() == nil; isGreeted = true {
		if conn.SetDeadline(time.Now().Add(patience)) != nil || !answers.Scan() {
			return isGreeted
		}
		onAnswer()
		time.Sleep(terminalPause)
		fmt.Fprintln(conn, "echo") // A failure also ends the next Scan.
	}
	return false
}

func (w *moveWatch) sampleStatus(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(samplePause) {
		sample := statusSample{at: time.Now(), statuses: map[string]control.Status{}}
		for _, host := range w.Hosts {
			status, answered := labcluster.TryStatus(host)
			if !answered {
				w.t.Errorf("%s has not reported its status", host.Name)
			}
			sample.statuses[host.Name] = status
		}
		w.samples = append(w.samples, sample)
	}
}

// serviceStory is what the clients of one service have met.
type serviceStory struct {
	nodes      []string // that have answered new connections, in their order
	mostResets int      // of one terminal
}

// finish ends the watch, and logs the moves, the resets and the outage of each service.
func (w *moveWatch) finish() map[string]serviceStory {
	w.t.Helper()
	w.stop()
	for _, connections := range w.connections {
		connections.Stop()
	}
	stories := map[string]serviceStory{}
	for _, service := range slices.Sorted(maps.Keys(w.connections)) {
		var nodes []string
		var outage time.Duration
		periods := labcluster.Periods(w.connections[service].Attempts())
		for _, period := range periods {
			if period.IsOutage() {
				outage += period.Length()
			} else {
				nodes = append(nodes, period.Server)
			}
		}
		nodes = slices.Compact(nodes)
		w.t.Logf("%s: %d moves %v, resets of each terminal %v, outage %v",
			service, len(nodes)-1, nodes, w.resets[service], outage.Round(100*time.Millisecond))
		if periods[len(periods)-1].IsOutage() {
			w.t.Errorf("%s is not served at the end", service)
		}
		stories[service] = serviceStory{nodes: nodes, mostResets: slices.Max(w.resets[service])}
	}
	return stories
}

// wantNever reports each finding once, with the time of the first sample that has it.
func (w *moveWatch) wantNever(find func(control.Status) []string) {
	w.t.Helper()
	isReported := map[string]bool{}
	for _, sample := range w.samples {
		for node, status := range sample.statuses {
			for _, finding := range find(status) {
				if !isReported[node+finding] {
					w.t.Errorf("after %v, %s reports: %s", sample.at.Sub(w.samples[0].at).Round(samplePause), node, finding)
				}
				isReported[node+finding] = true
			}
		}
	}
}

func findCriticalAlarms(status control.Status) (findings []string) {
	for _, alarm := range status.Alarms {
		if alarm.Severity == control.Critical {
			findings = append(findings, fmt.Sprintf("the critical alarm %s for %s", alarm.Code, alarm.What))
		}
	}
	return findings
}

// restartProxiesInTurn restarts HAProxy on one node after the other. Each node is still held down when the next has its turn.
func (b *bank) restartProxiesInTurn(pause time.Duration) {
	b.t.Helper()
	for _, node := range banklab.Nodes() {
		b.network.RestartHAProxy(node)
		time.Sleep(pause)
	}
}

// leavesSite reports whether nodes of both sites have served.
func (s serviceStory) leavesSite() bool {
	isInBeijing := func(node string) bool { return strings.HasPrefix(node, "lb-bj-") }
	return slices.ContainsFunc(s.nodes, func(node string) bool { return isInBeijing(node) != isInBeijing(s.nodes[0]) })
}
