package downtime

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/flowloss"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/view"
	"rhid/internal/sys/times"
	"rhid/services"
)

// This file finds the cause of an outage, among the nodes that had the route when the outage began.
//
// Capability: reporting.

// routeHolders is the nodes that have a route, or have lately had one. A node may withdraw before the others see a sign of its outage.
type routeHolders []routeHolder

type routeHolder struct {
	node   string
	lostAt time.Time // zero while the node has the route
}

// track runs in every evaluation. While no node has a route, it keeps those that had the last ones.
func (all *routeHolders) track(v *view.Service) {
	hasRoute := false
	for _, node := range v.Model.Conf.Order {
		isExported := v.Reported(node).IsExported()
		hasRoute = hasRoute || isExported
		switch i := slices.IndexFunc(*all, func(h routeHolder) bool { return h.node == node }); {
		case i >= 0:
			v.TrackSince(&(*all)[i].lostAt, !isExported)
		case isExported:
			*all = append(*all, routeHolder{node: node})
		}
	}
	*all = slices.DeleteFunc(*all, func(h routeHolder) bool {
		isOld := hasRoute && !h.lostAt.IsZero() && v.Now.Sub(h.lostAt) > 2*longestDetection(v)
		return isOld || !slices.Contains(v.Model.Conf.Order, h.node)
	})
}

// since returns the nodes that have had a route since a time, or else those that had the last ones.
func (all routeHolders) since(start time.Time) []string {
	var recent, earlier []string
	for _, h := range all {
		if h.lostAt.IsZero() || h.lostAt.After(start) {
			recent = append(recent, h.node)
		} else {
			earlier = append(earlier, h.node)
		}
	}
	if recent == nil {
		return earlier
	}
	return recent
}

// symptom is an observation about one node. Each explains those before it: a lost site also looks like a lost node, whose port is lost too.
type symptom int

const (
	noSymptom        symptom = iota
	isSiteUnheard            // Gossip has lost the node's whole site, although the node answers through the routers.
	isLeaving                // The node's daemon stops.
	isDrained                // An operator has drained the node.
	dropsClients             // The routers lead to the node, and its port does not answer.
	losesFlows               // A share of the flows is lost on the way to the node.
	lacksConntrack           // Its full conntrack table loses them.
	hasLossyLink             // Its own link loses them.
	isNotRouted              // The node runs, and the routers do not use its route.
	hasOwnReason             // The node has given up, and only it knows the details; or a drill has failed it.
	failsCheck               // This node's health check fails.
	lacksServers             // Its proxy works, and the servers do not.
	lacksProxy               // Its proxy has exited, hangs or is full.
	lacksRouters             // It has no session, or its gateway forwards nothing.
	isSilent                 // It answers nothing, or has lost its link.
	isSiteSilent             // All nodes of its site answer nothing.
	hasStalledRouter         // This site's nodes reach each other, but not through their router.
	isServiceDrained         // An operator has drained the whole service.
)

// diagnosis collects the evidence for the cause of one outage. The zero value has none.
type diagnosis struct {
	began    time.Time
	suspects []string
	worst    symptom
	blame    control.Blame
}

// observe takes the present evidence. The accountant calls it at each evaluation from the first sign of an outage until it records that.
// Evidence that comes later than the slowest detection is about another fault, and does not replace a cause.
// The argument onset is when the outage began, as far as is known, and resumedAt when this node's latest pause ended.
func (d *diagnosis) observe(v *view.Service, in *Facts, holders routeHolders, onset, resumedAt time.Time) {
	since := onset.Add(-lossTime(v))
	if d.began.IsZero() {
		d.began = v.Now
		d.suspects = holders.since(since)
		if d.suspects == nil { // The service has never had a route.
			d.suspects = []string{v.Node.Self()}
		}
	}
	if d.blame.Cause != "" && v.Now.Sub(d.began) > longestDetection(v) {
		return
	}
	exam := examination{view: v, in: in, since: since, wasPaused: resumedAt.After(since)}
	for _, node := range d.suspects {
		if found := exam.symptomOf(node); found > d.worst {
			d.worst = found
			d.blame = found.blame(node, v.Node.SiteOf(node))
		}
	}
}

// result returns the best explanation so far.
func (d *diagnosis) result() control.Blame { return d.blame }

