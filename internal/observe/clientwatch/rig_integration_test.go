//go:build integration

package clientwatch

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/hostnet"
)

// waitLimit only catches a hang.
const waitLimit = 30 * time.Second

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// namespace is a network namespace without a name, which ends with the test.
type namespace struct {
	t    testing.TB
	file *os.File
}

// onThread runs f on a thread that ends with it.
func onThread(f func()) (done <-chan struct{}) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		runtime.LockOSThread()
		f()
	}()
	return ended
}

func newNamespace(t testing.TB) *namespace {
	n := &namespace{t: t}
	var err error
	<-onThread(func() {
		err = unix.Unshare(unix.CLONE_NEWNET)
		if err == nil {
			n.file, err = os.Open("/proc/thread-self/ns/net")
		}
	})
	if err != nil {
		t.Fatalf("making a network namespace (needs root): %v", err)
	}
	t.Cleanup(func() { n.file.Close() })
	n.sh("ip link set lo up; echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad")
	return n
}

func (n *namespace) enter() {
	if err := unix.Setns(int(n.file.Fd()), unix.CLONE_NEWNET); err != nil {
		panic(err)
	}
}

func (n *namespace) start(f func()) <-chan struct{} { return onThread(func() { n.enter(); f() }) }

func (n *namespace) do(f func()) { <-n.start(f) }

func (n *namespace) sh(script string) {
	n.t.Helper()
	var out []byte
	var err error
	n.do(func() { out, err = exec.Command("sh", "-ec", script).CombinedOutput() })
	if err != nil {
		n.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// link joins two namespaces with a veth pair.
func (n *namespace) link(name string, peer *namespace, peerName string) {
	n.sh(fmt.Sprintf("ip link add %s up type veth peer name %s netns /proc/%d/fd/%d", name, peerName, os.Getpid(), peer.file.Fd()))
	peer.sh("ip link set " + peerName + " up")
}

// rules adds a chain with some nftables rules.
func (n *namespace) rules(kind, hook string, priority int, rules ...string) {
	n.t.Helper()
	n.sh(fmt.Sprintf("nft 'table inet t { chain %[1]s_%[2]s { type %[1]s hook %[2]s priority %[3]d; %[4]s; }; }'",
		kind, hook, priority, strings.Join(rules, "; ")))
}

// echo serves TCP and UDP on a port of both VIPs, or of other addresses.
func (n *namespace) echo(port int, addresses ...string) {
	if addresses == nil {
		addresses = []string{vip4.Addr().String(), vip6.Addr().String()}
	}
	for _, address := range addresses {
		at := net.JoinHostPort(address, fmt.Sprint(port))
		n.do(func() {
			listener := must(net.Listen("tcp", at))
			udp := must(net.ListenPacket("udp", at))
			n.t.Cleanup(func() { listener.Close(); udp.Close() })
			go func() {
				for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
					go func() { _, _ = io.Copy(c, struct{ io.Reader }{c}); c.Close() }()
				}
			}()
			go func() {
				b := make([]byte, 100)
				for size, from, err := udp.ReadFrom(b); err == nil; size, from, err = udp.ReadFrom(b) {
					_, _ = udp.WriteTo(b[:size], from)
				}
			}()
		})
	}
}

// dial returns nil if it cannot connect.
func (n *namespace) dial(network string, vip netip.Prefix, port uint16, limit time.Duration) (c net.Conn) {
	n.do(func() {
		dialer := net.Dialer{Timeout: limit, KeepAlive: -1}
		c, _ = dialer.Dial(network, netip.AddrPortFrom(vip.Addr(), port).String())
	})
	if c != nil {
		n.t.Cleanup(func() { c.Close() })
	}
	return c
}

// rig is a host with two VIPs, and a client on its link.
type rig struct {
	t            testing.TB
	host, client *namespace
	watcher      *Watcher
	thread       int // of Run
	total        Reports
}

// newRig puts the host's addresses on the device up0, which stack makes from eth0. Without a stack it is the veth.
func newRig(t testing.TB, stack string) *rig {
	r := &rig{t: t, host: newNamespace(t), client: newNamespace(t), total: Reports{}}
	name := "eth0"
	if stack == "" {
		name = "up0"
	}
	r.host.link(name, r.client, "eth0")
	r.host.sh(stack + `
		ip address add 10.0.0.1/24 dev up0; ip address add fd00::1/64 dev up0 nodad
		ip address add 192.0.2.1/32 dev lo; ip address add 2001:db8::1/128 dev lo nodad`)
	r.client.sh(`ip address add 10.0.0.2/24 dev eth0; ip address add fd00::2/64 dev eth0 nodad
		ip route add default via 10.0.0.1; ip route add default via fd00::1`)
	return r
}

// container returns a namespace behind the host, with the addresses 10.1.0.2 and fd01::2.
func (r *rig) container() *namespace {
	container := newNamespace(r.t)
	r.host.link("down0", container, "eth0")
	r.host.sh(`ip address add 10.1.0.1/24 dev down0; ip address add fd01::1/64 dev down0 nodad
		echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv6/conf/all/forwarding`)
	container.sh(`ip address add 10.1.0.2/24 dev eth0; ip address add fd01::2/64 dev eth0 nodad
		ip route add default via 10.1.0.1; ip route add default via fd01::1`)
	return container
}

// awaitRest waits until the watcher has closed its packet socket and its raw sockets.
func (r *rig) awaitRest() {
	r.t.Helper()
	for _, kind := range []string{"packet", "raw", "raw6"} {
		sockets := fmt.Sprintf("/proc/self/task/%d/net/%s", r.thread, kind)
		for end := time.Now().Add(waitLimit); strings.Count(string(must(os.ReadFile(sockets))), "\n") > 1; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(end) {
				r.t.Fatalf("a %s socket stays open at rest", kind)
			}
		}
	}
}

