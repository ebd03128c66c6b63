// Package logbuffer keeps a blocked log destination from blocking its callers.
// Lines wait in a bounded buffer; those that do not fit are dropped and counted.
package logbuffer

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
	"time"
)

// Buffer is an io.Writer that never blocks. Each Write is one log line, which is
// passed on whole and in order, or dropped.
type Buffer struct {
	out       io.Writer
	limit     int
	newFormat func(io.Writer) slog.Handler

	mu       sync.Mutex
	lines    [][]byte
	size     int // bytes queued or being written
	dropped  uint64
	reported uint64        // drops that have been reported in the log
	drained  chan struct{} // closed when the writing goroutine ends; nil while there is none
}

// New returns a buffer of limit bytes in front of out. newFormat makes the handler
// that formats records.
func New(out io.Writer, limit int, newFormat func(io.Writer) slog.Handler) *Buffer {
	return &Buffer{out: out, limit: limit, newFormat: newFormat}
}

// Logger returns a logger that writes to the buffer.
func (b *Buffer) Logger() *slog.Logger { return slog.New(handler{b.newFormat(b), b}) }

// Write queues or drops a line. It never fails.
func (b *Buffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.size+len(line) > b.limit {
		b.dropped++
		return len(line), nil
	}
	b.lines = append(b.lines, bytes.Clone(line))
	b.size += len(line)
	if b.drained == nil {
		b.drained = make(chan struct{})
		go b.drain()
	}
	return len(line), nil
}

// Flush waits until the buffer is empty, and reports whether that was within timeout.
func (b *Buffer) Flush(timeout time.Duration) bool {
	b.mu.Lock()
	drained := b.drained
	b.mu.Unlock()
	if drained == nil {
		return true
	}
	select {
	case <-drained:
		return true
	case <-time.After(timeout):
		return false
	}
}

func (b *Buffer) drain() {
	for lines := b.takeLines(); lines != nil; lines = b.takeLines() {
		for i, line := range lines {
			_, err := b.out.Write(line)
			lines[i] = nil
			b.mu.Lock()
			b.size -= len(line)
			if err != nil {
				b.dropped++
			}
			b.mu.Unlock()
		}
		b.reportDrops()
	}
}

// takeLines empties the queue and returns its lines. If it returns nil, the writing goroutine must end.
func (b *Buffer) takeLines() [][]byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	lines := b.lines
	b.lines = nil
	if lines == nil {
		close(b.drained)
		b.drained = nil
	}
	return lines
}

// reportDrops logs how many lines were dropped since the last report. It bypasses the queue, which may still be full.
func (b *Buffer) reportDrops() {
	dropped := b.droppedLines()
	if dropped == b.reported {
		return
	}
	record := slog.NewRecord(time.Now(), slog.LevelError, "log lines were dropped: the log destination did not accept them", 0)
	record.Add("lines", dropped-b.reported)
	if b.newFormat(b.out).Handle(context.Background(), record) == nil {
		b.reported = dropped
	}
}

func (b *Buffer) droppedLines() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.dropped
}

// Dropped returns how many lines the buffer behind log has lost; 0 if it has none.
func Dropped(log *slog.Logger) uint64 {
	if h, ok := log.Handler().(handler); ok {
		return h.buffer.droppedLines()
	}
	return 0
}

// handler lets Dropped find the buffer from any derived logger.
type handler struct {
	slog.Handler
	buffer *Buffer
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs), h.buffer}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.buffer}
}
