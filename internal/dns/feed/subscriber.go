package feed

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"

	"rhid/internal/dns/latency"
	"rhid/internal/sys/async"
)

// Subscriber is the DNS process's end of the feed. Its methods are called from one goroutine.
type Subscriber interface {
	// Apply starts to use a snapshot, or keeps the previous one and returns an error.
	Apply(Snapshot) error
	// Confirm is called at least every second while the snapshot in use is the daemon's latest.
	Confirm()
	// Report returns the current state, apart from the generation and latency.
	Report() Report
	// ApplyLatency replaces the plan for the names that prefer latency.
	ApplyLatency(*latency.Plan)
	// LatencyReport returns nil unless it measures latency.
	LatencyReport() *latency.Report
}

// Subscribe passes the daemon's snapshots to s until ctx ends, reconnecting as needed.
func Subscribe(ctx context.Context, path string, s Subscriber, log *slog.Logger) {
	var lastError string
	for {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", path)
		if err == nil {
			log.Info("connected to the daemon", "socket", path)
			err = receive(ctx, conn, s, log)
		}
		if ctx.Err() == nil && err.Error() != lastError {
			lastError = err.Error()
			log.Warn("no connection to the daemon, retrying; it must be running, with a dns section", "error", err)
		}
		if !async.Sleep(ctx, retryInterval) {
			return
		}
	}
}

// receive returns the error that ended the connection.
func receive(ctx context.Context, conn net.Conn, s Subscriber, log *slog.Logger) error {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	var (
		lines    = bufio.NewReaderSize(conn, 64<<10)
		previous Snapshot
		applied  uint64
		rejected error
	)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return fmt.Errorf("reading an update: %w", err)
		}
		var u update
		if err := json.Unmarshal(line, &u); err != nil {
			return fmt.Errorf("decoding an update: %w", err)
		}
		if u.Snapshot != nil {
			if u.SameClients {
				u.Snapshot.Clients = previous.Clients
			}
			if u.SameAnswers {
				restoreAnswers(u.Snapshot.Table.Zones, previous.Table.Zones)
			}
			previous = *u.Snapshot
			rejected = s.Apply(*u.Snapshot)
			if rejected == nil {
				applied = u.Generation
			} else {
				log.Error("answer table rejected, keeping the previous one", "error", rejected)
			}
		}
		if applied != 0 && applied == u.Generation {
			s.Confirm()
		}
		if u.Latency != nil {
			s.ApplyLatency(u.Latency)
		}
		report := s.Report()
		if u.WantLatency {
			report.Latency = s.LatencyReport()
		}
		report.Generation = applied
		if rejected != nil {
			report.Error = "answer table rejected: " + rejected.Error()
		}
		if err := json.NewEncoder(conn).Encode(report); err != nil {
			return fmt.Errorf("sending a report: %w", err)
		}
	}
}