func (s symptom) blame(node, site string) control.Blame {
	blame := control.Blame{Node: node, Site: site}
	switch s {
	case noSymptom, hasOwnReason:
		return control.Blame{}
	case isServiceDrained:
		return control.Blame{Cause: control.OutageOfDrain}
	case losesFlows: // The flows may be lost in any site.
		return control.Blame{Cause: control.OutageOfRouters}
	case isSiteSilent, isSiteUnheard:
		return control.Blame{Cause: control.OutageOfSite, Site: site}
	case isDrained:
		blame.Cause = control.OutageOfDrain
	case isLeaving, hasLossyLink, isSilent:
		blame.Cause = control.OutageOfNode
	case dropsClients, lacksConntrack:
		blame.Cause = control.OutageOfFirewall
	case isNotRouted, lacksRouters, hasStalledRouter:
		blame.Cause = control.OutageOfRouters
	case failsCheck, lacksProxy:
		blame.Cause = control.OutageOfProxy
	case lacksServers:
		blame.Cause = control.OutageOfServers
	}
	return blame
}

// examination reads the symptoms from one evaluation's observations.
type examination struct {
	view  *view.Service
	in    *Facts
	since time.Time // A silence that began earlier is older than the outage.

	wasPaused bool // This node's process has stood still since then, which also ends its sessions.
}

func (e examination) symptomOf(node string) symptom {
	if e.view.DrainedEverywhere() {
		return isServiceDrained
	}
	state := e.view.Reported(node)
	return max(e.contact(node), e.ownHealth(node), reportedFault(&state), reportedProxyFault(&state), e.delivery(node, &state))
}

// contact looks for a node, a site or a router that has gone silent.
func (e examination) contact(node string) symptom {
	n := e.view.Node
	if !e.in.Network.LinkFailedAt.IsZero() {
		switch {
		case !n.IsRemote(node) && e.reachesSitePeer():
			return hasStalledRouter
		case node == n.Self():
			return isSilent
		}
		return noSymptom // This node sees nothing of the others.
	}
	peer := n.Peer(node)
	switch {
	case peer == nil:
		return noSymptom
	case peer.Liveness == cluster.Left:
		return isLeaving
	}
	return e.silenceOf(peer)
}

// silenceOf tells a peer that has gone silent alone from one whose whole site has.
func (e examination) silenceOf(peer *cluster.NodeView) symptom {
	hasGoneSilent := e.silentSince(peer).After(e.since)
	hasLostSite := e.view.Node.IsRemote(peer.Name) && e.cutOffSince(peer).After(e.since) && e.hasLostSiteOf(peer)
	switch {
	case hasLostSite && hasGoneSilent:
		return isSiteSilent
	case hasLostSite:
		return isSiteUnheard
	case hasGoneSilent:
		return isSilent
	}
	return noSymptom
}

// reachesSitePeer reports whether another node of this site answers, although neither it nor this node is reached through the routers.
func (e examination) reachesSitePeer() bool {
	for peer := range e.view.Node.LivePeers {
		if probes := e.in.Network.ProbesOf(peer.Name); !e.view.Node.IsRemote(peer.Name) && probes.Answers && !probes.UplinkAnswers() {
			return true
		}
	}
	return false
}

// silentSince returns when a peer was last found to have stopped answering, or zero if it answers in some way.
func (e examination) silentSince(peer *cluster.NodeView) time.Time {
	probes := e.in.Network.ProbesOf(peer.Name)
	since := times.Max(probes.SilentSince, probes.UplinkLostAt)
	switch {
	case peer.Liveness != cluster.Alive && !probes.RunsUnheard(): // Gossip may be quicker than the probes.
		return times.Max(since, peer.Since)
	case probes.Answers, probes.UplinkAnswers():
		return time.Time{}
	}
	return since
}

// cutOffSince is silentSince, but it also counts a peer that only gossip has lost. Behind a lost gateway, a node turns to answering
// through its BGP routers, and it may do so before any probe has shown it silent.
func (e examination) cutOffSince(peer *cluster.NodeView) time.Time {
	if peer.Liveness == cluster.Alive {
		return e.silentSince(peer)
	}
	return times.Max(e.silentSince(peer), peer.Since)
}

// hasLostSiteOf reports whether a silent peer's whole site is cut off, and has lost another node or its router at the same time.
func (e examination) hasLostSiteOf(silent *cluster.NodeView) bool {
	probes := e.in.Network.ProbesOf(silent.Name)
	isShared := probes.RouterSeen && probes.RouterLost
	for peer := range e.view.Node.Peers {
		if peer.Site != silent.Site || peer.Name == silent.Name {
			continue
		}
		since := e.cutOffSince(peer)
		if since.IsZero() && peer.Liveness == cluster.Alive {
			return false
		}
		isShared = isShared || since.After(e.since)
	}
	return isShared
}

// ownHealth returns what this node knows about itself before its peers do, or better.
func (e examination) ownHealth(node string) symptom {
	switch in := e.in; {
	case node != e.view.Node.Self():
		return noSymptom
	case e.wasPaused:
		return isSilent
	case in.ProxyExited:
		return lacksProxy
	case in.Disconnected && !e.view.Node.Stopping:
		return lacksRouters
	case in.LacksServers, in.ClientsFailToo:
		return lacksServers
	case !in.UnhealthySince.IsZero() && !e.view.Reported(node).Maintenance:
		return failsCheck
	}
	return noSymptom
}

