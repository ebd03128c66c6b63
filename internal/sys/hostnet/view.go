// Package hostnet answers rhid's questions about the host's network stack: who takes the packets for a VIP's port, what
// the firewall does, and which networks are local. The client watch, the standby probes, the announcer and doctor all
// ask here, so that they cannot disagree.
//
// Every answer describes the host as its operator has set it up: it leaves out the objects that package owned lists.
// All reads happen in the network namespace of the calling thread.
package hostnet

import (
	"net/netip"
	"slices"

	"rhid/internal/sys/ipvs"
	"rhid/internal/sys/vrf"
)

// Port is a TCP or UDP port of a VIP.
type Port struct {
	VIP    netip.Prefix
	Number uint16
	UDP    bool
}

// View caches the answers that are asked for repeatedly. A daemon has one, which its parts share. It reads only on demand,
// and is safe for concurrent use. Its methods wait for the kernel, so the daemon's loop must not call them.
type View struct {
	vrf vrf.Name

	listeners       cache[*Listeners]
	accepted        cache[Accepted]
	virtualServices cache[[]ipvs.Service]
	firewall        cache[Firewall]
	firewallReader  firewallReader
	translations    translations
}

// NewView returns the view of a host whose VIPs are in a VRF.
func NewView(in vrf.Name) *View { return &View{vrf: in} }

// VirtualServices returns the services of IPVS. The result must not be modified.
func (v *View) VirtualServices(fresh Freshness) ([]ipvs.Service, error) {
	return v.virtualServices.get(fresh, ipvs.Services)
}

// IsVirtualService reports whether IPVS takes the packets for a port. A service that a firewall mark selects may take any.
func (v *View) IsVirtualService(port Port, fresh Freshness) (bool, error) {
	services, err := v.VirtualServices(fresh)
	return slices.ContainsFunc(services, func(s ipvs.Service) bool {
		selectsByMark := !s.Address.IsValid()
		hasPort := s.UDP == port.UDP && (s.Port == 0 || s.Port == port.Number)
		return selectsByMark || (port.VIP.Contains(s.Address) && hasPort)
	}), err
}

// MayPassOn reports whether IPVS, DNAT or a transparent proxy may take the packets for a port that has no listener.
// If a table cannot be read, they may.
func (v *View) MayPassOn(port Port, fresh Freshness) bool {
	if isVirtual, err := v.IsVirtualService(port, fresh); isVirtual || err != nil {
		return true
	}
	firewall, err := v.Firewall(fresh)
	return firewall.MayRedirect || err != nil
}
