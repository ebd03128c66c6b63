package web

import (
	"context"
	"time"

	"rhid/cluster"
	"rhid/internal/monitoring/report"
)

const (
	peerQueryInterval = 3 * time.Second        // minimum interval between queries to one peer, across all clients
	firstResponseWait = 300 * time.Millisecond // how long a page waits for a peer's first response
	reportLifetime    = 10 * time.Second       // A report is dropped if no client has caused a new query for this long.
)

// host is one node's local report.
type host struct {
	*report.Local
	Node    string
	Missing string        // why the report is unavailable
	behind  time.Duration // how far the node's clock lags the local one
}

// Clock converts a local time to the node's clock.
func (h host) Clock(now time.Time) time.Time { return now.Add(-h.behind) }

// peerQuery holds the state of the query to one peer.
type peerQuery struct {
	last        host
	awaitsFirst bool // no response yet
	at          time.Time
	answer      chan host // nil unless a query is in flight
}

// hosts returns own and each peer's latest report. Peers are queried only on demand, and all clients share the responses.
func (s *server) hosts(ctx context.Context, own host, nodes []column) []host {
	for _, n := range nodes {
		a := s.others[n.Name]
		if a == nil || time.Since(a.at) > reportLifetime {
			a = &peerQuery{last: host{Local: new(report.Local), Node: n.Name, Missing: "a query was sent recently"}, awaitsFirst: true}
			s.others[n.Name] = a
		}
		if n.Name != own.Node && !n.isGone() && a.answer == nil && time.Since(a.at) >= peerQueryInterval {
			a.at = time.Now()
			a.answer = make(chan host, 1)
			go s.ask(context.WithoutCancel(ctx), n.Name, a.answer)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, firstResponseWait)
	defer cancel()
	out := make([]host, len(nodes))
	for i, n := range nodes {
		switch query := s.others[n.Name]; {
		case n.Name == own.Node:
			out[i] = own
		case n.isGone(): // Its last report would show its sessions and health checks as they were before the fault.
			query.last = host{
				Local: &report.Local{Events: query.last.Events}, Node: n.Name, behind: query.last.behind,
				Missing: "the node is not running, or cannot be reached",
			}
			query.at = time.Now().Add(-peerQueryInterval) // It is asked as soon as it returns.
			out[i] = query.last
		default:
			out[i] = query.latest(ctx)
		}
	}
	return out
}

// isGone reports whether a node is dead or stopped.
func (c column) isGone() bool {
	return c.Liveness == string(cluster.Dead) || c.Liveness == string(cluster.Left)
}

func (s *server) ask(ctx context.Context, node string, answer chan<- host) {
	l, err := s.src.Local(ctx, node)
	if err != nil {
		answer <- host{Local: new(report.Local), Node: node, Missing: err.Error()}
		return
	}
	answer <- host{Local: l, Node: node, behind: time.Since(l.Now)}
}

// latest returns the newest report. It blocks only for the first response, until ctx ends.
func (a *peerQuery) latest(ctx context.Context) host {
	if a.awaitsFirst || len(a.answer) > 0 {
		select {
		case h := <-a.answer:
			if h.Missing != "" { // keep the events that led up to the failure
				h.Events = a.last.Events
				h.behind = a.last.behind
			}
			a.last = h
			a.answer = nil
			a.awaitsFirst = false
		case <-ctx.Done():
		}
	}
	return a.last
}
