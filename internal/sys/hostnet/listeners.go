package hostnet

import (
	"maps"
	"slices"
	"sync"

	"rhid/internal/sys/sockets"
	"rhid/internal/sys/sysctl"
	"rhid/internal/sys/vrf"
)

// Listeners are the host's sockets that wait for clients, at one moment. In the zero value nothing is known.
type Listeners struct{ TCP, UDP ProtocolListeners }

// ProtocolListeners are the listeners of one protocol.
type ProtocolListeners struct {
	// Listed means that the kernel has listed the sockets, for which it needs a module. Otherwise Err says why not.
	Listed bool
	Err    error

	// FullPorts has the numbers of the ports at which some accept queue is full.
	FullPorts []uint16

	byPort map[uint16][]sockets.Socket

	vrf          vrf.Name                // of the VIPs
	takesUnbound bool                    // A socket that is bound to no device gets the packets of that VRF.
	vrfOfLink    map[int]func() vrf.Name // It has the devices that sockets are bound to, and looks each up when first asked.
}

// Listeners returns the listening sockets. It returns the same pointer until it has read them again.
func (v *View) Listeners(fresh Freshness) *Listeners {
	listeners, _ := v.listeners.get(fresh, func() (*Listeners, error) { //nolint:errcheck // each protocol has its own error
		eachTCP := func(visit func(sockets.Socket)) error { return sockets.EachTCP(sockets.Listening, visit) }
		return &Listeners{TCP: listProtocol(v.vrf, "tcp", eachTCP), UDP: listProtocol(v.vrf, "udp", sockets.EachUDP)}, nil
	})
	return listeners
}

func listProtocol(in vrf.Name, protocol string, each func(visit func(sockets.Socket)) error) ProtocolListeners {
	l := ProtocolListeners{byPort: map[uint16][]sockets.Socket{}, vrf: in, vrfOfLink: map[int]func() vrf.Name{}}
	l.takesUnbound = in == "" || sysctl.Read("net/ipv4/"+protocol+"_l3mdev_accept") == "1"
	l.Err = each(func(s sockets.Socket) {
		l.byPort[s.Local.Port()] = append(l.byPort[s.Local.Port()], s)
		if s.QueueFull {
			l.FullPorts = append(l.FullPorts, s.Local.Port())
		}
		if index := s.Interface; index != 0 && l.vrfOfLink[index] == nil {
			l.vrfOfLink[index] = sync.OnceValue(func() vrf.Name { return vrf.OfLink(index) })
		}
	})
	l.Listed = l.Err == nil
	return l
}

// Of returns the listeners of UDP, or of TCP.
func (l *Listeners) Of(udp bool) *ProtocolListeners {
	if udp {
		return &l.UDP
	}
	return &l.TCP
}

// At returns the sockets that get the packets for a port. A socket in another VRF than the VIP's gets none.
func (l *Listeners) At(port Port) (found []sockets.Socket) {
	protocol := l.Of(port.UDP)
	for _, s := range protocol.byPort[port.Number] {
		if s.Accepts(port.VIP) && protocol.isInVRF(s) {
			found = append(found, s)
		}
	}
	return found
}

// IsBoundToLink reports whether a port has listeners, and each takes packets from one link only, as after HAProxy's `bind … interface`.
func (l *Listeners) IsBoundToLink(port Port) bool {
	found := l.At(port)
	if len(found) == 0 || slices.ContainsFunc(found, func(s sockets.Socket) bool { return s.Interface == 0 }) {
		return false
	}
	wholeVRF, _ := l.Of(port.UDP).vrf.Find() //nolint:errcheck // no socket is bound to a VRF that does not exist
	return !slices.ContainsFunc(found, func(s sockets.Socket) bool { return s.Interface == wholeVRF.Index })
}

// HasInOtherVRF reports whether a socket would get the packets for a port, if it were in the VIP's VRF.
func (l *Listeners) HasInOtherVRF(port Port) bool {
	protocol := l.Of(port.UDP)
	isElsewhere := func(s sockets.Socket) bool { return s.Accepts(port.VIP) && !protocol.isInVRF(s) }
	return slices.ContainsFunc(protocol.byPort[port.Number], isElsewhere)
}

func (l *ProtocolListeners) isInVRF(s sockets.Socket) bool {
	if s.Interface == 0 {
		return l.takesUnbound
	}
	return l.vrfOfLink[s.Interface]() == l.vrf
}

// OnPort returns all sockets with a port number, whatever their address and VRF. The result must not be modified.
func (l *ProtocolListeners) OnPort(number uint16) []sockets.Socket { return l.byPort[number] }

// Ports returns the numbers of the ports that have a socket, in order.
func (l *ProtocolListeners) Ports() []uint16 { return slices.Sorted(maps.Keys(l.byPort)) }
