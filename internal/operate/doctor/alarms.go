package doctor

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"rhid/announce/forward"
	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/sys/prose"
)

// This file turns alarms into findings, each of which names what is at fault, and not who has seen it.

// clusterView is the cluster as the asked node sees it.
type clusterView struct {
	self   string
	status *control.Status
	cfg    *config.Config
	nodes  []control.Node // all that are configured
	live   []string       // the names of those that are alive, sorted
}

func newClusterView(status *control.Status, cfg *config.Config) *clusterView {
	v := &clusterView{self: status.Node, status: status, cfg: cfg}
	if status.Cluster != nil {
		v.nodes = status.Cluster.Nodes
	}
	v.live = v.namesOf(func(n *control.Node) bool { return n.Liveness == string(cluster.Alive) })
	return v
}

// namesOf returns the names of the nodes that match, sorted.
func (v *clusterView) namesOf(matches func(*control.Node) bool) (names []string) {
	for i := range v.nodes {
		if matches(&v.nodes[i]) {
			names = append(names, v.nodes[i].Name)
		}
	}
	slices.Sort(names)
	return names
}

// node returns the zero value for a name that is not configured.
func (v *clusterView) node(name string) control.Node {
	if i := slices.IndexFunc(v.nodes, func(n control.Node) bool { return n.Name == name }); i >= 0 {
		return v.nodes[i]
	}
	return control.Node{}
}

func (v *clusterView) isLive(name string) bool { return slices.Contains(v.live, name) }

func (v *clusterView) reporter(a *control.Alarm) string { return cmp.Or(a.Node, v.self) }

// alarms returns the alarms that are findings. An isolated node without an OSPF adjacency is cut off, as it is without BGP sessions.
func (v *clusterView) alarms() []control.Alarm {
	alarms := slices.DeleteFunc(slices.Clone(v.status.Alarms), func(a control.Alarm) bool {
		return a.Drill || a.Row().Grade == alarm.GradeOwnCheck
	})
	lacksAdjacency := slices.ContainsFunc(alarms, func(a control.Alarm) bool { return a.Cause == alarm.CauseNoAdjacency && a.Node == "" })
	for i := range alarms {
		if a := &alarms[i]; a.Code == control.AlarmIsolated && a.Node == "" && lacksAdjacency {
			a.Cause = alarm.CauseCutOff
			a.Advice = "" // The catalogue has the advice for this cause.
		}
	}
	return alarms
}

// asSymptoms is control.AsSymptoms, with the service of a foreign route.
func (v *clusterView) asSymptoms(alarms []control.Alarm) []control.Alarm {
	alarms = control.AsSymptoms(alarms)
	for i := range alarms {
		if a := &alarms[i]; a.Code == control.AlarmStranger {
			a.Service = v.serviceWithVIP(a.What)
		}
	}
	return alarms
}

func (v *clusterView) serviceWithVIP(prefix string) string {
	for _, s := range v.cfg.Parts() {
		if slices.ContainsFunc(s.VIPs, func(vip netip.Prefix) bool { return vip.String() == prefix }) {
			return s.Name
		}
	}
	return ""
}

// alarmFinding returns the finding that the catalogue gives a group of alarms.
func (v *clusterView) alarmFinding(g *control.AlarmGroup) control.Finding {
	row := g.Row()
	f := control.Finding{
		Severity: control.FindingSeverity(row.Grade), Code: g.Code, Cause: string(g.Cause), Service: g.Service, Router: g.Router,
		Advice: alarm.AdviceFor("rhid doctor", g.FullAdvice()), Alarm: g.ID(),
	}
	v.blame(&f, g)
	subject := g.BareSubject()
	if subject == f.Node || strings.HasSuffix(f.About, ":"+subject) {
		subject = ""
	}
	f.Evidence = prose.Join(": ", subject, g.Details())
	if title := row.English.Title; g.Service != "" && title != alarm.Lookup(g.Code).English.Title { // The cause has a title of its own.
		f.Evidence = title + "; " + f.Evidence
	}
	arguments := alarm.Arguments{
		Service: Quote(g.Service), Address: Quote(cmp.Or(v.node(f.Node).Address, f.Node)), TunnelDevice: forward.Device,
		GossipPort: v.cfg.Cluster.Port, ProbePort: v.cfg.Cluster.ProbePort, TunnelPort: v.cfg.Tunnel().Port,
	}
	if len(g.Ports) > 0 {
		arguments.AdmitPorts = admitServiceProbes(v.cfg, g.Ports)
	}
	f.Correction = row.Expand(arguments)
	return f
}

