package standbyprobe

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/readiness"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/sockets"
	"rhid/internal/sys/vrf"
)

// survey is what the host's own tables say at the start of a test.
type survey struct {
	firewall  hostnet.Firewall
	listeners *hostnet.Listeners
	virtual   map[cluster.ServicePort]bool // the targets that IPVS takes
	vrf       vrf.Device
}

func (t Target) hostPort() hostnet.Port { return hostnet.Port{VIP: t.VIP, Number: t.Port, UDP: t.UDP} }

func takeSurvey(view *hostnet.View, in vrf.Name, targets []Target) (s *survey, err error) {
	fresh := hostnet.Since(time.Now())
	s = &survey{listeners: view.Listeners(fresh), virtual: map[cluster.ServicePort]bool{}}
	for _, t := range targets {
		s.virtual[t.ServicePort], err = view.IsVirtualService(t.hostPort(), fresh)
		if err = errors.Join(err, s.listeners.Of(t.UDP).Err); err != nil {
			return nil, err
		}
	}
	view.ReadPresumedTables()
	if s.firewall, err = view.Firewall(fresh); err != nil {
		return nil, err
	}
	s.vrf, err = in.Find()
	return s, err
}

// whyNotProbe returns the reason for which no probe may be sent to a target, or "".
func (s *survey) whyNotProbe(t Target) cluster.StandbyFinding {
	switch {
	case s.virtual[t.ServicePort]:
		return readiness.IPVS
	case t.NeverLocal:
		return readiness.NotBound
	}
	return ""
}

// foregoneFinding returns the finding for a link if no fate of a probe could change it, and otherwise "".
// Such a probe is not sent, because it would only fill the firewall's log.
func (s *survey) foregoneFinding(t Target, link int) cluster.StandbyFinding {
	differsAfterTakeover := !t.AlwaysLocal && s.firewall.AsksIfLocal(t.VIP)
	switch listens := s.listens(t, link); {
	case listens && differsAfterTakeover:
		return readiness.AddressType
	case listens:
		return ""
	case s.firewall.TransparentProxy, s.firewall.MayRedirect && differsAfterTakeover:
		return readiness.Redirected
	case s.firewall.MayRedirect: // A probe can show that no rule redirects this port.
		return ""
	default:
		return s.missingListener(t)
	}
}

// judge combines the fate of a probe on a link with what the host's tables say.
func (s *survey) judge(t Target, link int, probe cluster.StandbyFinding) cluster.StandbyFinding {
	switch {
	case s.listens(t, link):
		return probe
	case probe == cluster.StandbyAccepts:
		return s.missingListener(t)
	default:
		return readiness.Redirected
	}
}

// listens reports whether a socket takes the clients that arrive on a link.
func (s *survey) listens(t Target, link int) bool {
	return slices.ContainsFunc(s.listeners.At(t.hostPort()), func(socket sockets.Socket) bool {
		return slices.Contains([]int{0, link, s.vrf.Index}, socket.Interface)
	})
}

// missingListener returns the finding for a port at which no socket and no rule takes the clients.
func (s *survey) missingListener(t Target) cluster.StandbyFinding {
	if !t.AlwaysLocal && bindsEachAddress(s.listeners.Of(t.UDP).OnPort(t.Port), t.VIP) {
		return readiness.BindsLater
	}
	return cluster.StandbyNoListener
}

// bindsEachAddress recognises a server like BIND by its sockets on both the loopback address and another one.
func bindsEachAddress(listeners []sockets.Socket, vip netip.Prefix) bool {
	var onLoopback, onOther bool
	for _, socket := range listeners {
		if address := socket.Local.Addr(); address.Is4() == vip.Addr().Is4() {
			onLoopback = onLoopback || address.IsLoopback()
			onOther = onOther || address.IsGlobalUnicast()
		}
	}
	return onLoopback && onOther
}
