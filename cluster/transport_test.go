package cluster

import (
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rhid/cluster/internal/transport"
	"rhid/cluster/memnet"
)

// inRealTime starts nodes in real time, on loopback sockets if mem is nil.
func inRealTime(t *testing.T, n int, mem *memnet.Network, change func(*Settings)) (*world, []*member) {
	t.Helper()
	w := &world{t: t, net: mem, nodes: nodeList(n), keys: [][]byte{GenerateKey()},
		log: slog.New(slog.DiscardHandler), live: map[string]*member{}}
	for i := range w.nodes {
		w.nodes[i].Address = netip.AddrFrom4([4]byte{127, 0, 77, byte(1 + i)})
	}
	t.Cleanup(func() {
		for _, m := range w.live {
			m.kill()
		}
	})
	list := w.startAll(change)
	for _, m := range list {
		w.publish(m, 1)
	}
	t.Logf("settled after %v", eventually(t, "all are settled", all(list, whole)))
	return w, list
}

func whole(m *member) bool {
	return settled(m) && m.gone() == ""
}

// floodTarget is three nodes on loopback, monitored while n0 is flooded.
type floodTarget struct {
	*world
	list  []*member
	files int
	heap  uint64

	maxFiles, maxOpen int
	maxHeap           uint64
	worse             []string
}

func startFloodTarget(t *testing.T) *floodTarget {
	t.Helper()
	// With the fast profile, unrelated load would look like an effect of the flood.
	w, list := inRealTime(t, 3, nil, func(s *Settings) {
		s.Detection = "wan"
		s.SettleTimeout = time.Second
	})
	// The heap includes garbage, so the bound needs a fixed GOGC. The test runner sets a much higher one.
	previous := debug.SetGCPercent(100)
	t.Cleanup(func() { debug.SetGCPercent(previous) })
	runtime.GC()
	return &floodTarget{world: w, list: list, files: openFiles(t), heap: heapNow()}
}

// eventually waits in real time until ok holds, and returns how long that took.
func eventually(t *testing.T, what string, ok func() bool) time.Duration {
	t.Helper()
	began := time.Now()
	for ; !ok(); <-time.After(time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			t.Fatal("not within two minutes: " + what)
		}
	}
	return time.Since(began)
}

func openFiles(t *testing.T) int {
	t.Helper()
	list, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(list)
}

func heapNow() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// during monitors the nodes until attack ends. The flood's descriptors belong to this process too; clients counts them.
func (b *floodTarget) during(clients *atomic.Int64, attack func()) {
	done := make(chan struct{})
	go func() { defer close(done); attack() }()
	for {
		select {
		case <-done:
			return
		case <-time.After(5 * time.Millisecond):
		}
		before := int(clients.Load())
		files := openFiles(b.t) - max(before, int(clients.Load())) - b.files
		b.maxFiles = max(b.maxFiles, files)
		b.maxHeap = max(b.maxHeap, heapNow())
		streams := b.list[0].gate.OpenStreams()
		b.maxOpen = max(b.maxOpen, streams)
		if gone := b.list[0].gone(); gone != "" {
			b.worse = append(b.worse, gone)
		}
	}
}

func (b *floodTarget) report(what string) {
	b.t.Logf("%s: at most %d descriptors more (%d open connections), %.1f MiB of heap more, nodes lost: %d",
		what, b.maxFiles, b.maxOpen, float64(b.maxHeap-min(b.maxHeap, b.heap))/(1<<20), len(b.worse))
	if len(b.worse) > 0 {
		b.t.Errorf("the cluster is the worse for it: %v", b.worse[:1])
	}
}

func dialFrom(from netip.Addr, to netip.Addr) (net.Conn, error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: from.AsSlice()}, Timeout: 5 * time.Second}
	return d.Dial("tcp", netip.AddrPortFrom(to, testPort).String())
}

// Connections from unknown addresses must not exhaust descriptors, which would fail health checks and withdraw healthy VIPs.
func TestUnknownSourcesHoldNoDescriptors(t *testing.T) {
	b := startFloodTarget(t)
	var clients, closed atomic.Int64
	b.during(&clients, func() {
		var wg sync.WaitGroup
		for range 50 {
			wg.Go(func() {
				for range 200 {
					clients.Add(1)
					c, err := dialFrom(netip.MustParseAddr("127.0.9.9"), b.nodes[0].Address)
					if err == nil {
						if _, err = io.ReadFull(c, make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
							t.Error("a stranger's connection stays open")
						}
						c.Close()
					}
					if err != nil {
						closed.Add(1)
					}
					clients.Add(-1)
				}
			})
		}
		wg.Wait()
	})
	b.report("10,000 connections from no node's address")
	if closed.Load() != 10_000 || b.maxOpen > 8 || b.maxFiles > 64 {
		t.Errorf("%d were refused; %d open, %d descriptors", closed.Load(), b.maxOpen, b.maxFiles)
	}
}

// With encryption, memberlist reads up to 20 MiB of a stream before it detects a wrong key. Without a limit, 400
// streams from a node's address take 4.4 GiB.
func TestStreamsWithoutTheKeyTakeLittleMemory(t *testing.T) {
	b := startFloodTarget(t)
	var clients, open atomic.Int64
	head := append([]byte{244, 4}, "test"...) // memberlist's label, then the header of an encrypted stream
	head = binary.BigEndian.AppendUint32(append(head, 10), 19<<20)
	b.during(&clients, func() {
		var wg sync.WaitGroup
		for range 400 {
			wg.Go(func() {
				clients.Add(1)
				defer clients.Add(-1)
				c, err := dialFrom(b.nodes[2].Address, b.nodes[0].Address)
				if err != nil {
					return
				}
				defer c.Close()
				open.Add(1)
				if _, err := c.Write(head); err != nil {
					return
				}
				junk := make([]byte, 64<<10)
				for range 300 {
					if _, err := c.Write(junk); err != nil {
						return
					}
				}
			})
		}
		wg.Wait()
	})
	b.report("400 streams of 19 MiB from a node's address, without the key")
	if grew := int64(b.maxHeap) - int64(b.heap); grew > 256<<20 || b.maxOpen > transport.MaxStreamsPerNode+8 {
		t.Errorf("%d MiB, %d connections", grew>>20, b.maxOpen)
	}
	eventually(t, "it is named", func() bool {
		for _, p := range b.list[0].View().Problems {
			if p.Code == ProblemFlood && p.Node == "n2" {
				return true
			}
		}
		return false
	})
	eventually(t, "nothing stays behind", func() bool {
		return b.list[0].gate.BytesFrom(b.nodes[2].Address) < 1<<20
	})
}
