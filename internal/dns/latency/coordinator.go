package latency

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/sys/async"
)

// ExchangeInterval is how often Coordinator.Exchange is to be called.
const ExchangeInterval = 2 * time.Second

// maxChooserFailures is the number of failed requests in a row after which a live node is passed over as the chooser.
const maxChooserFailures = 3

// The requests between nodes. A node that does not take part answers each with null.
const (
	requestTable   = "table"
	requestReport  = "report"
	requestRefresh = "refresh" // the chooser has changed a choice or a target
)

// AskFunc sends a request to another node, and returns the result of its Coordinator.Answer.
type AskFunc func(ctx context.Context, node, request string) ([]byte, error)

// Status is a node's state. It must not be modified.
type Status struct {
	Table  *Table
	Report *Report // of its own DNS process
}

// peerReport lets the chooser notice that another node has a later table, as after a restart or a partition.
type peerReport struct {
	Report  Report `json:"report"`
	Version uint64 `json:"version"`
}

// Coordinator is the daemon's part of the latency measurement. Of the live nodes that take part, the first by name
// is the chooser: it computes the table, and the others adopt it.
type Coordinator struct {
	self     string
	ask      AskFunc
	status   atomic.Pointer[Status]
	wake     chan struct{}
	failures map[string]int // only Exchange uses it
}

// NewCoordinator returns a coordinator that takes part from its first exchange.
func NewCoordinator(self string, ask AskFunc) *Coordinator {
	return &Coordinator{self: self, ask: ask, wake: make(chan struct{}, 1), failures: map[string]int{}}
}

// Status returns nil before the first exchange, or if c is nil.
func (c *Coordinator) Status() *Status {
	if c == nil {
		return nil
	}
	return c.status.Load()
}

// Wake asks for an early exchange.
func (c *Coordinator) Wake() { async.Signal(c.wake) }

// Wait returns when the next exchange is due, and reports false if ctx ends first.
func (c *Coordinator) Wait(ctx context.Context) bool {
	select {
	case <-ctx.Done():
	case <-c.wake:
	case <-time.After(ExchangeInterval):
	}
	return ctx.Err() == nil
}

// Answer responds to another node. c may be nil.
func (c *Coordinator) Answer(request string) ([]byte, error) {
	switch status := c.Status(); {
	case status == nil: // this node does not take part
	case request == requestTable:
		return json.Marshal(status.Table)
	case request == requestReport:
		return json.Marshal(peerReport{Report: *status.Report, Version: status.Table.Version})
	case request == requestRefresh:
		c.Wake()
	default:
		return nil, fmt.Errorf("unknown latency request %q", request)
	}
	return []byte("null"), nil
}

// Exchange adopts the chooser's table, or computes the next one, and passes this node's plan to publish.
// peers are the other live nodes; own is the DNS process's report, or nil. Calls must not overlap.
func (c *Coordinator) Exchange(ctx context.Context, s *Settings, peers []string, own *Report, publish func(*Plan)) {
	previous := &Table{}
	if status := c.Status(); status != nil {
		previous = status.Table
	}
	own = own.sanitised(s, previous)
	table, following := c.follow(ctx, peers, previous)
	if following {
		table = table.conformed(s)
	} else {
		var reports []*Report
		table, reports = c.collect(ctx, peers, previous)
		table = Choose(table, append(reports, own), s)
		table.Chooser = c.self
	}
	if table.Version == 0 {
		return // the chooser has not answered yet, and the DNS process may have choices from before a restart
	}
	c.status.Store(&Status{Table: table, Report: own})
	targets := table.targets()
	plan := &Plan{Settings: *s, Targets: targets}
	plan.Settings.Challenges = true
	publish(plan)
	if !following && !sameTargets(targets, previous.targets()) {
		for _, peer := range peers { // in turn, because a node answers only a few requests at once
			_, _ = c.ask(ctx, peer, requestRefresh) // after an error, the peer still asks at its next exchange
		}
	}
}

// follow returns the table to use, or false if this node is the chooser.
func (c *Coordinator) follow(ctx context.Context, peers []string, previous *Table) (*Table, bool) {
	for _, peer := range slices.Sorted(slices.Values(peers)) {
		if peer > c.self {
			break
		}
		table, err := request[Table](ctx, c.ask, peer, requestTable)
		if err != nil {
			c.failures[peer]++
			if c.failures[peer] < maxChooserFailures {
				return previous, true
			}
			continue
		}
		delete(c.failures, peer)
		switch {
		case table == nil: // the peer does not take part
		case table.Version < previous.Version: // the chooser is behind, and will continue from this node's table
			return previous, true
		default:
			return table, true
		}
	}
	return nil, false
}

// collect returns the latest table in the cluster, and the reports of the peers that answer.
func (c *Coordinator) collect(ctx context.Context, peers []string, latest *Table) (*Table, []*Report) {
	answers := make([]*peerReport, len(peers))
	var asking sync.WaitGroup
	for i, peer := range peers {
		asking.Go(func() { answers[i], _ = request[peerReport](ctx, c.ask, peer, requestReport) }) // graceExchanges covers a failure
	}
	asking.Wait()
	var reports []*Report
	for i, answer := range answers {
		if answer == nil {
			continue
		}
		reports = append(reports, &answer.Report)
		if answer.Version > latest.Version {
			if table, _ := request[Table](ctx, c.ask, peers[i], requestTable); table != nil {
				latest = table
			}
		}
	}
	return latest, reports
}

func request[T any](ctx context.Context, ask AskFunc, node, what string) (*T, error) {
	text, err := ask(ctx, node, what)
	if err != nil {
		return nil, err
	}
	var answer *T
	if err := json.Unmarshal(text, &answer); err != nil {
		return nil, fmt.Errorf("reading the latency %s of %s: %w", what, node, err)
	}
	return answer, nil
}
