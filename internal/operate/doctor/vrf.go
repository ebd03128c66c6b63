package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/vrf"
)

// VRFError returns why no client would be answered in the configured VRF, or nil.
func (h *Host) VRFError() error {
	var r report
	if h.checkVRF(&r) || !r.findings[0].Alarm {
		return nil
	}
	return errors.New(r.findings[0].Sentence())
}

// checkVRF reports whether the routers are in the VRF that the configuration names.
func (h *Host) checkVRF(r *report) bool {
	var err error
	h.layout = vrf.ReadLayout()
	if h.vrf, err = h.Model.VRF.Find(); err != nil {
		r.problem("vrf", "ip vrf show", "%v", err).Alarm = true
		return false
	}
	actual := h.vrfOfRouters()
	if actual == h.vrf.Name || !h.Model.ChangesKernel() {
		return true
	}
	name := func(n vrf.Name) string { return Quote(cmp.Or(string(n), "default")) }
	correction := fmt.Sprintf("ip vrf show # then set vrf: %s in rhid's configuration, and restart it", name(actual))
	const evidence = "the routers are in VRF %s, but rhid would put the VIPs into VRF %s, %s"
	if h.vrf.Name == "" && h.reachesDefaultVRF(actual) {
		r.warn("vrf", correction, evidence, name(actual), name(h.vrf.Name),
			"which works only by the order of the routing rules, and without probes")
	} else {
		r.problem("vrf", correction, evidence, name(actual), name(h.vrf.Name), "where no client would reach them").Alarm = true
	}
	return false
}

// vrfOfRouters returns the configured VRF, unless no router is there and one is known to be in another.
func (h *Host) vrfOfRouters() vrf.Name {
	var found []vrf.Name
	for _, router := range h.Model.Config.RoutersOf(h.Model.Self.Name) {
		if link, err := net.InterfaceByName(cmp.Or(router.Interface, router.Address.Zone())); err == nil {
			found = append(found, h.layout.OfLink(link.Index).Name)
		} else {
			found = append(found, h.layout.OfHostOnLink(router.Address, cmp.Or(h.vrf.Name, h.vrfOfDaemon())))
		}
	}
	if found == nil {
		return cmp.Or(h.vrf.Name, h.vrfOfDaemon())
	}
	if slices.Contains(found, h.vrf.Name) {
		return h.vrf.Name
	}
	return found[0]
}

// vrfOfDaemon returns the VRF in which `ip vrf exec` started the daemon. It returns "" in any other process,
// because an operator's shell often runs in a management VRF, which says nothing about the daemon.
func (h *Host) vrfOfDaemon() vrf.Name {
	if !h.Daemon {
		return ""
	}
	return vrf.OfProcess()
}

// reachesDefaultVRF reports that a packet from another VRF finds the VIPs in the table of local addresses.
func (h *Host) reachesDefaultVRF(from vrf.Name) bool {
	device, _ := from.Find() //nolint:errcheck // it was just listed
	for _, vip := range h.eachVIP {
		rules := listRules(ipaddr.Family(vip.Addr()), device)
		position := func(table int) int {
			return slices.IndexFunc(rules, func(rule netlink.Rule) bool { return rule.Table == table })
		}
		// The VRF's default route, or its unreachable one, ends the search.
		route := routeTo(vip.Addr(), netip.Addr{}, device)
		if position(device.MainTable()) < position(unix.RT_TABLE_LOCAL) && (route == nil || route.Table == device.MainTable()) {
			return false
		}
	}
	return true
}

// vrfOfNode returns the VRF of the node's own address, which gossip and the tunnel use.
func (h *Host) vrfOfNode() vrf.Device {
	device, _ := h.layout.OfAddress(h.Model.Self.Address, "").Find() //nolint:errcheck // it was just listed
	return device
}
