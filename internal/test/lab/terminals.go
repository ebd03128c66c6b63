package lab

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	terminalTimeout = 30 * time.Second
	parallelDials   = 16 // well below any listen backlog
)

// TerminalOptions describe the load of StartTerminals.
type TerminalOptions struct {
	Held             int           // connections held open
	Idle             int           // how many of them send nothing until Stop
	RequestEvery     time.Duration // between the requests on each connection that is not idle; default 1 s
	TransactionEvery time.Duration // between the starts of two transactions; 0 for none
	ThinkTime        time.Duration // between a transaction's two steps; default 200 ms
	Timeout          time.Duration // without an answer, a connection hangs (ConnTimeout); default 30 s
}

// TerminalResult is what the terminals experienced.
type TerminalResult struct {
	Held               map[string]int // held connections by the node that accepted them
	Lost               []Break        // of the sending connections
	LostIdle           []Break        // of the idle connections, found by Stop
	Requests           int            // answered on held connections
	Transactions       map[string]int // completed, by node
	FailedTransactions []Break        // Who is "" if the failure came before the greeting
	LongestStall       time.Duration  // of an answered request on a held connection
}

// Losses counts the lost connections and failed transactions.
func (r TerminalResult) Losses() int {
	return len(r.Lost) + len(r.LostIdle) + len(r.FailedTransactions)
}

func (r TerminalResult) String() string {
	return fmt.Sprintf("held %v, lost sending %v, lost idle %v; %d requests, longest stall %v; transactions %v, failed %v",
		r.Held, CountKinds(r.Lost), CountKinds(r.LostIdle), r.Requests, r.LongestStall, r.Transactions, CountKinds(r.FailedTransactions))
}

// CountKinds counts breaks by kind.
func CountKinds(breaks []Break) map[ConnError]int {
	kinds := map[ConnError]int{}
	for _, b := range breaks {
		kinds[b.Kind]++
	}
	return kinds
}

// Terminals behave like a branch's ATMs: they hold connections, which they never
// reopen, and run two-step transactions, each on a new connection.
type Terminals struct {
	node    *Node
	addr    netip.AddrPort
	opts    TerminalOptions
	stop    context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	result TerminalResult
}

// StartTerminals loads a server of Serve or ServeBackend at a literal IPv4 or IPv6
// address and port. It returns once every held connection is open, or fails the test.
func (n *Node) StartTerminals(addr string, opts TerminalOptions) *Terminals {
	n.lab.tb.Helper()
	opts.RequestEvery = cmp.Or(opts.RequestEvery, time.Second)
	opts.ThinkTime = cmp.Or(opts.ThinkTime, 200*time.Millisecond)
	opts.Timeout = cmp.Or(opts.Timeout, terminalTimeout)
	ctx, stop := context.WithCancel(n.lab.ctx)
	t := &Terminals{node: n, addr: netip.MustParseAddrPort(addr), opts: opts, stop: stop}
	t.result.Transactions = map[string]int{}
	t.result.Held = n.openSessions(t.addr, opts.Held, func(i int, s *echoSession) {
		t.running.Go(func() { t.hold(ctx, i, s) })
	})
	if opts.TransactionEvery > 0 {
		t.running.Go(func() {
			for sleepContext(ctx, opts.TransactionEvery) {
				t.running.Go(t.transact)
			}
		})
	}
	return t
}

// CountNewConnections opens and closes count connections to a server of Serve or
// ServeBackend, and counts them by the node that answered. A failure fails the test.
func (n *Node) CountNewConnections(addr string, count int) map[string]int {
	n.lab.tb.Helper()
	return n.openSessions(netip.MustParseAddrPort(addr), count, func(_ int, s *echoSession) { s.close() })
}

// Result returns the result so far.
func (t *Terminals) Result() TerminalResult {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.result
	r.Held = maps.Clone(r.Held)
	r.Transactions = maps.Clone(r.Transactions)
	r.Lost = slices.Clone(r.Lost)
	r.LostIdle = slices.Clone(r.LostIdle)
	r.FailedTransactions = slices.Clone(r.FailedTransactions)
	return r
}

