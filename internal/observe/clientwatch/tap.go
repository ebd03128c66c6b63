package clientwatch

import (
	"cmp"
	"errors"
	"log/slog"
	"math/rand/v2"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/owned"
)

const (
	reopenInterval = 5 * time.Second
	maxQueued      = 10 * time.Second // a timestamp that is older comes from a step of the clock
	maxRead        = 8192             // packets in one poll; more than the socket's buffer holds
)

// tap feeds a tracker from a packet socket, and keeps the socket's filter in step with the VIPs and the load.
type tap struct {
	log    *slog.Logger
	view   *hostnet.View
	effort effort
	vips   []*vip
	socket *capture.Socket // nil without VIPs, while blind, and during a pause
	blind  string          // why the socket cannot be used; empty if it can
	reopen time.Time       // when to try again after a failure or a pause

	deliveries *deliveries
	tracker    *tracker
	pacer      *pacer
	filter     filter
	drainedAt  time.Time
}

// watch replaces the VIPs.
func (t *tap) watch(vips []*vip, now time.Time) {
	t.vips = vips
	if t.blind == "" {
		t.reopen = time.Time{} // A new VIP ends the pause of a look.
	}
	switch {
	case len(vips) == 0:
		t.close()
	case t.socket == nil:
		t.open(now)
	default:
		err := t.drain() // a new watch must not count what came before it
		table := newVIPTable(vips)
		t.tracker.watch(table)
		t.filter.cover = cover(table)
		t.filter.udpPorts = listedUDPPorts(vips)
		t.fail(cmp.Or(err, t.refilter(t.filter.sampling)), now)
	}
}

func (t *tap) open(now time.Time) {
	if now.Before(t.reopen) {
		return
	}
	table := newVIPTable(t.vips)
	salt := rand.Uint32()
	t.filter = filter{cover: cover(table), udpPorts: listedUDPPorts(t.vips), noPathProbes: t.effort.look, salt: salt, tunnel: tunnelIndex()}
	socket, err := capture.Open(0, maxSnap, maxQueued, t.filter.program())
	if err != nil {
		t.fail(err, now)
		return
	}
	t.socket = socket
	t.deliveries = openDeliveries(t.log, t.view, &t.filter)
	if err := t.limitBuffers(); err != nil {
		t.fail(err, now)
		return
	}
	t.blind = ""
	t.pacer = newPacer(t.effort, now)
	t.tracker = newTracker(table, salt, t.pacer)
	for _, v := range t.vips {
		v.gaplessSince = now
		clear(v.served)
		for _, counts := range v.ports {
			counts.Sampled = false
		}
	}
}

func (t *tap) limitBuffers() error {
	if t.effort.buffer == 0 {
		return nil
	}
	err := t.socket.ResizeBuffer(t.effort.buffer)
	for _, socket := range t.deliveries.raw {
		err = errors.Join(err, socket.ResizeBuffer(t.effort.buffer))
	}
	return err
}

// Test opens a packet socket that matches nothing, and says why the kernel refuses it; "" if it does not.
func (w *Watcher) Test() string {
	t := tap{log: w.log, view: w.view, effort: closeWatch()}
	t.open(time.Now())
	t.close()
	return t.blind
}

func (t *tap) close() {
	switch {
	case t.socket == nil:
	case t.effort.look: // The kernel takes its time to close a packet socket, which must not delay the other capture.
		go closeSockets(t.socket, t.deliveries)
	default:
		closeSockets(t.socket, t.deliveries)
	}
	t.deliveries = nil
	t.socket = nil
	t.tracker = nil
	t.pacer = nil
}

func closeSockets(socket *capture.Socket, d *deliveries) {
	socket.Close()
	d.close()
}

// fail makes the tap blind for a while, unless err is nil.
func (t *tap) fail(err error, now time.Time) {
	if err == nil {
		return
	}
	t.close()
	reason := err.Error() + correction(err)
	if reason != t.blind {
		t.log.Warn("cannot watch the clients", "error", reason)
	}
	t.blind = reason
	t.reopen = now.Add(reopenInterval)
	for _, v := range t.vips {
		v.discardCounts()
	}
}

func (v *vip) discardCounts() {
	for _, counts := range v.ports {
		*counts = PortReport{Listener: counts.Listener, QueueFull: counts.QueueFull}
	}
}

// correction returns what an operator can do about an error, as the end of its message.
func correction(err error) string {
	switch {
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.EACCES):
		return "; give rhid CAP_NET_RAW, and allow packet sockets in its SELinux or AppArmor policy"
	case errors.Is(err, unix.EAFNOSUPPORT):
		return "; add AF_PACKET to the unit's RestrictAddressFamilies, or load the kernel module af_packet"
	case errors.Is(err, unix.ENOMEM):
		return "; raise net.core.optmem_max to 20480 or more"
	case errors.Is(err, unix.EMFILE):
		return "; raise the unit's LimitNOFILE"
	}
	return ""
}

// poll reads the queued packets, and adapts the filter.
func (t *tap) poll(now time.Time) {
	if t.socket == nil {
		t.open(now)
		return
	}
	err := t.drain()
	if err == nil && t.pacer.due(now) {
		sampling := t.pacer.next(t.filter.sampling, t.tracker.vips, now)
		tunnel := tunnelIndex()
		if tunnel != t.filter.tunnel || !sampling.equal(t.filter.sampling) {
			t.filter.tunnel = tunnel
			err = t.refilter(sampling)
		}
	}
	t.fail(err, now)
}

func (t *tap) refilter(sampling sampling) error {
	t.filter.sampling = sampling
	if err := errors.Join(t.deliveries.refilter(&t.filter), t.socket.Filter(t.filter.program())); err != nil {
		return err
	}
	err := t.drain() // The queued packets were accepted by the previous filter, and belong to its sampling.
	now := time.Now()
	if !sampling.equal(t.tracker.sampling) {
		t.pacer.restart(now)
	}
	t.tracker.resample(sampling, now)
	return err
}

func (t *tap) drain() error {
	previous := t.drainedAt
	t.drainedAt = time.Now()
	delivered, err := t.deliveries.read() // These are read first, so that the links' copies of all of them are queued.
	if err != nil {
		return err
	}
	read := 0
	for ; read < maxRead; read++ {
		frame, ok, err := t.socket.Read()
		if err != nil {
			return err
		}
		if !ok {
			break
		}
		if packet, ok := capture.ParseAny(frame.Data); ok {
			t.tracker.packet(&packet, t.filter.direction(frame), frame.At)
		}
	}
	t.tracker.noteDeliveries(delivered, t.deliveries.isPassedOn)
	drops, err := t.socket.Drops()
	if drops > 0 || read == maxRead {
		t.pacer.overrun = true
		if t.effort.look { // Its reports are so far apart that few attempts would last until the next one.
			t.tracker.judgeAttempts(previous)
		}
		t.tracker.missed(time.Now())
	}
	return err
}

// count completes the VIPs' next reports. The packets up to now must have been polled.
func (t *tap) count(now time.Time) {
	if t.socket != nil {
		t.tracker.count(now)
	}
}

func (t *tap) hasFlows() bool { return t.socket != nil && len(t.tracker.flows) > 0 }

// tunnelIndex returns the tunnel's interface index, or 0 without a tunnel.
// It uses an ioctl, because package net would list every interface.
func tunnelIndex() int {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	defer unix.Close(fd)
	request, err := unix.NewIfreq(owned.TunnelDevice)
	if err != nil || unix.IoctlIfreq(fd, unix.SIOCGIFINDEX, request) != nil {
		return 0
	}
	return int(request.Uint32())
}
