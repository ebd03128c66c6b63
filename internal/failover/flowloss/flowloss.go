// Package flowloss compares the nodes' surveys of one VIP, and concludes which share of the new connections fail, and where. A survey sends
// service probes from many source ports, so that each probe is a different flow. The package's functions are pure. The failover rules and
// the reports for operators both use them, so that the two cannot disagree.
//
// A firewall rule drops every probe from one address, whereas a broken link in a bond (a link aggregation) drops some flows and passes
// others. Only the second is a flow loss; see [cluster.FlowSurvey].
//
// # Terms
//
//   - The server of a node is the announcer at which that node's probes arrive.
//   - A node's link is lossy if it loses some of the flows that the node sends to its routers and back.
//   - An observer is a node that has measured the loss at a server other than itself, over a link that is not lossy.
package flowloss

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"rhid/cluster"
)

// Witness is what one live node reports about the VIP.
type Witness struct {
	name, site    string
	announces     bool
	handsOver     bool // The node hands over or is a backup, so its route has the worst rank.
	conntrackFull bool
	reaches       []string
	survey        cluster.FlowSurvey
}

// NewWitness reads a node's report on a VIP. A node that only waits for the end of its handover does not count as an announcer here,
// because its route attracts no clients.
func NewWitness(name, site string, state *cluster.ServiceState, vip netip.Prefix) Witness {
	path, _ := state.PathTo(vip)
	isLeaving := state.Handover == cluster.HandoverAwaitingProof
	return Witness{
		name: name, site: site, announces: state.IsExported() && !isLeaving, conntrackFull: state.ConntrackFull,
		handsOver: state.Handover != cluster.HandoverNone, reaches: path.Nodes, survey: path.Survey,
	}
}

// Reports has the reports of all live nodes.
type Reports struct {
	Witnesses []Witness
	// SpreadsFlows means that the routers divide the flows between several announcers (ECMP). Lost probes then do not show which announcer
	// fails.
	SpreadsFlows bool
}

// IsReported reports whether a node says that its probes from many source ports have lost some flows, or that it announces with a full
// conntrack table. Nothing else in this package finds a loss unless this is true for some node.
func IsReported(state *cluster.ServiceState) bool {
	isLossy := func(path cluster.Path) bool { return path.Survey.IsLossy() }
	return slices.ContainsFunc(state.Paths, isLossy) || (state.ConntrackFull && state.Announcing)
}

// Place is where flows are lost.
type Place uint8

// These are the places where flows can be lost, from the least to the most certain. The server is the announcer that the flows go to.
const (
	Nowhere   Place = iota
	OnTheWay        // on the path between some of the probing nodes and the server
	AtSite          // on the link of every node of one site, and so probably at its routers or switches
	AtServer        // at the server, because its site peers lose flows too, like every node that measures the loss
	OnLink          // on the server's own link
	Conntrack       // in the server's conntrack table, which is full
)

// SinglesOutServer reports whether the flows are lost at the announcer's own host or link, and not elsewhere in the network.
func (p Place) SinglesOutServer() bool { return p >= AtServer }

// Loss is a share of the new connections to a port that fail. The zero value means no loss.
type Loss struct {
	Place   Place
	Node    string // the announcer that the failing connections go to; empty if it is not known
	Site    string // the site of the clients
	Port    uint16
	Percent int // 0 if the loss is too small to measure
}

// Share returns, for example, "about 50 % of new connections".
func (l Loss) Share() string {
	const step = 5
	switch l.Percent {
	case 0:
		return "some new connections"
	case 100:
		return "all new connections"
	default:
		return fmt.Sprintf("about %d %% of new connections", min((l.Percent+step/2)/step*step, 100-step))
	}
}

// String says what fails, and what has been seen of the cause.
func (l Loss) String() string {
	what := fmt.Sprintf("%s to port %d", l.Share(), l.Port)
	switch l.Place {
	case Conntrack:
		return fmt.Sprintf("%s fail at %s, whose conntrack table is full", what, l.Node)
	case OnLink:
		return fmt.Sprintf("%s fail at %s, whose link to the routers loses some flows and passes others", what, l.Node)
	case AtServer:
		return fmt.Sprintf("%s fail at %s, also from its own site", what, l.Node)
	case AtSite:
		return fmt.Sprintf("%s probably fail from site %s to %s: every node there loses flows to its routers", what, l.Site, l.server())
	default:
		return fmt.Sprintf("%s fail from site %s to %s", what, l.Site, l.server())
	}
}

