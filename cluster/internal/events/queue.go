// Package events collects what the parts of a cluster member report: problems, log lines and changes.
package events

import (
	"log/slog"
	"time"

	"rhid/internal/sys/async"
)

const maxLogLines = 4096

// Queue never blocks, so that memberlist's callbacks may use it. The caller serialises access.
type Queue struct {
	Changed chan struct{} // the view may have changed
	Wake    chan struct{} // the loop has work
	Unsaved bool          // the stored state is out of date

	wall     func() time.Time
	problems []seenProblem
	logLines []LogLine
}

// LogLine is a log entry that waits for the loop.
type LogLine struct {
	Level slog.Level
	Text  string
	Args  []any
}

// NewQueue returns an empty queue. The clock wall supplies the start times of problems.
func NewQueue(wall func() time.Time) *Queue {
	return &Queue{Changed: make(chan struct{}, 1), Wake: make(chan struct{}, 1), wall: wall}
}

// NotifyChange signals Changed and Wake.
func (q *Queue) NotifyChange() {
	async.Signal(q.Changed)
	q.WakeLoop()
}

// WakeLoop signals Wake. It may be called without the caller's lock.
func (q *Queue) WakeLoop() { async.Signal(q.Wake) }

// Log queues a line, or drops it in a flood.
func (q *Queue) Log(level slog.Level, text string, args ...any) {
	if len(q.logLines) < maxLogLines {
		q.logLines = append(q.logLines, LogLine{level, text, args})
	}
}

// TakeLog empties the queue of log lines.
func (q *Queue) TakeLog() []LogLine {
	lines := q.logLines
	q.logLines = nil
	return lines
}
