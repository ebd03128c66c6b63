//go:debug randseednop=0

package cluster

import (
	"context"
	"log/slog"
	global "math/rand" //nolint:depguard // memberlist draws from it
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
	"rhid/cluster/memnet"
)

const testPort = 7946

// world is an in-memory cluster in a synctest bubble: virtual time advances only when all goroutines are blocked.
type world struct {
	t     *testing.T
	net   *memnet.Network
	nodes []Node
	keys  [][]byte
	log   *slog.Logger
	live  map[string]*member

	starts atomic.Uint64 // seeds each start differently
}

type member struct {
	*Cluster
	w      *world
	name   string
	cancel context.CancelFunc
	ended  chan error
}

func inWorld(t *testing.T, n int, f func(w *world)) {
	t.Helper()
	global.Seed(1) //nolint:staticcheck // memberlist accepts no other source
	synctest.Test(t, func(t *testing.T) {
		level := slog.LevelError + 8
		if os.Getenv("CLUSTER_TEST_LOG") != "" {
			level = slog.LevelDebug
		}
		w := &world{
			t: t, net: memnet.New(1, memnet.Path{Delay: 200 * time.Microsecond}), nodes: nodeList(n), live: map[string]*member{},
			keys: [][]byte{[]byte("0123456789abcdef0123456789abcdef")},
			log:  slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level})),
		}
		defer func() {
			for _, m := range w.live {
				m.kill()
			}
			// Let memberlist's pending probes time out.
			w.pass(10 * time.Second)
		}()
		f(w)
	})
}

// inCluster runs f once all nodes are settled and have each other's initial state.
func inCluster(t *testing.T, n int, f func(w *world, list []*member)) {
	t.Helper()
	inWorld(t, n, func(w *world) { f(w, w.whole()) })
}

func (w *world) whole(change ...func(*Settings)) []*member {
	w.t.Helper()
	list := w.startAll(change...)
	w.ready(list)
	return list
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// paths changes every path between two of the nodes.
func (w *world) paths(change func(from, to netip.Addr, p *memnet.Path)) {
	for _, a := range w.nodes {
		for _, b := range w.nodes {
			p := w.net.Path(a.Address, b.Address)
			change(a.Address, b.Address, &p)
			w.net.Set(a.Address, b.Address, p)
		}
	}
}

// cut cuts the paths for which f holds, and heals all others; nil heals all.
func (w *world) cut(f func(from, to netip.Addr) bool) {
	w.paths(func(from, to netip.Addr, p *memnet.Path) { p.Cut = f != nil && f(from, to) })
}

func nodeList(n int) []Node {
	var list []Node
	for i := range n {
		site := "a"
		if i >= (n+1)/2 {
			site = "b"
		}
		list = append(list, Node{Name: "n" + strconv.Itoa(i), Site: site,
			Address: netip.AddrFrom4([4]byte{10, 0, byte(i / 200), byte(1 + i%200)})})
	}
	return list
}

// start starts a node, with optional changes to its settings.
func (w *world) start(name string, change ...func(*Settings)) *member {
	w.t.Helper()
	s := Settings{Cluster: "test", Self: name, Nodes: slices.Clone(w.nodes), Port: testPort, Keys: w.keys}
	s.Random = rand.NewPCG(1, w.starts.Add(1))
	for _, f := range change {
		f(&s)
	}
	if s.Transport == nil && w.net != nil {
		s.Transport = w.net.Transport(s.self().Address, uint16(s.Port))
	}
	c, err := Start(s, w.log.With("at", name))
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &member{c, w, name, cancel, make(chan error, 1)}
	go func() { m.ended <- c.Run(ctx) }()
	w.live[name] = m
	return m
}

func (w *world) startAll(change ...func(*Settings)) []*member {
	w.t.Helper()
	var list []*member
	for _, n := range w.nodes {
		list = append(list, w.start(n.Name, change...))
	}
	return list
}

// kill stops a node without a graceful leave.
func (m *member) kill() {
	m.w.t.Helper()
	m.cancel()
	if err := <-m.ended; err != nil {
		m.w.t.Errorf("%s: %v", m.name, err)
	}
	if m.w.live[m.name] == m {
		delete(m.w.live, m.name)
	}
}

// inject delivers a message to the node synchronously.
func (m *member) inject(from string, msg *message.Message) {
	msg.From = from
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dispatch(m.replicator.Peers[from], msg, time.Now())
}

func (m *member) see(name string) NodeView {
	v := m.View()
	i := slices.IndexFunc(v.Nodes, func(n NodeView) bool { return n.Name == name })
	if i < 0 {
		m.w.t.Fatalf("%s does not know %s at all", m.name, name)
	}
	return v.Nodes[i]
}

// version returns the version of a node's state in this member's store.
func (m *member) version(name string) record.Version {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.replicator.Current(record.State.Of(name)).Ver
}

// gone lists the nodes that this member does not see as alive, or whose state it lacks.
func (m *member) gone() string {
	var b strings.Builder
	for _, n := range m.View().Nodes {
		if n.Liveness != Alive || n.State == nil {
			b.WriteString(n.Name + " is " + string(n.Liveness) + "\n")
		}
	}
	return b.String()
}

func (m *member) problemSummary() string {
	var b strings.Builder
	for _, p := range m.View().Problems {
		b.WriteString(string(p.Code) + " " + p.Node + " " + p.Address + ": " + p.Evidence + "\n")
	}
	return b.String()
}

// pass advances virtual time.
func (w *world) pass(d time.Duration) {
	synctest.Sleep(d)
}

// within waits until ok holds and returns how long it took; it fails after d.
func (w *world) within(d time.Duration, what string, ok func() bool) time.Duration {
	w.t.Helper()
	began := time.Now()
	for {
		synctest.Wait()
		if ok() {
			return time.Since(began)
		}
		if time.Since(began) > d {
			for _, m := range w.live {
				v := m.View()
				w.t.Logf("%s: %s", m.name, v.Certainty)
				for _, n := range v.Nodes {
					w.t.Logf("   %s %s synced=%t state=%v sees=%v", n.Name, n.Liveness, n.Synced, n.State, n.Sees)
				}
			}
			w.t.Fatalf("not within %s: %s", d, what)
		}
		<-time.After(10 * time.Millisecond)
	}
}

func all(list []*member, ok func(*member) bool) func() bool {
	return func() bool {
		return !slices.ContainsFunc(list, func(m *member) bool { return !ok(m) })
	}
}

// gossipTimeout bounds the recovery of a lost gossip message: each node synchronises every 5 s with one peer,
// which may have missed it too.
const gossipTimeout = 21 * time.Second

func settled(m *member) bool { return m.View().Certainty == Settled }

// ready waits until all nodes are settled, and publishes an initial state for each.
func (w *world) ready(list []*member) {
	w.t.Helper()
	for _, m := range list {
		w.publish(m, 1)
	}
	w.within(3*time.Second+gossipTimeout, "all are settled and know each other's state", all(list, func(m *member) bool {
		for _, o := range list {
			if v := m.see(o.name); v.State == nil || v.State.Load != 1 {
				return false
			}
		}
		return settled(m)
	}))
}

func (w *world) publish(m *member, load int) {
	w.t.Helper()
	w.must(m.Publish(State{Site: "a", Version: "1", Digest: "d", Load: load}))
}

func (m *member) delegate() *delegate { return &delegate{m.Cluster} }

func stampOf(key record.Key, hi, lo uint64, origin string) record.Stamp {
	return record.Stamp{Key: key, Ver: record.Version{Hi: hi, Lo: lo, Origin: origin}}
}
