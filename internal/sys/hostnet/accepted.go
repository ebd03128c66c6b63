package hostnet

import (
	"net/netip"
	"time"

	"rhid/internal/sys/sockets"
)

// Accepted has one TCP connection for each local address and port at which a listener has accepted some. That is an open connection
// if there is one, and otherwise one that was closed recently. It must not be modified.
type Accepted map[netip.AddrPort]sockets.Socket

// Accepted walks the kernel's whole table of sockets, unless the last walk is fresh enough. The result is empty if the kernel does
// not list its sockets.
func (v *View) Accepted(fresh Freshness) Accepted {
	accepted, _ := v.accepted.get(fresh, func() (Accepted, error) { //nolint:errcheck // A failed walk finds no connections.
		listeners := v.Listeners(Within(time.Second))
		found := Accepted{}
		err := sockets.EachTCP(sockets.Connected|sockets.Closed, func(s sockets.Socket) {
			wasAccepted := s.Owned || s.State == sockets.Closed
			if wasAccepted && len(listeners.TCP.OnPort(s.Local.Port())) > 0 && !found[s.Local].Owned {
				found[s.Local] = s
			}
		})
		return found, err
	})
	return accepted
}