// reportedFault returns what a node says about its host and its routers.
func reportedFault(state *cluster.ServiceState) symptom {
	switch code := state.Code; {
	case code == services.CodeLinkDown:
		return isSilent
	case code == services.CodeNoRouter, state.LANFault != "":
		return lacksRouters
	case state.Maintenance, code == services.CodeDrained:
		return isDrained
	case state.FailsChecks(), code == services.CodeDrill, code == services.CodeGroupCheck:
		return hasOwnReason
	case state.Refused, state.Undelivered, code == services.CodeNotTaken:
		return isNotRouted
	case code == services.CodeStopping:
		return isLeaving
	}
	return noSymptom
}

// reportedProxyFault returns what a node says about its proxy and the servers.
func reportedProxyFault(state *cluster.ServiceState) symptom {
	isOfProxy := func(f cluster.ProxyFailure) bool {
		return f.Cause == cluster.ProxyStalls || f.Cause == cluster.ProxyLacksSourcePorts
	}
	hasFailed := func(f cluster.ProxyFailure) bool { return !f.Since.IsZero() }
	lacksListener := state.Code == services.CodeNoListener || len(state.NoListener) > 0
	isFull := slices.ContainsFunc(state.Clients, func(c cluster.ClientEvidence) bool { return c.Verdict == cluster.ClientsOverloaded })
	switch {
	case state.ProxyDown, state.LacksProxy, lacksListener, isFull, slices.ContainsFunc(state.BehindProxy, isOfProxy):
		return lacksProxy
	case state.OnBackups, state.Code == services.CodePoolDown, slices.ContainsFunc(state.BehindProxy, hasFailed):
		return lacksServers
	}
	return noSymptom
}

// delivery tells from the probes where the clients of an announcing node are lost.
func (e examination) delivery(node string, state *cluster.ServiceState) (found symptom) {
	if !state.Announcing {
		return noSymptom
	}
	for _, vip := range e.view.VIPs() {
		found = max(found, e.lossOf(vip, node), e.partialLossOf(vip, node))
	}
	return found
}

func (e examination) lossOf(vip netip.Prefix, node string) symptom {
	path := e.in.Observed.Paths[vip]
	isSelf := node == e.view.Node.Self()
	received := e.in.Observed.Received(vip)
	switch {
	case !e.view.Node.IsRemote(node) && e.in.Network.WayOut(vip).Gateway.Lasts():
		return lacksRouters
	case path.PortLost() && slices.Contains(path.Nodes, node):
		return dropsClients
	case isSelf && !path.RouteLost() && path.Raw.Service.Received && e.anySitePeer(vip, cluster.Path.Lost):
		return dropsClients // Service probes are seen to arrive before the host's firewall drops them.
	case !path.RouteLost() || !path.EverAnswered:
		return noSymptom
	case isSelf:
		return isNotRouted
	case !e.in.Network.ProbesOf(node).UplinkAnswers() || len(received) == 0:
		return noSymptom
	case slices.ContainsFunc(received, observed.ReceivedRoute.OfCluster):
		return dropsClients
	}
	return isNotRouted
}

func (e examination) partialLossOf(vip netip.Prefix, node string) symptom {
	if !e.view.LosesFlows() {
		return noSymptom
	}
	switch e.view.FlowReports(vip).Worst(func(l flowloss.Loss) bool { return l.Node == node }).Place {
	case flowloss.Nowhere:
		return noSymptom
	case flowloss.Conntrack:
		return lacksConntrack
	case flowloss.OnLink:
		if e.hasSoundLinkBeside(vip, node) { // Otherwise the other nodes' links may be about to show the same loss.
			return hasLossyLink
		}
	case flowloss.OnTheWay, flowloss.AtSite, flowloss.AtServer:
	}
	return losesFlows
}

// anySitePeer reports whether the function `match` is true for what some live node of this site says about a VIP.
func (e examination) anySitePeer(vip netip.Prefix, match func(cluster.Path) bool) bool {
	for peer := range e.view.Node.LivePeers {
		if path, isKnown := peer.Service(e.view.Name).PathTo(vip); isKnown && !e.view.Node.IsRemote(peer.Name) && match(path) {
			return true
		}
	}
	return false
}

// hasSoundLinkBeside reports whether another node of a node's site has found that its own link loses no flows.
func (e examination) hasSoundLinkBeside(vip netip.Prefix, node string) bool {
	return slices.ContainsFunc(e.view.Model.Conf.Order, func(other string) bool {
		path, _ := e.view.Reported(other).PathTo(vip)
		return e.view.Node.SiteOf(other) == e.view.Node.SiteOf(node) && path.Survey.Link == cluster.LinkClean
	})
}
