// Package traffic finds out whether clients are being served at some VIPs of this host, from the kernel's TCP statistics.
package traffic

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

const (
	interval  = 100 * time.Millisecond
	restRatio = 10 // with many sockets, rest this many times as long as a dump took
	maxRest   = time.Second
	// idleAfter is how long the dumps must show no progress before a VIP counts as idle.
	idleAfter = 2 * interval
	// maxTracked bounds the connections that are compared between two dumps.
	maxTracked = 10_000

	requestSize      = 56  // struct inet_diag_req_v2
	messageSize      = 72  // struct inet_diag_msg
	bytesAckedOffset = 120 // in struct tcp_info
)

// Watcher reads nothing while it watches no VIP. It is safe for concurrent use.
type Watcher struct {
	log           *slog.Logger
	wake, changed chan struct{}
	dump          func([]netip.Prefix, func(netip.Prefix, connection)) error

	mu      sync.Mutex
	watched map[netip.Prefix]*watch
	served  map[netip.Prefix]bool // the results since the last Collect; false for idle
}

// watch is the state of one VIP. Only Run uses its fields.
type watch struct {
	baseline time.Time // the end of its first dump
	reported bool      // as served or idle
}

// NewWatcher returns a Watcher without VIPs.
func NewWatcher(log *slog.Logger) *Watcher {
	return &Watcher{
		log: log, wake: make(chan struct{}, 1), changed: make(chan struct{}, 1),
		watched: map[netip.Prefix]*watch{}, served: map[netip.Prefix]bool{}, dump: eachClient,
	}
}

// Watch starts or stops watching some VIPs. Only progress after the start counts.
func (w *Watcher) Watch(vips map[netip.Prefix]bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for vip, on := range vips {
		delete(w.served, vip)
		if w.watched[vip] = new(watch); !on {
			delete(w.watched, vip)
		}
	}
	signal(w.wake)
}

// Changed receives a value when Collect has new results.
func (w *Watcher) Changed() <-chan struct{} { return w.changed }

// Collect returns the VIPs at which, since the last call, a client has connected or has acknowledged data.
// Either needs packets to pass in both directions. A VIP whose first dumps show neither is returned once as idle.
func (w *Watcher) Collect() (served, idle []netip.Prefix) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for vip, progress := range w.served {
		if progress {
			served = append(served, vip)
		} else {
			idle = append(idle, vip)
		}
	}
	clear(w.served)
	return served, idle
}

// Run samples the watched VIPs until ctx ends.
func (w *Watcher) Run(ctx context.Context) error {
	var previous *sample
	for {
		w.mu.Lock()
		watched := maps.Clone(w.watched)
		w.mu.Unlock()
		var due <-chan time.Time
		wake := w.wake
		if len(watched) == 0 {
			previous = nil
		} else {
			previous = w.compare(previous, watched)
			rest := min(max(interval, restRatio*time.Since(previous.at)), maxRest)
			switch {
			case previous.served == len(watched): // the urgent question is answered, and a filter may last for days
				rest = maxRest
			case previous.pending: // a step-down waits for the result
				rest, wake = interval, nil
			default:
				wake = nil
			}
			due = time.After(rest)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-wake:
		case <-due:
		}
	}
}

// sample is one dump of the clients' connections.
type sample struct {
	at      time.Time
	acked   map[uint64]uint64 // bytes, by socket cookie
	served  int               // VIPs with progress since the previous one
	intact  bool              // it has every connection
	pending bool              // a VIP has no result yet
}

