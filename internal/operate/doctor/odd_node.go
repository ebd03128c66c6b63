package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// This file finds the node at fault where nodes disagree. Each side blames the other, so the majority decides.

// causeNeverHeard is the cause of node-absent for a node that has been silent since this daemon started.
const causeNeverHeard = "never-heard"

// shutsOut reports whether the alarms of a code keep two running nodes from hearing each other.
func shutsOut(code string) bool {
	return slices.Contains([]cluster.ProblemCode{
		cluster.ProblemWrongKey, cluster.ProblemWrongCluster, cluster.ProblemProtocol, cluster.ProblemIdentity,
	}, cluster.ProblemCode(code))
}

// isMutual reports whether two nodes raise an alarm about each other, whichever of them is at fault.
func isMutual(a *control.Alarm) bool {
	codes := []cluster.ProblemCode{cluster.ProblemUDP, cluster.ProblemMTU, cluster.ProblemClock, control.AlarmDNSClientsDiffer}
	if a.Cause == alarm.CauseNarrowLink { // All nodes name the same host.
		return false
	}
	return a.Cause == alarm.CauseTunnelSilent || slices.Contains(codes, cluster.ProblemCode(a.Code))
}

// concludeFromAlarms replaces all alarms about one disagreement with one fact, and returns the other alarms.
func (v *clusterView) concludeFromAlarms(alarms []control.Alarm) (others []control.Alarm, facts []fact) {
	refusals := map[string][]control.Alarm{}
	disputes := map[string][]control.Alarm{}
	for _, a := range alarms {
		key := a.Code + "/" + string(a.Cause)
		isHeard := v.isLive(a.AffectedNode)
		switch {
		case v.node(a.AffectedNode).Name == "":
			others = append(others, a)
		case shutsOut(a.Code) && (!isHeard || (a.AffectedNode == v.self && len(v.live) == 1)):
			refusals[key] = append(refusals[key], a)
		case isMutual(&a) && isHeard:
			disputes[key] = append(disputes[key], a)
		default:
			others = append(others, a)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(refusals)) {
		facts = append(facts, fact{Finding: v.judgeRefusals(refusals[key]), kind: alarm.ShutOut})
	}
	for _, key := range slices.Sorted(maps.Keys(disputes)) {
		facts = append(facts, fact{Finding: v.judgeDispute(disputes[key])})
	}
	return others, append(facts, v.concludeSiteRouters(others)...)
}

// findingOn returns the catalogue's finding for an alarm, for the nodes at fault.
func (v *clusterView) findingOn(nodes []string, a *control.Alarm) control.Finding {
	f := v.alarmFinding(&control.AlarmGroup{Alarm: *a, Members: []control.Alarm{*a}})
	f.SetNodes(nodes...)
	f.Evidence = a.Detail
	if reporter := v.reporter(a); reporter != a.AffectedNode {
		f.Evidence = fmt.Sprintf("%s reports of %s: %s", reporter, a.AffectedNode, a.Detail)
	}
	return f
}

// judgeRefusals compares the nodes that this one hears with those whose messages it refuses. The smaller side is at fault.
func (v *clusterView) judgeRefusals(alarms []control.Alarm) control.Finding {
	var refused []string
	for i := range alarms {
		refused = append(refused, alarms[i].AffectedNode)
	}
	refused = sortedSet(refused)
	a := &alarms[0]
	isWrongKey := a.Code == string(cluster.ProblemWrongKey) && v.cfg.Cluster.KeyFile != ""
	var f control.Finding
	switch {
	case a.Code == string(cluster.ProblemIdentity): // Only the node that has changed is accused.
		f = v.findingOn(refused, a)
		f.RunOn = v.self
	case len(v.live) < len(refused):
		f = v.findingOn(v.live, a)
		f.Evidence = fmt.Sprintf("no other node can gossip with this one, and the same fault shows towards %s; %s", list(refused), f.Evidence)
		f.Advice = "This node is the likely cause, so change nothing on the others. " + f.Advice
		if isWrongKey {
			v.adviseOnOwnKey(&f, refused)
		}
	case 2*len(v.live) > len(v.nodes):
		f = v.findingOn(refused, a)
		f.RunOn = v.self
		f.Advice = "The other nodes agree with each other, so change nothing on them. " + f.Advice
		if isWrongKey {
			v.adviseOnPeersKey(&f)
		}
	default:
		f = v.findingOn(sortedSet(slices.Concat(v.live, refused)), a)
		f.Advice = "Neither side is a majority, so rhid cannot tell which one is wrong. Find out which was changed or restored last. " + f.Advice
		if isWrongKey {
			f.Correction = "ls -l " + Quote(v.cfg.Cluster.KeyFile) + " # the older file is probably the wrong one"
		}
	}
	return f
}

const likelyOldKey = "The likely cause is a key file from before the last rotation, as after a restore from a backup. "

const withoutSSH = ` If the nodes cannot log in to each other, follow "Give a node the current gossip key" in the manual's routine jobs.`

func (v *clusterView) adviseOnOwnKey(f *control.Finding, others []string) {
	f.Evidence = fmt.Sprintf("no other node accepts this node's gossip key: %s are running, and use another key", list(others))
	if len(v.live) > 1 {
		f.Evidence = fmt.Sprintf("most nodes do not accept the gossip key of these: %s are running, and use another key", list(others))
	}
	f.Advice = "Act now: this node hears nobody, and may announce VIPs that the others serve. " + likelyOldKey +
		"Change nothing on the other nodes. Replace the key file here with theirs, and restart rhid here." + withoutSSH
	f.Correction = fmt.Sprintf(`(key=$(ssh OTHER_NODE cat %[1]s) && echo "$key" >%[1]s) && systemctl restart rhid # fill in OTHER_NODE`,
		Quote(v.cfg.Cluster.KeyFile))
}

func (v *clusterView) adviseOnPeersKey(f *control.Finding) {
	file := Quote(v.cfg.Cluster.KeyFile)
	f.Evidence = fmt.Sprintf("it is running, but with another gossip key than %s, so they cannot hear it", list(v.live))
	f.Advice = likelyOldKey + "The other nodes agree, so change nothing on them. If that host is known to have been restored, " +
		"give it this node's key file, and restart rhid there. Until then it may announce VIPs that they serve." + withoutSSH
	f.Correction = fmt.Sprintf("ssh %s %s <%s",
		Quote(v.node(f.Node).Address), Quote("umask 077 && cat >"+file+" && systemctl restart rhid"), file)
}

// judgeDispute returns one finding for the alarms that live nodes raise about each other.
func (v *clusterView) judgeDispute(alarms []control.Alarm) control.Finding {
	opponents := map[string][]string{}
	var accused []string
	for i := range alarms {
		a := &alarms[i]
		accused = append(accused, a.AffectedNode)
		if reporter := v.reporter(a); reporter != a.AffectedNode {
			opponents[reporter] = append(opponents[reporter], a.AffectedNode)
			opponents[a.AffectedNode] = append(opponents[a.AffectedNode], reporter)
		}
	}
	odd := v.oddNodes(opponents)
	if accused = sortedSet(accused); odd == nil && len(accused) == 1 && (len(v.live) > 2 || len(opponents) == 0) {
		odd = accused
	}
	if odd == nil {
		f := v.findingOn(sortedSet(slices.Concat(accused, slices.Collect(maps.Keys(opponents)))), &alarms[0])
		f.Advice = "No single node stands out, so the cause may be any of these, or the network between them. " + f.Advice
		return f
	}
	aboutOdd := slices.IndexFunc(alarms, func(a control.Alarm) bool { return a.AffectedNode == odd[0] })
	f := v.findingOn(odd, &alarms[max(0, aboutOdd)])
	if peers := opponents[odd[0]]; peers != nil {
		f.Evidence = fmt.Sprintf("the fault shows only between %s and %s; %s", odd[0], list(sortedSet(peers)), f.Evidence)
	}
	return f
}

// oddNodes returns the nodes that disagree with most of their peers, if they are a minority and all other nodes agree.
func (v *clusterView) oddNodes(opponents map[string][]string) (odd []string) {
	for _, node := range v.live {
		if 2*len(sortedSet(opponents[node])) > len(v.live)-1 {
			odd = append(odd, node)
		}
	}
	isNotOdd := func(node string) bool { return !slices.Contains(odd, node) }
	for node, peers := range opponents {
		if isNotOdd(node) && slices.ContainsFunc(peers, isNotOdd) {
			return nil
		}
	}
	if 2*len(odd) >= len(v.live) {
		return nil
	}
	return odd
}

// outvoted groups the live nodes by a value, and leaves out those for which it is empty. It returns the nodes outside the
// majority, and that majority. Without one, all nodes are odd. If all agree, none is.
func (v *clusterView) outvoted(value func(*control.Node) string) (odd, majority []string) {
	voters := v.namesOf(func(n *control.Node) bool { return v.isLive(n.Name) && value(n) != "" })
	camps := map[string][]string{}
	for _, name := range voters {
		vote := value(new(v.node(name)))
		if camps[vote] = append(camps[vote], name); 2*len(camps[vote]) > len(voters) {
			majority = camps[vote]
		}
	}
	return slices.DeleteFunc(voters, func(name string) bool { return slices.Contains(majority, name) }), majority
}

func (v *clusterView) reportVersions(r *report) {
	odd, majority := v.outvoted(func(n *control.Node) string { return n.Version })
	if len(odd) == 0 {
		return
	}
	var versions []string
	for _, name := range odd {
		versions = append(versions, name+" runs version "+v.node(name).Version)
	}
	if majority != nil {
		versions = append(versions, "and the other nodes run "+v.node(majority[0]).Version)
	}
	finding := r.warn("version-differs", "rhid rollout --restart --dry-run # after installing the same package on every node",
		"%s", strings.Join(versions, ", "))
	finding.SetNodes(odd...)
	finding.RunOn = v.self
}

func (v *clusterView) reportConfigurations(r *report) {
	const likeThisNode = "-"
	odd, majority := v.outvoted(func(n *control.Node) string {
		if n.ConfigDiffers == "" {
			return likeThisNode
		}
		return cmp.Or(n.Digest, n.ConfigDiffers)
	})
	differing := v.namesOf(func(n *control.Node) bool { return v.isLive(n.Name) && n.ConfigDiffers != "" })
	if len(odd) == 0 || len(differing) == 0 {
		return
	}
	peer := v.node(differing[0])
	const compare = "rhid config history # compare its latest lines with those of another node"
	finding := r.problem(control.AlarmDigestDiffers, compare, "%s reports of %s: %s", v.self, peer.Name, peer.ConfigDiffers)
	finding.SetNodes(odd...)
	switch {
	case majority == nil:
		finding.Advice = "No configuration has a majority. A rollout may be under way. Otherwise roll out from a node that has the newer one."
	case slices.Contains(odd, v.self):
		finding.Evidence = fmt.Sprintf("its configuration is not the one that %s share; %s", list(majority), finding.Evidence)
		finding.Advice = `Unless a rollout is under way, this node has probably missed a change. If so, run "rhid rollout" on one of the ` +
			"other nodes, and not here, which would undo the change everywhere."
	default:
		finding.Evidence = peer.ConfigDiffers
		finding.Advice = `Unless a rollout is under way, that node has probably missed a change. If so, run "rhid rollout" here.`
		finding.Correction = fmt.Sprintf("ssh %s cat %[2]s | diff - %[2]s", Quote(peer.Address), Quote(v.status.Config.File))
		finding.RunOn = v.self
	}
}

// reportAbsentNodes reports the nodes that are neither alive nor dead. A dead node has an alarm.
func (v *clusterView) reportAbsentNodes(r *report) {
	report := func(nodes []string, evidence string) *Finding {
		address := Quote(v.node(nodes[0]).Address)
		finding := r.problem(control.FindingNodeAbsent, fmt.Sprintf("ping -c 3 %s && ssh %[1]s systemctl status rhid", address), "%s", evidence)
		finding.SetNodes(nodes...)
		finding.RunOn = v.self
		return finding
	}
	if left := v.namesOf(func(n *control.Node) bool { return n.Liveness == string(cluster.Left) }); left != nil {
		report(left, "rhid was stopped there, so it can take nothing over").Advice =
			"The stop was orderly, so somebody may be working on that host. Start rhid there when the work has ended."
	}
	if unheard := v.namesOf(func(n *control.Node) bool { return n.Liveness == string(cluster.Unknown) }); unheard != nil {
		finding := report(unheard, "not heard since the daemon of "+v.self+" started, so it can take nothing over")
		finding.Cause = causeNeverHeard
		finding.Advice = "The host may be down, rhid may not run there, or a firewall may drop the gossip."
	}
}

func list(names []string) string { return strings.Join(names, ", ") }