// blame sets the nodes of a finding, or what else is at fault.
func (v *clusterView) blame(f *control.Finding, g *control.AlarmGroup) {
	var affected []string
	for i := range g.Members {
		a := &g.Members[i]
		if a.AffectedNode != "" || !control.Shared(a.Code) {
			affected = append(affected, cmp.Or(a.AffectedNode, v.reporter(a)))
		}
	}
	f.Node = v.self
	if affected != nil {
		f.SetNodes(sortedSet(affected)...)
	}
	switch {
	case g.Code == control.AlarmNodeDead:
		f.RunOn = v.self
	case slices.Contains([]string{control.AlarmStranger, control.AlarmSplit, control.AlarmCovered}, g.Code):
		f.About = "vip:" + g.What
	case g.Code == control.AlarmServerDown && g.Cause != alarm.CauseOneNode:
		f.About = "server:" + g.What
	case g.Cause == alarm.CauseEveryFirewall:
		f.SetNodes(sortedSet(slices.Concat(affected, g.InvolvedNodes))...)
	case g.Service != "" && (affected == nil || g.OnlyNamesWitnesses()):
		f.About = "service:" + g.Service
	case affected == nil:
		f.About = "cluster"
	case v.isLostByAllItsNodes(g):
		f.About = "router:" + g.Router
		f.Advice = "Every node of this router has the same fault, so the likely cause is the router, " +
			"or a change that was made on all of these nodes. " + f.Advice
	case g.Code == control.AlarmDegraded && v.includesWholeSite(g.Nodes):
		f.Advice = "Every node of site " + v.node(f.Node).Site + " reports this, so the likely cause is the servers behind these nodes, " +
			"or the network to them, and not the nodes themselves. " + f.Advice
	}
}

// includesWholeSite reports whether some nodes include all live nodes of the first one's site, and that site has several.
func (v *clusterView) includesWholeSite(nodes []string) bool {
	site := v.node(nodes[0]).Site
	members := v.namesOf(func(n *control.Node) bool { return n.Site == site && v.isLive(n.Name) })
	return site != "" && len(members) > 1 && !slices.ContainsFunc(members, func(name string) bool { return !slices.Contains(nodes, name) })
}

// isLostByAllItsNodes reports whether several nodes have lost their session with a router, and no live node still has one.
func (v *clusterView) isLostByAllItsNodes(g *control.AlarmGroup) bool {
	if len(g.Nodes) < 2 || (g.Code != control.AlarmNeighbourDown && g.Code != control.AlarmBFDDown) {
		return false
	}
	return slices.Equal(g.Nodes, slices.DeleteFunc(slices.Clone(v.live), func(node string) bool { return !v.hasRouter(node, g.Router) }))
}

func (v *clusterView) hasRouter(node, name string) bool {
	return slices.ContainsFunc(v.cfg.RoutersOf(node), func(r config.Router) bool { return cmp.Or(r.Name, r.Address.String()) == name })
}

// concludeSiteRouters finds that this node's site is cut off, so that the other sites only seem to be lost.
func (v *clusterView) concludeSiteRouters(alarms []control.Alarm) []fact {
	site := v.node(v.self).Site
	var nodes, routers []string
	losesOtherSite := false
	for i := range alarms {
		switch a := &alarms[i]; {
		case a.Code == control.AlarmNodeDead:
			losesOtherSite = losesOtherSite || v.node(a.AffectedNode).Site != site
		case a.Code != control.AlarmNeighbourDown:
		case a.Cause == alarm.CauseNoAdjacency:
			nodes = append(nodes, v.reporter(a))
			routers = append(routers, "OSPF adjacency")
		case v.hasRouter(v.reporter(a), a.Router):
			nodes = append(nodes, v.reporter(a))
			routers = append(routers, "session with "+a.Router)
		}
	}
	hearsOtherSite := slices.ContainsFunc(v.live, func(node string) bool { return v.node(node).Site != site })
	if !losesOtherSite || hearsOtherSite || len(v.live) < 2 || !slices.Equal(sortedSet(nodes), v.live) {
		return nil
	}
	f := control.Finding{
		Severity: control.SeverityProblem, Code: alarm.SiteRouters, About: "site:" + site,
		Evidence: strings.Join(v.live, ", ") + " hear each other, but no other site, and have no " + strings.Join(sortedSet(routers), " and no "),
		Advice: "The likely cause is this site's routers, or the links to them, so call the network team. " +
			"The other sites may well be running, and serving the clients.",
		Correction: "rhid status # on a node of another site, it shows who serves meanwhile",
	}
	f.SetNodes(v.live...)
	return []fact{{Finding: f}}
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
