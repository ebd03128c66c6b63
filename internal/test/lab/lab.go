package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

// Options change how a topology is started.
type Options struct {
	// Rhid is the rhid binary to bind at /usr/bin/rhid where the topology binds
	// one (see BuildRhid); "" takes the topology's own.
	Rhid string
	// Binds replaces the host's side of binds: from the path in the node to a
	// file or folder of the host. A path that the topology does not bind is
	// bound in every node.
	Binds map[string]string
	// Skip selects the exec lines to omit; nil omits none.
	Skip func(node, line string) bool
	// Env is added to the environment of every command.
	Env map[string]string
	// Log, if set, receives one line for each step.
	Log io.Writer
}

// Lab is a running topology.
type Lab struct {
	Topology *Topology

	opts   Options
	tb     testing.TB
	ctx    context.Context
	cancel context.CancelFunc
	nodes  map[string]*Node
	peers  map[endpoint]endpoint
}

// Start builds the topology of a containerlab file and takes it down when the test ends. Any error fails the test.
// It first waits for a free lab slot, so a test must not start a second lab while its first is running.
func Start(tb testing.TB, file string, opts Options) *Lab {
	tb.Helper()
	limit, err := machineSlots()
	if err != nil {
		tb.Fatal(err)
	}
	var l *Lab
	var began time.Time
	var bootErr error
	slot, err := limit.acquire(func() {
		began = time.Now()
		l, bootErr = up(context.Background(), tb, file, opts)
	})
	if err != nil {
		tb.Fatalf("waiting for a lab slot: %v", err)
	}
	tb.Cleanup(func() { slot.Close() })
	if bootErr != nil {
		tb.Fatalf("starting the lab: %v", bootErr)
	}
	tb.Logf("lab %s is up after %v", l.Topology.Name, time.Since(began).Round(time.Millisecond))
	pauses := WatchPauses()
	tb.Cleanup(func() {
		tb.Logf("lab %s ran for %v; the machine stalled for at most %v",
			l.Topology.Name, time.Since(began).Round(time.Second), pauses.Stop().Round(time.Millisecond))
		if tb.Failed() {
			l.dump()
		}
		if err := l.Close(); err != nil {
			tb.Errorf("taking the lab down: %v", err)
		}
	})
	return l
}

// Up builds the topology outside a test; the caller closes the lab.
func Up(ctx context.Context, file string, opts Options) (*Lab, error) {
	return up(ctx, outsideTest{}, file, opts)
}