// run starts the watcher, after prepare has run on its thread.
func (r *rig) run(prepare func()) {
	r.watcher = NewWatcher(slog.New(slog.DiscardHandler), hostnet.NewView(""))
	ctx, cancel := context.WithCancel(context.Background())
	thread := make(chan int)
	done := r.host.start(func() {
		prepare()
		thread <- unix.Gettid()
		_ = r.watcher.Run(ctx)
	})
	r.thread = <-thread
	r.t.Cleanup(func() { cancel(); <-done })
}

// keepCapabilities leaves the thread only some capabilities, under another user.
func keepCapabilities(capabilities ...int) {
	const nobody = 65534
	var data [2]unix.CapUserData
	for _, c := range capabilities {
		data[0].Effective |= 1 << c
	}
	data[0].Permitted = data[0].Effective
	_, _ = unix.SetfsuidRetUid(nobody)
	must(0, unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &data[0]))
}

// watch returns the VIP's first report.
func (r *rig) watch(vip netip.Prefix, mode Mode, ports ...Port) Report {
	r.t.Helper()
	return r.start(vip, Request{Mode: mode, Ports: ports})
}

// start is like watch for any request.
func (r *rig) start(vip netip.Prefix, request Request) Report {
	r.t.Helper()
	if r.watcher == nil {
		r.run(func() { keepCapabilities(unix.CAP_NET_ADMIN, unix.CAP_NET_RAW) })
	}
	r.watcher.Watch(map[netip.Prefix]Request{vip: request})
	delete(r.total, vip)
	return r.until(vip, func(Report) bool { return true })
}

// until adds up the VIPs' reports until done accepts that of one.
func (r *rig) until(vip netip.Prefix, done func(Report) bool) Report {
	r.t.Helper()
	for limit := time.After(waitLimit); ; {
		select {
		case <-limit:
			r.t.Fatalf("%s: %+v", vip, r.total[vip])
		case <-r.watcher.Changed():
		}
		for prefix, report := range r.watcher.Collect() {
			r.total[prefix] = report.including(r.total[prefix])
		}
		if report, ok := r.total[vip]; ok && done(report) {
			return report
		}
	}
}

// expect waits for a port's counts to reach those wanted, and fails if they are then any different.
func (r *rig) expect(vip netip.Prefix, port Port, want PortReport) Report {
	r.t.Helper()
	report := r.until(vip, func(report Report) bool {
		got := report.Ports[port]
		return got.Completed >= want.Completed && got.Failed >= want.Failed && got.Refused >= want.Refused &&
			got.Working >= want.Working && got.Stalled >= want.Stalled && got.Waiting >= want.Waiting && got.QueueFull == want.QueueFull &&
			got.Unacknowledged >= want.Unacknowledged && got.Unanswered >= want.Unanswered
	})
	got := report.Ports[port]
	got.Connected = got.Connected && want.Connected // It may be some seconds old, so only a test that asks for it gets it.
	if got != want || !report.Packets {
		r.t.Errorf("%s %v: %+v, packets %t; want %+v", vip, port, got, report.Packets, want)
	}
	return report
}

// request makes one exchange with an echo server.
func (r *rig) request(c net.Conn) net.Conn {
	r.t.Helper()
	if c == nil {
		r.t.Fatal("no connection")
	}
	_ = c.SetDeadline(time.Now().Add(waitLimit))
	must(c.Write([]byte("ping")))
	must(io.ReadFull(c, make([]byte, 4)))
	return c
}

func (r *rig) served(network string, vip netip.Prefix, port uint16) net.Conn {
	r.t.Helper()
	return r.request(r.client.dial(network, vip, port, waitLimit))
}

// attempt sends one SYN.
func (r *rig) attempt(vip netip.Prefix, port uint16) {
	r.client.do(func() {
		family := unix.AF_INET6
		to := unix.Sockaddr(&unix.SockaddrInet6{Port: int(port), Addr: vip.Addr().As16()})
		if vip.Addr().Is4() {
			family = unix.AF_INET
			to = &unix.SockaddrInet4{Port: int(port), Addr: vip.Addr().As4()}
		}
		fd := must(unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0))
		_ = unix.Connect(fd, to)
		unix.Close(fd)
	})
}
