package clientwatch

import (
	"errors"
	"log/slog"
	"net/netip"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/conntrack"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/sysctl"
)

// deliveries finds out what this host does with the datagrams that the tap has seen on a link.
// Raw sockets show those that it delivers locally, and conntrack and IPVS show those that it passes on.
type deliveries struct {
	log  *slog.Logger
	raw  map[int]*capture.UDPSocket // by address family; it lacks a family whose local deliveries cannot be seen
	view *hostnet.View
}

// openDeliveries never fails. Without a raw socket, a datagram on the link counts as arrived.
func openDeliveries(log *slog.Logger, view *hostnet.View, f *filter) *deliveries {
	d := &deliveries{log: log, view: view, raw: map[int]*capture.UDPSocket{}}
	if sysctl.Read("net/ipv4/raw_l3mdev_accept") == "0" { // A raw socket would miss the datagrams of a VRF.
		return d
	}
	for _, family := range []int{unix.AF_INET, unix.AF_INET6} {
		socket, err := capture.OpenUDP(family, f.deliveryProgram(family))
		if err != nil {
			log.Debug("cannot tell whether datagrams pass the firewall", "error", err)
			continue
		}
		d.raw[family] = socket
	}
	return d
}

func (d *deliveries) close() {
	for _, socket := range d.raw {
		socket.Close()
	}
}

func (d *deliveries) refilter(f *filter) (err error) {
	for family, socket := range d.raw {
		err = errors.Join(err, socket.Filter(f.deliveryProgram(family)))
	}
	return err
}

// read returns the datagrams that have been delivered locally since the last call.
// The raw sockets get a part of what the packet socket gets, so the latter reports any overrun.
func (d *deliveries) read() (delivered []capture.Datagram, err error) {
	for _, socket := range d.raw {
		for range maxRead {
			datagram, ok, err := socket.Read()
			if err != nil {
				return nil, err
			}
			if !ok {
				break
			}
			delivered = append(delivered, datagram)
		}
	}
	return delivered, nil
}

// isPassedOn reports whether a datagram goes where the raw sockets cannot see it. In doubt it does, so that
// a table that cannot be read moves no service.
func (d *deliveries) isPassedOn(datagram capture.Datagram) bool {
	family := unix.AF_INET6
	if datagram.Dst.Addr().Is4() {
		family = unix.AF_INET
	}
	if d.raw[family] == nil || d.isVirtualService(datagram.Dst) {
		return true
	}
	translated, err := conntrack.IsTranslatedUDP(datagram.Dst, datagram.Src)
	if err != nil {
		d.log.Debug("cannot tell whether datagrams pass the firewall", "error", err)
	}
	return translated || err != nil
}

func (d *deliveries) isVirtualService(server netip.AddrPort) bool {
	port := hostnet.Port{VIP: netip.PrefixFrom(server.Addr(), server.Addr().BitLen()), Number: server.Port(), UDP: true}
	isVirtual, _ := d.view.IsVirtualService(port, hostnet.Within(socketsInterval)) //nolint:errcheck // searchConnections logs it
	return isVirtual
}