// Stop completes the open transactions, sends a last request on every held
// connection, closes them and returns the result. It may be called again.
func (t *Terminals) Stop() TerminalResult {
	t.stop()
	t.running.Wait()
	return t.Result()
}

func (t *Terminals) hold(ctx context.Context, index int, s *echoSession) {
	defer s.close()
	losses := &t.result.Lost
	if index < t.opts.Idle {
		losses = &t.result.LostIdle
		<-ctx.Done()
	}
	// The requests are sent in twenty batches per interval. That avoids both a single burst and a wake-up for each request.
	const batches = 20
	every := t.opts.RequestEvery
	phase := every * time.Duration(index%batches) / batches
	for more := true; more; {
		more = sleepContext(ctx, every-(time.Duration(time.Now().UnixNano())+phase)%every)
		if t.node.lab.ctx.Err() != nil {
			return
		}
		sent := time.Now()
		if err := s.request("echo\n", t.opts.Timeout); err != nil {
			t.recordLoss(losses, s, err)
			return
		}
		t.mu.Lock()
		t.result.Requests++
		t.result.LongestStall = max(t.result.LongestStall, time.Since(sent))
		t.mu.Unlock()
	}
}

func (t *Terminals) transact() {
	var s echoSession
	defer s.close()
	err := s.open(t.node, t.addr, t.opts.Timeout)
	if err == nil {
		err = s.request("authorise\n", t.opts.Timeout)
	}
	if err == nil && sleepContext(t.node.lab.ctx, t.opts.ThinkTime) {
		err = s.request("confirm\n", t.opts.Timeout)
	}
	if err != nil {
		t.recordLoss(&t.result.FailedTransactions, &s, err)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.result.Transactions[s.who]++
}

func (t *Terminals) recordLoss(list *[]Break, s *echoSession, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*list = append(*list, Break{At: time.Now(), Kind: connError(err), Who: s.who, After: time.Since(s.opened)})
}

// openSessions opens count sessions and passes each to use, which must close it. It returns how many sessions each
// server has greeted.
func (n *Node) openSessions(addr netip.AddrPort, count int, use func(index int, s *echoSession)) map[string]int {
	n.lab.tb.Helper()
	names := make([]string, count)
	errs := make([]error, parallelDials)
	var workers sync.WaitGroup
	for worker := range parallelDials {
		workers.Go(func() {
			for i := worker; i < count; i += parallelDials {
				s := new(echoSession)
				errs[worker] = s.open(n, addr, terminalTimeout)
				if errs[worker] != nil {
					s.close()
					return
				}
				names[i] = s.who
				use(i, s)
			}
		})
	}
	workers.Wait()
	if err := errors.Join(errs...); err != nil {
		n.lab.tb.Fatalf("%s: opening %d connections to %s: %v", n.Name, count, addr, err)
	}
	byNode := map[string]int{}
	for _, name := range names {
		byNode[name]++
	}
	return byNode
}

// echoSession is a connection to an echo server. It has no TCP keepalive, so an idle one is silent.
type echoSession struct {
	file   *os.File
	reader *bufio.Reader
	who    string
	opened time.Time
}

func (s *echoSession) open(n *Node, addr netip.AddrPort, timeout time.Duration) (err error) {
	s.opened = time.Now()
	if s.file, err = n.connect(addr, s.opened.Add(timeout)); err != nil {
		return err
	}
	s.reader = bufio.NewReaderSize(s.file, 64)
	s.who, err = greeting(s.file, s.reader, timeout)
	return err
}

func (s *echoSession) request(line string, timeout time.Duration) error {
	return exchange(s.file, s.reader, line, timeout)
}

func (s *echoSession) close() { _ = s.file.Close() } // a nil file only returns an error

// sleepContext reports whether d passed before ctx ended.
func sleepContext(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
