package delivery

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// failingBehindProxy returns the evidence that a proxy accepts the clients of a port, and cannot connect them to a server. Nodes is empty
// if there is no such evidence. The argument `working` has the nodes at which the port seems to work, which a handshake is enough for.
func (v *siteView) failingBehindProxy(p port, working []string) control.Evidence {
	e := control.Evidence{Basis: control.BasisClientsFail}
	someAreServed := false
	for _, w := range v.servers {
		if p.udp {
			continue
		}
		for _, failure := range w.State.OutagesBehindProxy() {
			if len(failure.Ports) == 0 || slices.Contains(failure.Ports, p.number) {
				e.Nodes = append(e.Nodes, w.Name)
				e.Cause = alarm.Cause(failure.Cause)
				someAreServed = someAreServed || failure.Partial
				break
			}
		}
	}
	servedElsewhere := slices.ContainsFunc(working, func(node string) bool { return !slices.Contains(e.Nodes, node) })
	e.State = DownIf(!someAreServed && !servedElsewhere)
	return e
}

// isLeavingFailedServers reports whether a node whose clients fail behind its proxy still announces. Its successor may have the same fault,
// and needs a moment to notice.
func (v *siteView) isLeavingFailedServers() bool {
	return slices.ContainsFunc(v.all, func(w Witness) bool {
		isOutage := func(f cluster.ProxyFailure) bool { return !f.Since.IsZero() }
		return w.State.Announcing && w.State.Handover != cluster.HandoverNone && slices.ContainsFunc(w.State.BehindProxy, isOutage)
	})
}
