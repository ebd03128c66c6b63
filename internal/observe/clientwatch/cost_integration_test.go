//go:build integration

package clientwatch

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// BenchmarkCost reports the share of a core that the watcher's thread and the whole process take, and the heap's growth.
// The process includes the load and the kernel's filter. Each iteration is a second, so use -benchtime 5x.
func BenchmarkCost(b *testing.B) {
	for _, c := range []struct {
		name string
		rate int // new connections a second
		mode Mode
	}{
		{"rest", 0, Off}, {"watch/idle", 0, Packets},
		{"rest/load", 10_500, Off}, {"watch/load", 10_500, Packets},
	} {
		b.Run(c.name, func(b *testing.B) {
			r := newRig(b, "")
			exchange := r.shortConnections()
			heap := liveHeap()
			if c.mode == Off {
				r.run(func() {})
			} else {
				r.watch(vip4, c.mode, web)
			}
			threadClock := int32(^r.thread<<3 | 6) // pthread_getcpuclockid(3)
			start := time.Now()
			thread := cpuTime(threadClock)
			process := cpuTime(unix.CLOCK_PROCESS_CPUTIME_ID)
			var connections atomic.Int64
			generate := func() {
				for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
					for connections.Load() < int64(time.Since(start).Seconds()*float64(c.rate)) && time.Now().Before(end) {
						connections.Add(1)
						exchange()
					}
				}
			}
			for b.Loop() { // one thread cannot open that many
				other := r.client.start(generate)
				r.client.do(generate)
				<-other
			}
			seconds := time.Since(start).Seconds()
			b.ReportMetric(100*(cpuTime(threadClock)-thread)/seconds, "%core")
			b.ReportMetric(100*(cpuTime(unix.CLOCK_PROCESS_CPUTIME_ID)-process)/seconds, "%core-process")
			b.ReportMetric(float64(connections.Load())/seconds, "conns/s")
			b.ReportMetric(max(liveHeap()-heap, 0)/1024, "heap-KiB")
			b.ReportMetric(0, "ns/op")
			if c.mode == Packets {
				counts := r.watcher.Collect()[vip4].Ports[web]
				b.ReportMetric(float64(counts.Completed), "completed")
				b.ReportMetric(float64(counts.Failed+counts.Refused), "failed")
			}
		})
	}
}

func cpuTime(clock int32) (seconds float64) {
	var t unix.Timespec
	must(0, unix.ClockGettime(clock, &t))
	return time.Duration(t.Nano()).Seconds()
}

func liveHeap() float64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// shortConnections returns a function that plays both ends of a connection with one request, in the client's namespace.
func (r *rig) shortConnections() func() {
	address := &unix.SockaddrInet4{Port: 80, Addr: vip4.Addr().As4()}
	listener := 0
	r.host.do(func() { listener = must(unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)) })
	r.t.Cleanup(func() { unix.Close(listener) })
	must(0, unix.Bind(listener, address))
	must(0, unix.Listen(listener, 128))
	data := make([]byte, 100)
	return func() {
		client := must(unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0))
		must(0, unix.Connect(client, address))
		server, _, err := unix.Accept4(listener, unix.SOCK_CLOEXEC)
		must(0, err)
		must(unix.Write(client, data))
		must(unix.Read(server, data))
		must(unix.Write(server, data))
		unix.Close(server)
		must(unix.Read(client, data))
		unix.Close(client)
	}
}

// BenchmarkLookInTheKernel reports what a look adds to a UDP request and its answer. The kernel charges its filters to
// the sender's thread and not to the daemon. The machine's speed varies, so a host with a look and one without take turns.
func BenchmarkLookInTheKernel(b *testing.B) {
	const batch = 200
	rigs := [2]*rig{newRig(b, ""), newRig(b, "")}
	exchanges := [2]func(){rigs[0].datagramExchange(), rigs[1].datagramExchange()}
	rigs[1].watch(vip4, Look, syslog)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var seconds [2]float64
	for b.Loop() {
		for i, exchange := range exchanges {
			start := cpuTime(unix.CLOCK_THREAD_CPUTIME_ID)
			for range batch {
				exchange()
			}
			seconds[i] += cpuTime(unix.CLOCK_THREAD_CPUTIME_ID) - start
		}
	}
	b.ReportMetric(1e9*(seconds[1]-seconds[0])/float64(b.N*batch), "added-ns/request")
	b.ReportMetric(seconds[1]/seconds[0], "ratio")
	b.ReportMetric(0, "ns/op")
}

// datagramExchange returns a function that plays both ends of a UDP request, from the next of many source ports.
func (r *rig) datagramExchange() func() {
	open := func() int {
		fd := must(unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0))
		r.t.Cleanup(func() { unix.Close(fd) })
		return fd
	}
	address := &unix.SockaddrInet4{Port: int(syslog.Number), Addr: vip4.Addr().As4()}
	server := 0
	r.host.do(func() { server = open() })
	must(0, unix.Bind(server, address))
	clients := make([]int, 400)
	r.client.do(func() {
		for i := range clients {
			clients[i] = open()
		}
	})
	data := make([]byte, 60)
	turn := 0
	return func() {
		turn++
		client := clients[turn%len(clients)]
		must(0, unix.Sendto(client, data, 0, address))
		_, from, err := unix.Recvfrom(server, data, 0)
		must(0, err)
		must(0, unix.Sendto(server, data, 0, from))
		must(unix.Read(client, data))
	}
}
