package control

import (
	"cmp"
	"slices"
	"strings"

	"rhid/internal/api/alarm"
)

// AlarmGroup is one fault as an operator reads it: an alarm, or the same alarm on several nodes. Status, doctor, the
// page and notifications list and count groups instead of alarms.
type AlarmGroup struct {
	Alarm // the first member, with the earliest Since of all

	Members []Alarm // in the order of Nodes
	// Nodes has each member's node: the one that a cluster-wide alarm is about, or else the one that raises it.
	// It is empty for a cluster-wide alarm that singles out no node.
	Nodes []string

	Followers []AlarmGroup // the alarms that the members explain; a follower has none of its own

	subject string // what the members' What has in common
}

// groupKey has the fields in which the members of a group agree. Their Detail may differ.
type groupKey struct {
	code, cause, service, router, subject string
	drill                                 bool
}

// GroupAlarms returns the leading alarms, each with its followers, and merges those that differ only in their node.
// The groups keep the order of their first members. The alarms must have passed through LinkAlarms with the same self.
func GroupAlarms(alarms []Alarm, self string) []AlarmGroup {
	isLeader := map[string]bool{}
	for i := range alarms {
		if alarms[i].Follows == "" {
			isLeader[alarms[i].ID()] = true
		}
	}
	var leaders []Alarm
	followers := map[string][]Alarm{}
	for _, a := range alarms {
		if isLeader[a.Follows] {
			followers[a.Follows] = append(followers[a.Follows], a)
		} else {
			leaders = append(leaders, a)
		}
	}
	groups := mergeNodes(leaders, self)
	for i := range groups {
		var explained []Alarm
		for _, member := range groups[i].Members {
			explained = append(explained, followers[member.ID()]...)
			delete(followers, member.ID())
		}
		groups[i].Followers = mergeNodes(explained, self)
	}
	return groups
}

// mergeNodes makes one group of the alarms that differ only in their node.
func mergeNodes(alarms []Alarm, self string) []AlarmGroup {
	var groups []AlarmGroup
	index := map[groupKey]int{}
	for _, a := range alarms {
		subject, node := a.subjectAndNode(self)
		key := groupKey{code: a.Code, cause: string(a.Cause), service: a.Service, router: a.Router, subject: subject, drill: a.Drill}
		i, known := index[key]
		if !known || node == "" || slices.Contains(groups[i].Nodes, node) { // two alarms of one node are two faults
			i = len(groups)
			groups = append(groups, AlarmGroup{subject: subject})
		}
		if !known {
			index[key] = i
		}
		groups[i].add(a, node)
	}
	return groups
}

// subjectAndNode splits an alarm's identity into the node, and the rest of What, which may be empty.
func (a *Alarm) subjectAndNode(self string) (subject, node string) {
	if Shared(a.Code) {
		if a.AffectedNode == "" {
			return a.What, ""
		}
		return a.Service, a.AffectedNode
	}
	node = cmp.Or(a.Node, self)
	if a.What == node {
		return "", node
	}
	return a.What, node
}

func (g *AlarmGroup) add(a Alarm, node string) {
	since := g.Since
	if since.IsZero() || (!a.Since.IsZero() && a.Since.Before(since)) {
		since = a.Since
	}
	at, _ := slices.BinarySearch(g.Nodes, node)
	if node != "" {
		g.Nodes = slices.Insert(g.Nodes, at, node)
	}
	g.Members = slices.Insert(g.Members, at, a)
	g.Alarm = g.Members[0]
	g.Since = since
}

// Subject returns what the group is about, without its nodes if it has several. It is empty if the nodes are the subject.
func (g *AlarmGroup) Subject() string {
	if len(g.Members) == 1 {
		return g.What
	}
	return g.subject
}

// Title names the group in English, as in "web@lb-1", "tor on lb-2" and "web on lb-1, lb-2".
func (g *AlarmGroup) Title() string {
	nodes := strings.Join(g.Nodes, ", ")
	if len(g.Members) == 1 {
		nodes = g.Node
	}
	if subject := g.Subject(); subject == "" || nodes == "" {
		return subject + nodes
	}
	return g.Subject() + " on " + nodes
}

