package daemon

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/audit/recording"
)

// eventsSize is how many events are kept for `rhid events`. A thousand services that fail at once produce several
// thousand events, which must not displace the cause.
const eventsSize = 10_000

// events keeps the latest events and wakes their followers. It also writes them to the log and the journal, except for
// check events, which the checks log themselves.
type events struct {
	log      *slog.Logger
	node     string
	kept     *journal.Journal // the audit journal; nil in simulations
	requests *recording.RequestRecorder
	// reword, if set, changes each event, or drops it by reporting false.
	reword func(control.Event) (control.Event, bool)

	mu      sync.Mutex
	seq     uint64
	events  []control.Event
	grown   chan struct{} // closed and replaced at every event, to wake the followers
	lines   []line        // waiting to be logged
	busy    bool          // the writer goroutine is running
	writing sync.WaitGroup
}

// line is an event waiting to be logged.
type line struct {
	level slog.Level
	control.Event
}

func newEvents(log *slog.Logger, node string, kept *journal.Journal) *events {
	j := &events{log: log, node: node, kept: kept, grown: make(chan struct{})}
	j.requests = recording.NewRequestRecorder(j.record)
	return j
}

func (j *events) add(e control.Event) { j.record(slog.LevelInfo, e) }

// record stores an event, journals it and queues it for the log. Logging is asynchronous, so that a blocked log
// cannot delay a decision.
func (j *events) record(level slog.Level, e control.Event) {
	if j.reword != nil {
		var keep bool
		e, keep = j.reword(e)
		if !keep {
			return
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.seq++
	e.Seq = j.seq
	if e.Time.IsZero() {
		e.Time = time.Now()
	}
	e.Node = cmp.Or(e.Node, j.node)
	// The events of a peer are left out, because the peer journals and replicates them itself.
	if j.kept != nil && e.Kind != "check" && e.Node == j.node {
		j.kept.Add(e)
	}
	evicted := max(0, len(j.events)+1-eventsSize)
	clear(j.events[:evicted]) // the backing array would keep their strings alive
	j.events = append(j.events[evicted:], e)
	close(j.grown)
	j.grown = make(chan struct{})
	if e.Kind == "check" || len(j.lines) >= eventsSize || !j.log.Enabled(context.Background(), level) {
		return
	}
	j.lines = append(j.lines, line{level, e})
	if !j.busy {
		j.busy = true
		j.writing.Go(j.write)
	}
}

func (j *events) write() {
	for {
		j.mu.Lock()
		lines := j.lines
		j.lines = nil
		j.busy = lines != nil
		j.mu.Unlock()
		if lines == nil {
			return
		}
		for _, e := range lines {
			r := slog.NewRecord(e.Time, e.level, "event", 0)
			r.Add("kind", e.Kind, "what", e.What, "subject", e.Subject, "code", e.Code, "detail", e.Detail)
			j.log.Handler().Handle(context.Background(), r) //nolint:errcheck,gosec // there is nowhere else to report it
		}
	}
}

// flush waits until all events are in the log, or ctx ends.
func (j *events) flush(ctx context.Context) error {
	j.requests.Flush()
	done := make(chan struct{})
	go func() { j.writing.Wait(); close(done) }()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// after returns the events numbered above since, or waits for one until ctx ends.
func (j *events) after(ctx context.Context, since uint64) []control.Event {
	for {
		j.mu.Lock()
		first := max(0, len(j.events)-int(j.seq-min(since, j.seq))) //nolint:gosec // no more than are kept
		evs := slices.Clone(j.events[first:])
		grown := j.grown
		j.mu.Unlock()
		if len(evs) > 0 {
			return evs
		}
		select {
		case <-ctx.Done():
			return nil
		case <-grown:
		}
	}
}
