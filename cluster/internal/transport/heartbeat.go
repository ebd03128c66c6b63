package transport

import (
	"net/netip"
	"time"
)

// arrivals are the times at which a source's latest packets were read.
type arrivals struct{ packet, heartbeat time.Time }

// SendHeartbeat sends an empty UDP packet.
func (t *Transport) SendHeartbeat(to netip.AddrPort) {
	_ = t.send(nil, to) // best effort
}

// LastPacket returns when the latest UDP packet of any kind, and the latest heartbeat, came from an
// address. Neither was authenticated.
func (t *Transport) LastPacket(from netip.Addr) (packet, heartbeat time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.arrivals[from.Unmap()]
	return last.packet, last.heartbeat
}

func (t *Transport) recordArrival(from netip.Addr, heartbeat bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.arrivals[from.Unmap()]
	last.packet = now
	if heartbeat {
		last.heartbeat = now
	}
	t.arrivals[from.Unmap()] = last
}