// Details returns the members' details as one text. Details that differ only in the name of the member's own
// node are given once. Any other difference is shown, because a number may be a port, an address or a status code.
func (g *AlarmGroup) Details() string {
	if !slices.ContainsFunc(g.Members, func(a Alarm) bool { return a.Detail != g.Detail }) {
		return g.Detail
	}
	var wordings []string
	members := map[string][]int{}
	for i := range g.Members {
		wording := wordingOf(g.Members[i].Detail, g.Nodes[i])
		if members[wording] == nil {
			wordings = append(wordings, wording)
		}
		members[wording] = append(members[wording], i)
	}
	texts := make([]string, len(wordings))
	for i, wording := range wordings {
		first := members[wording][0]
		texts[i] = g.Members[first].Detail
		if !slices.Contains(words(texts[i]), g.Nodes[first]) {
			texts[i] = g.Nodes[first] + ": " + texts[i]
		}
		var others []string
		for _, other := range members[wording][1:] {
			others = append(others, g.Nodes[other])
		}
		if others != nil {
			texts[i] += " (likewise " + strings.Join(others, ", ") + ")"
		}
	}
	return strings.Join(texts, "; ")
}

// wordingOf returns a detail without the name of its node. It keeps the words of which that name is only a part.
func wordingOf(detail, node string) string {
	var wording strings.Builder
	for detail != "" {
		length := strings.IndexAny(detail, wordSeparators)
		if length < 0 {
			length = len(detail)
		}
		length = max(1, length) // a separator is copied like a word
		if word := detail[:length]; word != node {
			wording.WriteString(word)
		}
		detail = detail[length:]
	}
	return wording.String()
}

const wordSeparators = " ,;:()'"

func words(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(wordSeparators, r) })
}

// FailedNodes returns the nodes at which the service of a critical alarm has failed, if there are several. The alarm
// itself names only the node that is active now, although the fault is then likely to be one that the nodes share.
func (g *AlarmGroup) FailedNodes() []string {
	if Severity(g.Code) != Critical {
		return nil
	}
	nodes := slices.Clone(g.Nodes)
	if g.Code == AlarmClientsFailing && g.AffectedNode == "" { // The node that keeps the service need not have stepped down.
		nodes = append(nodes, g.InvolvedNodes...)
	}
	for i := range g.Followers {
		if follower := &g.Followers[i]; follower.Code == AlarmSteppedDown {
			nodes = append(nodes, follower.Nodes...)
		}
	}
	slices.Sort(nodes)
	if nodes = slices.Compact(nodes); len(nodes) < 2 || g.Service == "" {
		return nil
	}
	return nodes
}

// FullAdvice returns the group's advice in English. It begins by naming FailedNodes, if there are any.
func (g *AlarmGroup) FullAdvice() string {
	advice := cmp.Or(g.Advice, alarm.Plain(g.Row().English.Advice)) // A peer's alarm comes without advice.
	nodes := g.FailedNodes()
	if nodes == nil {
		return advice
	}
	conclusion := ", so look for a fault that these nodes share. "
	if g.failsAtDifferentPorts() {
		conclusion = ", but at different ports, so look at each of them. "
	}
	return "The service has failed on " + strings.Join(nodes, ", ") + conclusion + advice
}

// failsAtDifferentPorts reports that the group's alarms name the ports that fail, and that no port is named by all of them.
func (g *AlarmGroup) failsAtDifferentPorts() bool {
	alarms := slices.Clone(g.Members)
	for i := range g.Followers {
		alarms = append(alarms, g.Followers[i].Members...)
	}
	var common []int
	for i := range alarms {
		a := &alarms[i]
		if len(a.Ports) == 0 || (a.Code != AlarmSteppedDown && a.Code != AlarmClientsFailing) {
			continue
		}
		if common == nil {
			common = slices.Clone(a.Ports)
		}
		common = slices.DeleteFunc(common, func(port int) bool { return !slices.Contains(a.Ports, port) })
		if len(common) == 0 {
			return true
		}
	}
	return false
}