// compare takes a sample, and records the VIPs that have made progress since the previous one.
func (w *Watcher) compare(previous *sample, watched map[netip.Prefix]*watch) *sample {
	current, served := &sample{at: time.Now(), acked: map[uint64]uint64{}, intact: true}, map[netip.Prefix]bool{}
	err := w.dump(slices.Collect(maps.Keys(watched)), func(vip netip.Prefix, c connection) {
		if current.intact = len(current.acked) < maxTracked; current.intact {
			current.acked[c.cookie] = c.acked
		}
		if previous != nil && !watched[vip].baseline.IsZero() {
			acked, known := previous.acked[c.cookie]
			served[vip] = served[vip] || known && c.acked > acked || !known && previous.intact
		}
	})
	if err != nil {
		current.intact = false
		w.log.Debug("cannot tell whether clients are served", "error", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for vip, state := range watched {
		switch {
		case w.watched[vip] != state: // stopped or restarted during the dump
		case state.baseline.IsZero():
			state.baseline = time.Now()
		case served[vip]:
			w.served[vip], state.reported = true, true
			current.served++
		case !state.reported && current.at.Sub(state.baseline) >= idleAfter:
			w.served[vip], state.reported = false, true
		}
		current.pending = current.pending || !state.reported
	}
	if len(w.served) > 0 {
		signal(w.changed)
	}
	return current
}

type connection struct {
	local, remote netip.Addr
	cookie, acked uint64
}

// eachClient streams the established connections from other hosts to some VIPs.
func eachClient(vips []netip.Prefix, visit func(netip.Prefix, connection)) error {
	own, err := ownAddresses()
	if err != nil {
		return err
	}
	isVIP, lengths := map[netip.Prefix]bool{}, map[int]bool{}
	for _, vip := range vips {
		isVIP[vip], lengths[vip.Bits()] = true, true
	}
	read := func(message []byte) bool {
		c, ok := parseConnection(message)
		for length := range lengths {
			vip := netip.PrefixFrom(c.local, length).Masked()
			if ok && isVIP[vip] && !own[c.remote] && !vip.Contains(c.remote) && !c.remote.IsLoopback() {
				visit(vip, c)
			}
		}
		return true
	}
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} { // IPv4 clients of a dual-stack listener have IPv6 sockets
		body := [requestSize]byte{family, unix.IPPROTO_TCP, 1 << (netlink.INET_DIAG_INFO - 1)}
		binary.NativeEndian.PutUint32(body[4:], 1<<netlink.TCP_ESTABLISHED)
		request := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP)
		request.AddRawData(body[:])
		if err := request.ExecuteIter(unix.NETLINK_INET_DIAG, nl.SOCK_DIAG_BY_FAMILY, read); err != nil {
			return fmt.Errorf("listing TCP connections: %w", err)
		}
	}
	return nil
}

func ownAddresses() (map[netip.Addr]bool, error) {
	addresses, err := net.InterfaceAddrs()
	own := map[netip.Addr]bool{}
	for _, address := range addresses {
		if prefix, err := netip.ParsePrefix(address.String()); err == nil {
			own[prefix.Addr()] = true
		}
	}
	return own, err
}

// parseConnection reads an inet_diag_msg with its INET_DIAG_INFO.
func parseConnection(message []byte) (c connection, ok bool) {
	if len(message) < messageSize {
		return c, false
	}
	size := 16
	if message[0] == unix.AF_INET {
		size = 4
	}
	local, _ := netip.AddrFromSlice(message[8 : 8+size])
	remote, _ := netip.AddrFromSlice(message[24 : 24+size])
	c = connection{local: local.Unmap(), remote: remote.Unmap(), cookie: binary.NativeEndian.Uint64(message[44:])}
	for rest := message[messageSize:]; len(rest) >= unix.SizeofRtAttr; {
		length := int(binary.NativeEndian.Uint16(rest))
		if length < unix.SizeofRtAttr || length > len(rest) {
			break
		}
		if value := rest[unix.SizeofRtAttr:length]; binary.NativeEndian.Uint16(rest[2:]) == netlink.INET_DIAG_INFO {
			if ok = len(value) >= bytesAckedOffset+8; ok {
				c.acked = binary.NativeEndian.Uint64(value[bytesAckedOffset:])
			}
		}
		rest = rest[min(len(rest), (length+3)&^3):]
	}
	return c, ok
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
