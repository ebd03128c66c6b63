package feed

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os/user"
	"sync"
	"time"

	"rhid/internal/dns/latency"
	"rhid/internal/sys/async"
	"rhid/internal/sys/unixsocket"
)

// maxReportSize limits a report, so that the DNS process, which faces the network, cannot exhaust the daemon's
// memory.
const maxReportSize = 4 << 20

// Status is the daemon's view of the DNS process. Its maps and slices are read-only.
type Status struct {
	Connected bool
	Since     time.Time // when Connected last changed, or the socket was opened
	Confirmed time.Time // when it last reported the latest generation, or the socket was opened
	Published uint64    // generation of the latest Publish
	Report              // the latest; while disconnected, only its counters remain
}

// Publisher is the daemon's end of the feed. It serves one DNS process at a time; others wait.
type Publisher struct {
	log     *slog.Logger
	pending chan struct{}
	changed chan struct{} // signals a change of Connected, Generation or Error
	cancel  context.CancelFunc
	done    <-chan struct{}
	running sync.WaitGroup

	mu       sync.Mutex // never held during I/O or encoding
	snapshot Snapshot
	plan     *latency.Plan
	status   Status
}

// Listen opens the socket and serves it until Close.
func Listen(path string, log *slog.Logger) (*Publisher, error) {
	group := Group
	if _, err := user.LookupGroup(group); err != nil {
		group = ""
	}
	listener, err := unixsocket.Listen("dns", path, group)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &Publisher{
		log: log, cancel: cancel, done: ctx.Done(), status: Status{Since: time.Now(), Confirmed: time.Now()},
		pending: make(chan struct{}, 1), changed: make(chan struct{}, 1),
	}
	p.running.Go(func() { p.accept(ctx, listener) })
	p.running.Go(func() {
		<-ctx.Done()
		listener.Close()
	})
	return p, nil
}

// Publish replaces the snapshot and never blocks: a slow DNS process skips to the latest.
// The caller must not modify the snapshot's maps and slices afterwards.
func (p *Publisher) Publish(s Snapshot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.snapshot = s
	p.status.Published++
	async.Signal(p.pending)
}

// PublishLatency replaces the latency plan and never blocks. nil only ends the exchange:
// the DNS process stops measuring when no name of its snapshot prefers latency.
func (p *Publisher) PublishLatency(plan *latency.Plan) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.plan = plan
	async.Signal(p.pending)
}

// Status returns the latest state, without waiting for the DNS process.
func (p *Publisher) Status() Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status
}

// Retire tells the DNS process to stop answering, and then removes the socket. It does not block. Close ends the
// wait for the DNS process early.
func (p *Publisher) Retire() {
	p.Publish(Snapshot{})
	p.running.Go(func() {
		defer p.cancel()
		timeout := time.After(retireTimeout)
		for status := p.Status(); status.Generation != status.Published; status = p.Status() {
			select {
			case <-p.changed:
			case <-timeout:
				return
			case <-p.done:
				return
			}
		}
	})
}

// Close removes the socket. The DNS process keeps its last snapshot.
func (p *Publisher) Close() {
	p.cancel()
	p.running.Wait()
}

func (p *Publisher) accept(ctx context.Context, listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err == nil {
			err = p.serve(ctx, conn)
		}
		if last := p.Status(); last.Connected && ctx.Err() == nil {
			p.log.Warn("DNS process disconnected", "error", err)
			p.setReport(false, Report{Counters: last.Counters})
		}
		if !async.Sleep(ctx, retryInterval) {
			return
		}
	}
}

// serve reads one report for each update, so the DNS process cannot flood the daemon.
func (p *Publisher) serve(ctx context.Context, conn net.Conn) error {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	reports := bufio.NewScanner(conn)
	reports.Buffer(nil, maxReportSize)
	var sent Snapshot
	var sentGeneration uint64
	var measuring latencyExchange
	for {
		p.mu.Lock()
		snapshot := p.snapshot
		plan := p.plan
		next := update{Generation: p.status.Published}
		p.mu.Unlock()
		measuring.prepare(&next, plan)
		if next.Generation != sentGeneration {
			next.Snapshot = &snapshot
			next.SameClients = snapshot.Clients == sent.Clients
			next.SameAnswers = sameAnswers(snapshot.Table.Zones, sent.Table.Zones)
			sent = snapshot
			sentGeneration = next.Generation
			if next.SameAnswers {
				snapshot.Table.Zones = withoutAnswers(snapshot.Table.Zones)
			}
			if next.SameClients {
				snapshot.Clients = nil
			}
		}
		report, err := exchange(conn, reports, next)
		if err != nil {
			return err
		}
		measuring.complete(&next, &report)
		p.setReport(true, report)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-p.pending:
		case <-time.After(heartbeatInterval):
		}
	}
}

func exchange(conn net.Conn, reports *bufio.Scanner, u update) (Report, error) {
	if err := conn.SetDeadline(time.Now().Add(reportTimeout)); err != nil {
		return Report{}, err
	}
	if err := json.NewEncoder(conn).Encode(u); err != nil {
		return Report{}, fmt.Errorf("sending an update: %w", err)
	}
	if !reports.Scan() {
		return Report{}, fmt.Errorf("reading a report: %w", cmp.Or(reports.Err(), io.EOF))
	}
	var report Report
	if err := json.Unmarshal(reports.Bytes(), &report); err != nil {
		return Report{}, fmt.Errorf("decoding a report: %w", err)
	}
	return report, nil
}

func (p *Publisher) setReport(connected bool, report Report) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.status
	p.status.Connected = connected
	p.status.Report = report
	if report.Generation != 0 && report.Generation == old.Published {
		p.status.Confirmed = time.Now()
	}
	if connected != old.Connected {
		p.status.Since = time.Now()
	}
	if connected != old.Connected || report.Generation != old.Generation || report.Error != old.Error {
		async.Signal(p.changed)
	}
}
