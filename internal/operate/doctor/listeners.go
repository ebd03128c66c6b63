package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/sysctl"
)

func (h *Host) view() *hostnet.View {
	if h.View == nil {
		h.View = hostnet.NewView(h.Model.VRF)
	}
	return h.View
}

// listeners returns the sockets that wait for clients now.
func (h *Host) listeners() *hostnet.Listeners { return h.view().Listeners(hostnet.Since(time.Now())) }

// checkListeners finds the ports of VIPs on which nothing listens. This matters most on a standby, which service
// probes never reach.
func (h *Host) checkListeners(r *report, rules firewall) {
	fresh := hostnet.Since(time.Now())
	listeners := h.view().Listeners(fresh)
	_, ipvsErr := h.view().VirtualServices(fresh)
	if err := errors.Join(listeners.TCP.Err, ipvsErr); err != nil {
		r.unchecked("the listeners", err)
		return
	}
	h.checkUDPSources(r, rules)
	for s, vip := range h.eachVIP {
		for _, port := range s.Ports() {
			at := hostnet.Port{VIP: vip, Number: port}
			isVirtual, _ := h.view().IsVirtualService(at, fresh) //nolint:errcheck // it is reported above
			if len(listeners.At(at)) > 0 || isVirtual || rules.translates(vip, port) {
				continue
			}
			if listeners.HasInOtherVRF(at) {
				r.problem("no-listener", "ss -ltnp # have the load balancer bind to that VRF's device, or start it with ip vrf exec",
					"the listener for %s is not in VRF %s, so service %s would refuse its clients here",
					netip.AddrPortFrom(vip.Addr(), port), cmp.Or(h.vrf.Name, "default"), s.Name).Service = s.Name
				continue
			}
			severity := control.SeverityProblem
			if !s.Binds() { // the VIP may end elsewhere, as in a container
				severity = control.SeverityWarning
			}
			finding := r.add(severity, "no-listener", "ss -ltnp # shows which programs listen, and on which addresses",
				"nothing listens on %s, so service %s would refuse its clients here", netip.AddrPortFrom(vip.Addr(), port), s.Name)
			finding.Service = s.Name
			finding.Advice = explainMissingListener(vip)
		}
	}
}

// explainMissingListener names ip_nonlocal_bind only if the host lacks it.
func explainMissingListener(vip netip.Prefix) string {
	const advice = "The load balancer has probably stopped, or its configuration lacks this port. " +
		"It must listen on the VIP or on all addresses."
	setting := "net/ipv6/ip_nonlocal_bind"
	if vip.Addr().Is4() {
		setting = "net/ipv4/ip_nonlocal_bind"
	}
	if sysctl.Read(setting) == "1" {
		return advice
	}
	return advice + " To bind a VIP that the host does not have, it needs the sysctl " + strings.ReplaceAll(setting, "/", ".") + "=1."
}

// checkEnumeratingServers finds a UDP server that binds each address of the host separately, as BIND does. Such a
// server misses a VIP in anyip mode, which is a route and not an address.
func (h *Host) checkEnumeratingServers(r *report) {
	listeners := sync.OnceValue(h.listeners)
	for _, s := range h.Model.Services {
		for _, vip := range s.Wanted(model.RouteAction{}) {
			if vip.Local != announce.LocalAnyIP {
				continue
			}
			for _, port := range listeners().UDP.Ports() {
				if bindsEachAddressBut(listeners(), hostnet.Port{VIP: vip.Prefix, Number: port, UDP: true}) {
					h.reportEnumeratingServer(r, s, vip.Prefix, port)
				}
			}
		}
	}
}

// bindsEachAddressBut reports whether a port is bound to several addresses of the VIP's family, but not to the
// VIP.
func bindsEachAddressBut(listeners *hostnet.Listeners, port hostnet.Port) bool {
	addresses := map[netip.Addr]bool{}
	for _, s := range listeners.Of(port.UDP).OnPort(port.Number) {
		if s.Local.Addr().Is4() == port.VIP.Addr().Is4() {
			addresses[s.Local.Addr()] = true
		}
	}
	return len(addresses) > 1 && len(listeners.At(port)) == 0 && !listeners.HasInOtherVRF(port)
}

func (h *Host) reportEnumeratingServer(r *report, s *model.Service, vip netip.Prefix, port uint16) {
	const evidence = "UDP port %d is bound to several addresses, but not to %s of service %s. " +
		"The program probably binds each address of the host, and a VIP with vip.mode anyip is none of them"
	correction := fmt.Sprintf("ss -ulpn sport = :%d # have that program bind the VIP or the wildcard address, or set vip.mode: address", port)
	hostServices := []uint16{68, 123, 137, 138, 500, 546, 4500, 5353} // DHCP, NTP, NetBIOS, IKE and mDNS
	switch {
	case h.usesPort(s, port):
		r.problem("anyip-listener", correction, evidence, port, vip.Addr(), s.Name).Alarm = true
	case len(s.Conf.Ports) == 0 && !slices.Contains(hostServices, port) && !h.usedByAnyService(port):
		r.warn("anyip-listener", correction, evidence, port, vip.Addr(), s.Name)
	}
}

// usesPort reports that a service lists a port, or that one of its health checks goes there.
func (h *Host) usesPort(s *model.Service, port uint16) bool {
	for i := range h.Model.Specs {
		spec := &h.Model.Specs[i]
		_, checked, _ := net.SplitHostPort(spec.Target) //nolint:errcheck // many targets have no port
		checksPort := checked == strconv.Itoa(int(port)) || (spec.Type == "dns" && port == 53)
		if checksPort && slices.Contains(s.Members, spec.ID) {
			return true
		}
	}
	return slices.Contains(s.Ports(), port)
}

func (h *Host) usedByAnyService(port uint16) bool {
	return slices.ContainsFunc(h.Model.Services, func(s *model.Service) bool { return h.usesPort(s, port) })
}
