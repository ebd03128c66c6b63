package lab

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// probeLimit bounds one attempt of a Prober. It exceeds TCP's first SYN retransmission, at 1 s.
const probeLimit = 1500 * time.Millisecond

// Attempt is one connection that a Prober tried.
type Attempt struct {
	Start  time.Time
	Took   time.Duration
	Local  netip.AddrPort // local address; zero if it never connected
	Resent int            // retransmissions, including of the SYN, if it connected
	Who    string         // the name that the server sent; "" on failure
	Error  ConnError      // "" on success
}

// Prober repeatedly opens new connections from a node.
type Prober struct {
	node        *Node
	addr        netip.AddrPort
	request     string
	maxInFlight int32        // limit on concurrent attempts; 0 is unlimited
	inFlight    atomic.Int32 // attempts in progress
	stop        chan struct{}
	running     sync.WaitGroup

	mu       sync.Mutex
	stopped  bool
	attempts []Attempt
}

// ProbeResult summarises a Prober's attempts.
type ProbeResult struct {
	OK, Failed int
	Who        map[string]int    // how often each server answered
	Errors     map[ConnError]int // how often each failure happened
	// LongestOutage is the longest time during which every attempt failed: from
	// the start of the first to the start of the next that succeeded (or the
	// end of the last). OutageFrom is when it began.
	LongestOutage time.Duration
	OutageFrom    time.Time
}

// Probe connects from the node to a TCP server at an interval, until Stop. An attempt succeeds if the server sends
// a line with its name (see Serve).
func (n *Node) Probe(addr string, every time.Duration) *Prober {
	n.lab.tb.Helper()
	return n.probe(addr, every, "", 0)
}

// ProbeAtMost is Probe with a limit on concurrent attempts, to avoid overloading a busy machine. Hanging attempts
// delay new ones, so use Probe to measure outages.
func (n *Node) ProbeAtMost(addr string, every time.Duration, maxInFlight int32) *Prober {
	n.lab.tb.Helper()
	return n.probe(addr, every, "", maxInFlight)
}

// ProbeHTTP is Probe for an HTTP server that responds with its name.
func (n *Node) ProbeHTTP(addr string, every time.Duration) *Prober {
	n.lab.tb.Helper()
	return n.probe(addr, every, "GET / HTTP/1.0\r\n\r\n", 0)
}

func (n *Node) probe(addr string, every time.Duration, request string, maxInFlight int32) *Prober {
	n.lab.tb.Helper()
	ap, err := netip.ParseAddrPort(addr)
	if err != nil {
		n.lab.tb.Fatalf("%s: probing %q: %v", n.Name, addr, err)
	}
	p := &Prober{node: n, addr: ap, request: request, maxInFlight: maxInFlight, stop: make(chan struct{})}
	p.running.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			if p.maxInFlight == 0 || p.inFlight.Load() < p.maxInFlight {
				p.running.Add(1)
				p.inFlight.Add(1)
				go p.attempt()
			}
			select {
			case <-tick.C:
			case <-p.stop:
				return
			case <-n.lab.ctx.Done():
				return
			}
		}
	})
	return p
}

// attempt makes one connection and records the result.
func (p *Prober) attempt() {
	defer p.running.Done()
	defer p.inFlight.Add(-1)
	a := Attempt{Start: time.Now()}
	who, err := p.ask(&a)
	a.Took = time.Since(a.Start)
	if errors.Is(err, errClosed) {
		return
	}
	if err != nil {
		a.Error = connError(err)
	} else {
		a.Who = who
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.attempts = append(p.attempts, a)
}

// ask connects, records the connection's details in a, and returns the server's name.
func (p *Prober) ask(a *Attempt) (who string, err error) {
	deadline := time.Now().Add(probeLimit)
	f, err := p.node.connect(p.addr, deadline)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if a.Local, err = localAddress(f); err != nil {
		return "", err
	}
	if err := f.SetDeadline(deadline); err != nil {
		return "", err
	}
	who, err = p.answer(f)
	resent, rerr := countRetransmissions(f)
	a.Resent = resent
	return who, errors.Join(err, rerr)
}

// answer sends the request if there is one, and returns the last line of the
// answer.
func (p *Prober) answer(f *os.File) (string, error) {
	if p.request == "" {
		return readName(f)
	}
	if _, err := io.WriteString(f, p.request); err != nil {
		return "", err
	}
	answer, err := io.ReadAll(io.LimitReader(f, 1<<16))
	if err != nil {
		return "", err
	}
	status, _, _ := strings.Cut(string(answer), "\n")
	if !strings.Contains(status, " 200 ") {
		return "", fmt.Errorf("answered %q: %w", status, io.EOF)
	}
	lines := strings.Split(strings.TrimSpace(string(answer)), "\n")
	return lines[len(lines)-1], nil
}

// readName reads the line with which a server greets.
func readName(f *os.File) (string, error) {
	line, err := bufio.NewReaderSize(f, 128).ReadString('\n')
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(line), nil
}

// Stop stops probing, waits for attempts in progress, and returns the result.
func (p *Prober) Stop() ProbeResult {
	p.mu.Lock()
	if !p.stopped {
		p.stopped = true
		close(p.stop)
	}
	p.mu.Unlock()
	p.running.Wait()
	return p.Result()
}

// Attempts returns the completed attempts, sorted by start time.
func (p *Prober) Attempts() []Attempt {
	p.mu.Lock()
	defer p.mu.Unlock()
	attempts := slices.Clone(p.attempts)
	slices.SortFunc(attempts, func(a, b Attempt) int { return a.Start.Compare(b.Start) })
	return attempts
}

// Result returns the result so far.
func (p *Prober) Result() ProbeResult { return summarise(p.Attempts()) }

// Reset discards the recorded attempts.
func (p *Prober) Reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.attempts = nil
}

// summarise counts attempts, which are sorted by start.
func summarise(attempts []Attempt) ProbeResult {
	r := ProbeResult{Who: map[string]int{}, Errors: map[ConnError]int{}}
	var down time.Time // start of the current outage
	outage := func(until time.Time) {
		if d := until.Sub(down); !down.IsZero() && d > r.LongestOutage {
			r.LongestOutage = d
			r.OutageFrom = down
		}
	}
	for _, a := range attempts {
		if a.Error == "" {
			r.OK++
			r.Who[a.Who]++
			outage(a.Start)
			down = time.Time{}
			continue
		}
		r.Failed++
		r.Errors[a.Error]++
		if down.IsZero() {
			down = a.Start
		}
	}
	if n := len(attempts); n > 0 {
		outage(attempts[n-1].Start.Add(attempts[n-1].Took))
	}
	return r
}