func up(ctx context.Context, tb testing.TB, file string, opts Options) (*Lab, error) {
	t, err := ReadTopology(file)
	if err != nil {
		return nil, err
	}
	l := &Lab{Topology: t, opts: opts, tb: tb, nodes: map[string]*Node{}, peers: map[endpoint]endpoint{}}
	l.ctx, l.cancel = context.WithCancel(context.WithoutCancel(ctx))
	if err := l.build(ctx); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// build creates the nodes and links, then boots all nodes concurrently.
func (l *Lab) build(ctx context.Context) error {
	for _, name := range l.Topology.names() {
		spec := l.Topology.Topology.Nodes[name]
		binds, err := l.binds(spec)
		if err != nil {
			return fmt.Errorf("node %s: %w", name, err)
		}
		n, err := newNode(l, name, spec, binds)
		if err != nil {
			return err
		}
		l.nodes[name] = n
	}
	for _, spec := range l.Topology.Topology.Links {
		if err := l.link(spec); err != nil {
			return err
		}
	}
	if err := l.awaitLinkLocalAddresses(); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, n := range l.nodes {
		g.Go(func() error { return n.boot(ctx) })
	}
	return g.Wait()
}

// boot runs the node's cmd and exec lines, in order.
func (n *Node) boot(ctx context.Context) error {
	if n.spec.Cmd != "" {
		argv, err := splitWords(n.spec.Cmd)
		if err != nil {
			return err
		}
		if _, err := n.start("cmd", argv); err != nil {
			return err
		}
	}
	for _, line := range n.spec.Exec {
		if n.lab.opts.Skip != nil && n.lab.opts.Skip(n.Name, line) {
			continue
		}
		argv, err := splitWords(line)
		if err != nil {
			return err
		}
		n.lab.logf("%s: %s", n.Name, line)
		if _, err := n.RunContext(ctx, argv...); err != nil {
			return err
		}
	}
	return n.awaitFRR(ctx)
}

// frrStart is how long FRR's daemons may take to start and load their configuration.
const frrStart = 5 * time.Minute

// awaitFRR waits until the node's FRR, if any, has loaded its configuration. The init script returns before that,
// as soon as the daemons run.
func (n *Node) awaitFRR(ctx context.Context) error {
	if len(n.Pids("watchfrr")) == 0 {
		return nil
	}
	var state string
	var err error
	_, ok := Poll(frrStart, func() bool {
		state, err = n.RunContext(ctx, "vtysh", "-d", "watchfrr", "-c", "show watchfrr")
		return err != nil || !strings.Contains(state, "restart running")
	})
	if err == nil && !ok {
		err = fmt.Errorf("%s: FRR has not read its configuration after %v: %s", n.Name, frrStart, state)
	}
	return err
}

// binds returns the node's binds with the replacements of the options.
func (l *Lab) binds(spec NodeSpec) ([]bind, error) {
	var binds []bind
	replace := joinMaps(nil, l.opts.Binds)
	for _, s := range spec.Binds {
		b, err := parseBind(l.Topology.dir, s)
		if err != nil {
			return nil, err
		}
		if b.target == rhidInNode && l.opts.Rhid != "" {
			b.source = l.opts.Rhid
		}
		if src, ok := replace[b.target]; ok {
			b.source = src
			delete(replace, b.target)
		}
		binds = append(binds, b)
	}
	for target, source := range replace {
		binds = append(binds, bind{source: source, target: target, readOnly: true})
	}
	return binds, nil
}

// Close takes the lab down. Nothing of it is left when it returns.
func (l *Lab) Close() error {
	l.cancel()
	var errs []error
	for _, n := range l.nodes {
		errs = append(errs, n.close())
	}
	return errors.Join(errs...)
}

// Find returns the node with a name, and whether there is one.
func (l *Lab) Find(name string) (*Node, bool) {
	n, ok := l.nodes[name]
	return n, ok
}

// Node returns the named node, and fails the test if there is none.
func (l *Lab) Node(name string) *Node {
	l.tb.Helper()
	n, ok := l.Find(name)
	if !ok {
		l.tb.Fatalf("lab %s has no node %q", l.Topology.Name, name)
	}
	return n
}

// Nodes returns all nodes, by name.
func (l *Lab) Nodes() []*Node {
	var nodes []*Node
	for _, n := range l.nodes {
		nodes = append(nodes, n)
	}
	slices.SortFunc(nodes, func(a, b *Node) int { return strings.Compare(a.Name, b.Name) })
	return nodes
}

// WaitFor polls cond every 10 ms, and fails the test unless it becomes true within limit. It returns the elapsed time.
func (l *Lab) WaitFor(what string, limit time.Duration, cond func() bool) time.Duration {
	l.tb.Helper()
	took, ok := Poll(limit, cond)
	if !ok {
		l.tb.Fatalf("waited %v in vain: %s", limit, what)
	}
	return took
}

// Poll polls cond until it is true or limit has passed, and returns the elapsed time and the result. The interval
// is 10 ms, or longer if cond is slow, because many tests poll at once.
func Poll(limit time.Duration, cond func() bool) (took time.Duration, ok bool) {
	began := time.Now()
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		asked := time.Now()
		if ok = cond(); ok || time.Since(began) > limit {
			return time.Since(began), ok
		}
		pause.Reset(max(pollPause(), time.Since(asked)))
		<-pause.C
	}
}

// pollPause returns the minimum polling interval. RHID_POLL sets a longer one for emulated machines, where each poll
// is costly.
func pollPause() time.Duration {
	given, _ := time.ParseDuration(os.Getenv("RHID_POLL")) //nolint:errcheck // it is usually unset
	return max(given, 10*time.Millisecond)
}

// outsideTest replaces testing.TB outside a test: a failure panics.
type outsideTest struct{ testing.TB }

func (outsideTest) Helper() {}

func (outsideTest) Cleanup(func()) {}

func (outsideTest) Fatalf(format string, a ...any) { panic(fmt.Sprintf("lab: "+format, a...)) }

func (l *Lab) logf(format string, a ...any) {
	if l.opts.Log != nil {
		fmt.Fprintf(l.opts.Log, format+"\n", a...)
	}
}