func (l Loss) server() string { return cmp.Or(l.Node, "the VIP") }

// In returns the loss that the clients of a site experience.
func (r Reports) In(site string) Loss {
	members := r.where(func(w *Witness) bool { return w.site == site })
	observers := slices.DeleteFunc(slices.Clone(members), func(w *Witness) bool { return !r.seesClientsFail(w) })
	if len(observers) > 0 {
		return r.describe(r.serverOf(observers[0]), site, observers)
	}
	if i := slices.IndexFunc(members, r.failsOnOwnLink); i >= 0 {
		server := members[i]
		observers = r.where(func(w *Witness) bool { return r.serverOf(w) == server && r.seesClientsFail(w) })
		if len(observers) == 0 {
			observers = []*Witness{server}
		}
		return r.describe(server, site, observers)
	}
	if r.LossyLinksOfWholeSite(site) < 2 { // A single node cannot tell its routers from its own bond.
		return Loss{}
	}
	loss := Loss{Place: AtSite, Site: site, Port: members[0].survey.Port, Percent: meanPercent(members)}
	if server := r.serverOf(members[0]); server != nil {
		loss.Node = server.name
	}
	return loss
}

// Worst returns the loss whose place is most certain, among the sites' losses for which the function `matches` is true.
func (r Reports) Worst(matches func(Loss) bool) (worst Loss) {
	for i := range r.Witnesses {
		if loss := r.In(r.Witnesses[i].site); loss.Place > worst.Place && matches(loss) {
			worst = loss
		}
	}
	return worst
}

// HasLossyLink reports whether a node has found that its own link to the routers loses some flows and passes others.
func (r Reports) HasLossyLink(node string) bool {
	return len(r.where(func(w *Witness) bool { return w.name == node && w.survey.Link == cluster.LinkLossy })) > 0
}

// IsSoleObserver reports whether a node loses some of its flows to an announcer, although another node's flows take the same path without a
// loss.
func (r Reports) IsSoleObserver(node string) bool {
	return len(r.where(func(w *Witness) bool {
		return w.name == node && r.isObserver(w) && w.survey.LostPercent > 0 && w.survey.LostPercent < 100 && r.isContradicted(w)
	})) > 0
}

// PortToSurvey returns the port that this node should probe from many source ports, to confirm a loss that another node reports. It returns
// 0 if there is none. A standby's loss needs no confirmation if the standby has found that its own link loses flows. If an announcer's
// conntrack table is full, every port is affected, so the service's first port is used.
func (r Reports) PortToSurvey(self string, ports []uint16) uint16 {
	for i := range r.Witnesses {
		w := &r.Witnesses[i]
		if w.name != self && w.survey.IsLossy() && (w.announces || w.survey.Link != cluster.LinkLossy) {
			return w.survey.Port
		}
	}
	isFull := func(w *Witness) bool { return w.name != self && w.announces && w.conntrackFull }
	if len(ports) > 0 && len(r.where(isFull)) > 0 {
		return ports[0]
	}
	return 0
}

func (r Reports) describe(server *Witness, site string, observers []*Witness) Loss {
	loss := Loss{Place: OnTheWay, Node: server.name, Site: site, Port: observers[0].survey.Port, Percent: meanPercent(observers)}
	switch {
	case server.conntrackFull:
		loss.Place = Conntrack
	case r.failsOnOwnLink(server):
		loss.Place = OnLink
	case server.site == site:
		loss.Place = AtServer
	}
	return loss
}

