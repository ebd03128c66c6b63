package doctor

import (
	"net/netip"
	"time"

	"rhid/internal/sys/prose"
	"rhid/internal/sys/sockets"
)

// keepaliveSetupTime is how long a proxy may take to turn on the keepalives of a connection that it has accepted.
const keepaliveSetupTime = 500 * time.Millisecond

// checkKeepalives finds a proxy that sends its clients no TCP keepalives. It never notices a client that has gone, so a drain counts
// that connection, and waits for it.
func (h *Host) checkKeepalives(r *report) {
	if !h.keepsConnections() {
		return
	}
	wait := func() { time.Sleep(keepaliveSetupTime) } //nolint:forbidigo // An examination has no context, and this wait is brief.
	lacking, err := addressesWithoutKeepalives(h.isClientOfVIP, wait)
	if err == nil { // checkListeners reports a kernel that cannot list sockets.
		h.reportMissingKeepalives(r, lacking)
	}
}

// isClientOfVIP reports whether a connection leads from another host to a VIP.
func (h *Host) isClientOfVIP(s sockets.Socket) bool {
	if s.Remote.Addr().IsLoopback() || s.Remote.Addr() == s.Local.Addr() {
		return false
	}
	for _, vip := range h.eachVIP {
		if vip.Contains(s.Local.Addr()) {
			return true
		}
	}
	return false
}

// addressesWithoutKeepalives returns the local addresses of the chosen connections that have no keepalives, both before and after a wait.
// A proxy turns them on only after it has accepted a connection, so a single look would accuse every busy proxy now and then.
func addressesWithoutKeepalives(isChosen func(sockets.Socket) bool, wait func()) (map[netip.Addr]bool, error) {
	before, err := connectionsWithoutTimer(isChosen)
	if err != nil || len(before) == 0 {
		return nil, err
	}
	wait()
	after, err := connectionsWithoutTimer(func(s sockets.Socket) bool { return before[s.Cookie()].IsValid() })
	lacking := map[netip.Addr]bool{}
	for _, address := range after {
		lacking[address] = true
	}
	return lacking, err
}

// connectionsWithoutTimer returns the local address of each chosen connection that is accepted and has no timer, by its cookie.
func connectionsWithoutTimer(isChosen func(sockets.Socket) bool) (map[uint64]netip.Addr, error) {
	found := map[uint64]netip.Addr{}
	err := sockets.EachTCP(sockets.Established, func(s sockets.Socket) {
		if s.Owned && !s.HasTimer && isChosen(s) {
			found[s.Cookie()] = s.Local.Addr()
		}
	})
	return found, err
}

func (h *Host) reportMissingKeepalives(r *report, lacking map[netip.Addr]bool) {
	var services []string
	isAsked := false
	for s, vip := range h.eachVIP {
		for address := range lacking {
			if s.KeepsConnections() && vip.Contains(address) {
				services = append(services, s.Name)
				isAsked = isAsked || s.Conf.AsksToKeepConnections()
			}
		}
	}
	if services != nil {
		r.add(noteUnless(isAsked), "no-keepalives", `ss -tno state established # in HAProxy, add "option clitcpka" and "clitcpka-idle 60s"`,
			"the proxy sends no TCP keepalives to the clients of %s, so a drain also counts the connections of clients that have gone",
			prose.List(sortedSet(services), maxNamed))
	}
}
