package doctor

import (
	"slices"

	"rhid/internal/api/control"
	"rhid/internal/sys/hostnet"
)

// checkOtherProgram finds a VIP that keepalived or the like has on one of this host's LAN links.
func (h *Host) checkOtherProgram(r *report) {
	addresses, _ := hostnet.ReadLANAddresses(h.Model.VRF) //nolint:errcheck // an interrupted list is still of use
	for s, vip := range h.eachVIP {
		i := slices.IndexFunc(addresses, func(a hostnet.LANAddress) bool { return vip.IsSingleIP() && a.Prefix.Addr() == vip.Addr() })
		if i >= 0 && s.Binds() {
			r.warn(control.HostOtherProgram, "systemctl disable --now keepalived # on every node, once rhid status shows that the service is up",
				"another program has %s of service %s on %s, so no other node announces it before this one has",
				vip.Addr(), s.Name, addresses[i].Interface)
		}
	}
}

// OtherPrograms returns a finding for each service that the cluster leaves to keepalived or the like.
func OtherPrograms(status *control.Status, node string) []control.Finding {
	r := report{node: node}
	for i := range status.Services {
		s := &status.Services[i]
		if slices.ContainsFunc(s.Evidence, func(e control.Evidence) bool { return e.Basis == control.BasisOtherProgram }) {
			r.warn(control.HostOtherProgram, "rhid explain "+Quote(s.Name)+" # then go live on the host that has the address",
				"no node announces service %s, because another program such as keepalived has its VIP", s.Name).setService(s.Name)
		}
	}
	return r.public()
}
