package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	streamEvery = 10 * time.Millisecond // between two lines of a stream
	streamLimit = 30 * time.Second      // a stream without an answer for this long is broken
	streamOpen  = 10 * time.Second      // for a stream to be opened
)

// Break describes how a long stream failed.
type Break struct {
	At    time.Time
	Kind  ConnError
	Who   string        // the server at the other end
	After time.Duration // how long it had lasted
}

// Streams are long-lived TCP connections with continuous traffic.
type Streams struct {
	node    *Node
	running sync.WaitGroup

	mu     sync.Mutex
	files  []*os.File
	closed bool
	breaks []Break
	stall  time.Duration
}

// LongStreams opens count connections to an echo server (see Serve) and exchanges a line on each every 10 ms until
// Close. It returns when all are open, or fails the test.
func (n *Node) LongStreams(addr string, count int) *Streams {
	n.lab.tb.Helper()
	ap, err := netip.ParseAddrPort(addr)
	if err != nil {
		n.lab.tb.Fatalf("%s: streams to %q: %v", n.Name, addr, err)
	}
	s := &Streams{node: n}
	context.AfterFunc(n.lab.ctx, func() { s.Close() })
	for range count {
		f, err := n.connect(ap, time.Now().Add(streamOpen))
		if err != nil {
			n.lab.tb.Fatalf("opening a stream: %v", err)
		}
		r := bufio.NewReader(f)
		who, err := greeting(f, r, streamOpen)
		if err != nil {
			n.lab.tb.Fatalf("%s: opening a stream to %s: %v", n.Name, addr, err)
		}
		s.mu.Lock()
		s.files = append(s.files, f)
		s.mu.Unlock()
		s.running.Add(1)
		go s.run(f, r, who, time.Now())
	}
	return s
}

func greeting(f *os.File, r *bufio.Reader, timeout time.Duration) (string, error) {
	if err := f.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return "", err
	}
	line, err := r.ReadString('\n')
	if err != nil {
		return "", err
	}
	return line[:len(line)-1], nil
}

// run drives one stream, opened at began, until it breaks or is closed.
func (s *Streams) run(f *os.File, r *bufio.Reader, who string, began time.Time) {
	defer s.running.Done()
	tick := time.NewTicker(streamEvery)
	defer tick.Stop()
	for i := 0; ; i++ {
		sent := time.Now()
		err := exchange(f, r, fmt.Sprintf("%d\n", i), streamLimit)
		s.mu.Lock()
		s.stall = max(s.stall, time.Since(sent))
		if err != nil {
			if !s.closed {
				s.breaks = append(s.breaks, Break{At: time.Now(), Kind: connError(err), Who: who, After: time.Since(began)})
			}
			s.mu.Unlock()
			return
		}
		s.mu.Unlock()
		<-tick.C
	}
}

// exchange sends a line and expects it back.
func exchange(f *os.File, r *bufio.Reader, line string, timeout time.Duration) error {
	if err := f.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if _, err := io.WriteString(f, line); err != nil {
		return err
	}
	got, err := r.ReadString('\n')
	if err == nil && got != line {
		err = fmt.Errorf("sent %q, got back %q", line, got)
	}
	return err
}

// Breaks returns the streams that broke, in the order they did.
func (s *Streams) Breaks() []Break {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.breaks)
}

// LongestStall returns the longest round-trip time of a line.
func (s *Streams) LongestStall() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stall
}

// Close ends the streams and returns those that had broken before.
func (s *Streams) Close() []Break {
	s.node.lab.tb.Helper()
	s.mu.Lock()
	s.closed = true
	files := s.files
	s.files = nil
	s.mu.Unlock()
	for _, f := range files {
		if err := f.Close(); err != nil && !errors.Is(err, os.ErrClosed) {
			s.node.lab.tb.Errorf("closing a stream: %v", err)
		}
	}
	s.running.Wait()
	return s.Breaks()
}