// seesClientsFail reports whether a node's loss shows that the clients in the node's site have the same loss.
//
// Two losses do not count here: a loss of all new flows, which a filter against probes may cause, and any loss with ECMP, which a dead
// announcer may cause. The rules for lost probes handle those. Both do count if the announcer's conntrack table is full, which explains
// them. If a node cannot test its own link, its loss counts only if a second node has the same loss.
func (r Reports) seesClientsFail(w *Witness) bool {
	if !r.isObserver(w) || w.survey.LostPercent == 0 {
		return false
	}
	server := r.serverOf(w)
	if server.conntrackFull {
		return true
	}
	agrees := func(other *Witness) bool { return other != w && other.survey.IsLossy() && r.serverOf(other) == server }
	isCredible := w.survey.Link == cluster.LinkClean || len(r.where(agrees)) > 0
	return isCredible && w.survey.LostPercent < 100 && !r.SpreadsFlows && !r.isContradicted(w)
}

// isContradicted reports whether another node's flows reach the same announcer over the same path without a loss. The path is the same if
// the other node is in the site of w, or if the announcer is in the site of w.
func (r Reports) isContradicted(w *Witness) bool {
	server := r.serverOf(w)
	return !r.SpreadsFlows && slices.ContainsFunc(r.observersOf(server), func(other *Witness) bool {
		return other.survey.LostPercent == 0 && (other.site == w.site || w.site == server.site)
	})
}

// failsOnOwnLink reports whether w is an announcer whose own link loses some flows. The result is false if other nodes have measured their
// flows to w and have lost none, because the clients are then not affected. With ECMP those measurements are ignored.
func (r Reports) failsOnOwnLink(w *Witness) bool {
	if !w.announces || w.survey.Link != cluster.LinkLossy {
		return false
	}
	observers := r.observersOf(w)
	return len(observers) == 0 || r.SpreadsFlows || meanPercent(observers) > 0
}

// LossyLinksOfWholeSite counts the nodes of a site whose links lose flows. It returns 0 unless that is all of them, and none announces.
func (r Reports) LossyLinksOfWholeSite(site string) int {
	lossy := r.where(func(w *Witness) bool { return w.site == site && w.survey.Link == cluster.LinkLossy })
	others := r.where(func(w *Witness) bool { return w.site == site && w.reaches != nil && w.survey.Link != cluster.LinkLossy })
	if len(lossy) == 0 || len(others) > 0 || meanPercent(lossy) == 0 || slices.ContainsFunc(lossy, announces) {
		return 0
	}
	return len(lossy)
}

func (r Reports) isObserver(w *Witness) bool {
	server := r.serverOf(w)
	return w.survey.Measured && w.survey.Link != cluster.LinkLossy && server != nil && server != w
}

func (r Reports) observersOf(server *Witness) []*Witness {
	return r.where(func(w *Witness) bool { return r.isObserver(w) && r.serverOf(w) == server })
}

// serverOf returns the announcer at which a node's probes arrive, or nil if that is not known. The answers to the path probes normally name
// that announcer. But the path probes are a single flow, which may be one of the lost flows. The likeliest announcer is then returned.
func (r Reports) serverOf(w *Witness) *Witness {
	announcers := r.where(announces)
	if i := slices.IndexFunc(announcers, func(a *Witness) bool { return a.conntrackFull }); i >= 0 && r.SpreadsFlows {
		return announcers[i]
	}
	likely := r.where(func(a *Witness) bool { return a.announces && a.site == w.site })
	switch {
	case len(w.reaches) > 0:
		likely = r.where(func(a *Witness) bool { return a.announces && slices.Contains(w.reaches, a.name) })
	case len(likely) == 0:
		likely = announcers
	}
	if len(likely) > 1 {
		likely = slices.DeleteFunc(likely, func(a *Witness) bool { return a.handsOver })
	}
	if len(likely) != 1 {
		return nil
	}
	return likely[0]
}

func announces(w *Witness) bool { return w.announces }

func (r Reports) where(matches func(*Witness) bool) (found []*Witness) {
	for i := range r.Witnesses {
		if w := &r.Witnesses[i]; matches(w) {
			found = append(found, w)
		}
	}
	return found
}

func meanPercent(all []*Witness) int {
	sum := 0
	for _, w := range all {
		sum += int(w.survey.LostPercent)
	}
	return sum / len(all)
}
