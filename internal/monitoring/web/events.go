package web

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/services"
)

const (
	sameHappening = 10 * time.Second // the time within which all nodes record one fault or move
	sameChange    = 5 * time.Minute  // the same for a change of the configuration, which goes from node to node
	commandDelay  = time.Second / 10 // a command can be recorded just after the move that it causes
	maxEventNames = 4                // the nodes or subjects that one line names
)

// eventLine is one move, alarm or operator's command. It stands for the events of all nodes that have recorded it.
type eventLine struct {
	control.Event // the first of those events

	nodes    map[string]time.Time // when each node last recorded it
	subjects map[string]bool
	isRemote bool // It is a cluster-wide alarm that only other nodes have recorded.
}

// eventLog turns the nodes' events, which it takes oldest first, into the lines of the page.
type eventLog struct {
	self       string
	lines      []*eventLine
	latest     map[happening]*eventLine
	announcing map[string]map[string]bool // by node and service
	listed     map[announcement]bool      // the announcements whose end deserves a line, and has none yet
	withdrawn  map[announcement]*eventLine
	ownAlarms  map[alarmChange][]time.Time // when this node has recorded cluster-wide alarms
}

// announcement is one node's route of a service.
type announcement struct{ node, service string }

// alarmChange is the beginning or the end of an alarm, whichever node has recorded it.
type alarmChange struct{ code, subject, what string }

// happening is what the events of one line have in common.
type happening struct {
	kind, what, code, detail string
	cause                    alarm.Cause
	from, to                 string        // the nodes of a move
	blame                    control.Blame // of an outage
	drill, remote            bool
}

// events lists the latest moves, outages, alarms and operators' commands, and counts the older ones.
func (v *view) events(recorded []control.Event) {
	log := eventLog{
		self: v.Node, latest: map[happening]*eventLine{}, announcing: map[string]map[string]bool{}, listed: map[announcement]bool{},
		withdrawn: map[announcement]*eventLine{}, ownAlarms: map[alarmChange][]time.Time{},
	}
	v.addMotives(recorded)
	all := v.clusterEvents(recorded)
	for i := range all {
		if e := &all[i]; e.Kind == "alarm" && e.Node == v.Node && control.Shared(e.Code) {
			change := alarmChange{code: e.Code, subject: e.Subject, what: e.What}
			log.ownAlarms[change] = append(log.ownAlarms[change], e.Time)
		}
	}
	for _, e := range all {
		log.take(e)
	}
	for _, line := range slices.Backward(log.lines) {
		switch {
		case len(line.subjects) == 0:
		case len(v.Events) < maxEvents:
			v.Events = append(v.Events, line)
		default:
			v.OmittedEvents++
		}
	}
}

// addMotives replaces the code of each withdrawal that says only that another node is better, if the journal knows why it is.
func (v *view) addMotives(recorded []control.Event) {
	type withdrawal struct {
		announcement
		at int64
	}
	motives := map[withdrawal]journal.Motive{}
	for _, h := range v.summary.Handovers {
		motives[withdrawal{announcement{node: h.Node, service: h.Service}, h.Withdrawn.UnixNano()}] = h.Motive
	}
	for i := range recorded {
		if e := &recorded[i]; e.Kind == "service" && e.What == "withdraw" {
			e.Code = cmp.Or(string(motives[withdrawal{announcement{node: e.Node, service: e.Subject}, e.Time.UnixNano()}]), e.Code)
		}
	}
}

// clusterEvents returns the events of all nodes on the local clock, oldest first. It prefers the journal's, which include
// those of dead nodes. A node without a journal has only the last few events that each peer reports.
func (v *view) clusterEvents(recorded []control.Event) []control.Event {
	all := recorded
	behind := map[string]time.Duration{}
	for _, h := range v.Reports {
		behind[h.Node] = h.behind
		for _, e := range h.Events {
			if len(recorded) == 0 && e.Node == h.Node {
				all = append(all, e)
			}
		}
	}
	for i := range all {
		// A smaller offset is mostly the delay of the peer's answer, and would put a move before its command.
		if offset := behind[all[i].Node]; offset.Abs() > time.Second {
			all[i].Time = all[i].Time.Add(offset)
		}
		if all[i].Kind == "intent" {
			all[i].Time = all[i].Time.Add(-commandDelay)
		}
	}
	all = append(all, v.outageEvents()...)
	slices.SortStableFunc(all, func(a, b control.Event) int { return a.Time.Compare(b.Time) })
	return all
}

func (l *eventLog) take(e control.Event) {
	switch e.Kind {
	case "service":
		l.takeVerdict(e)
	case control.EventFailover:
		// The failover says more than the announcement and the withdrawal of which it consists.
		from := happeningOf(e).from
		retract(l.latest[happening{kind: "service", what: "announce", to: e.Node}], e, sameHappening)
		retract(l.withdrawn[announcement{node: from, service: e.Subject}], e, sameHappening)
		delete(l.listed, announcement{node: from, service: e.Subject})
		e.Detail = ""
		l.merge(e, sameHappening)
	case "alarm":
		if !l.repeatsOwnAlarm(e) {
			e.Detail = ""
			l.merge(e, sameHappening)
		}
	case eventOutage:
		l.merge(e, time.Second)
	case "intent":
		l.merge(e, 0) // only the node that received the command records it
	case control.EventDrill:
		if slices.Contains([]string{"started", "completed", "aborted"}, e.What) {
			e.Detail = ""
			l.merge(e, sameHappening)
		}
	case "daemon":
		l.takeDaemonEvent(e)
	}
}

// isRemote reports whether an event is another node's record of a cluster-wide alarm.
func (l *eventLog) isRemote(e control.Event) bool {
	return e.Kind == "alarm" && e.Node != l.self && control.Shared(e.Code)
}

// repeatsOwnAlarm reports whether another node has recorded a cluster-wide alarm that this node has recorded too.
// This node lacks those that were raised while it was stopped or cut off, and those that only the affected node records.
func (l *eventLog) repeatsOwnAlarm(e control.Event) bool {
	own := l.ownAlarms[alarmChange{code: e.Code, subject: e.Subject, what: e.What}]
	return l.isRemote(e) && slices.ContainsFunc(own, func(at time.Time) bool { return at.Sub(e.Time).Abs() < sameHappening })
}

// takeVerdict adds a line when a node begins to announce a service, and another when it withdraws that announcement.
func (l *eventLog) takeVerdict(e control.Event) {
	verdict := strings.TrimPrefix(e.What, "would ") // in shadow mode
	if !slices.Contains([]string{"announce", "hold", "withdraw"}, verdict) {
		return
	}
	if l.announcing[e.Node] == nil {
		l.announcing[e.Node] = map[string]bool{}
	}
	// A backup route moves nothing while the active node is reachable.
	announces := verdict == "announce" && e.Code != string(services.CodeBackup)
	line := control.Event{Time: e.Time, Node: e.Node, Kind: e.Kind, Subject: e.Subject, What: e.What}
	own := announcement{node: e.Node, service: e.Subject}
	_, isKnown := l.announcing[e.Node][e.Subject]
	switch {
	case verdict == "hold" && !isKnown: // The announcement is older than the events.
		l.listed[own] = true
	case announces && !l.announcing[e.Node][e.Subject]:
		l.merge(line, time.Second)
		l.listed[own] = true
	case verdict == "withdraw" && l.listed[own]:
		line.Code = e.Code
		l.withdrawn[own] = l.merge(line, time.Second)
		delete(l.listed, own)
	}
	l.announcing[e.Node][e.Subject] = announces
}

func (l *eventLog) takeDaemonEvent(e control.Event) {
	switch e.What {
	case control.Started:
		delete(l.announcing, e.Node)
		maps.DeleteFunc(l.listed, func(a announcement, _ bool) bool { return a.node == e.Node })
		e.Detail = ""
		l.merge(e, sameHappening)
	case "draining": // the first phase of a stop
		l.merge(e, sameHappening)
	case "rolled-out", "rollout-undone":
		retract(l.latest[happening{kind: e.Kind, what: "reloaded"}], e, sameChange)
		e.Detail = cmp.Or(e.Brief, e.Detail) // It names the operator and the reason, without the configuration's hash.
		l.merge(e, sameChange)
	case "reloaded", "reload-refused", "confirmed", "rolled-back", "rotated", "rotation failed", "added here", "new key trusted":
		e.Detail = "" // it has hashes, or a diff
		l.merge(e, sameChange)
	}
}

// merge adds an event to the latest line of the same happening, if that began within the window. Otherwise it begins a line.
func (l *eventLog) merge(e control.Event, window time.Duration) *eventLine {
	key := happeningOf(e)
	key.remote = l.isRemote(e)
	line := l.latest[key]
	isRecent := line != nil && len(line.subjects) > 0 && e.Time.Sub(line.Time) < window
	// A node records one happening for all its subjects at once, so a later event for the same subject is a new one.
	isRepeated := isRecent && line.subjects[e.Subject] && line.recordedBefore(e)
	if !isRecent || isRepeated {
		line = &eventLine{Event: e, nodes: map[string]time.Time{}, subjects: map[string]bool{}, isRemote: key.remote}
		l.lines = append(l.lines, line)
		l.latest[key] = line
	}
	line.nodes[e.Node] = e.Time
	line.subjects[e.Subject] = true
	return line
}

// recordedBefore reports that the line has an earlier event of the same node.
func (line *eventLine) recordedBefore(e control.Event) bool {
	at, known := line.nodes[e.Node]
	return known && at.Before(e.Time)
}

// retract removes the subject of e from a recent line that was only a step towards e. The line may be nil.
func retract(line *eventLine, e control.Event, window time.Duration) {
	if line != nil && e.Time.Sub(line.Time) < window {
		delete(line.subjects, e.Subject)
	}
}

func happeningOf(e control.Event) happening {
	key := happening{kind: e.Kind, what: e.What, code: e.Code, detail: e.Detail, blame: e.Blame, drill: e.Drill}
	fields := cmp.Or(e.Alarm, &control.AlarmFields{})
	key.cause = fields.Cause
	if e.Kind == "service" || e.Kind == control.EventFailover {
		key.from = fields.AffectedNode
		key.to = e.Node
	}
	if e.Kind == eventOutage {
		key.detail = formatLength(e.Time.Sub(e.Onset))
	}
	return key
}

// describeEvent returns a line as a sentence, which has the key event.KIND.WHAT. A command of a newer release appears in
// the daemon's own words.
func (c catalogue) describeEvent(line *eventLine) string {
	key := happeningOf(line.Event)
	sentence := cmp.Or(c.lookup("event", line.Kind+"."+line.What), c["event.other"])
	isMove := line.Kind == control.EventFailover || line.Kind == "service"
	if reason := c.lookup("because", line.Code); isMove && reason != "" {
		sentence = c.format("page.because", sentence, reason)
	}
	if line.Blame.Cause != "" {
		sentence = c.format("page.because", sentence, "{blame}")
	}
	nodes := c.listNames(maps.Keys(line.nodes))
	subjects := c.listNames(maps.Keys(line.subjects))
	namesItsNode := line.Subject == line.Node || strings.HasSuffix(line.Subject, "@"+line.Node)
	switch {
	case line.Kind != "alarm", namesItsNode:
	case line.isRemote:
		subjects = c.format("event.seen-from", subjects, nodes)
	case !control.Shared(line.Code):
		subjects = c.format("page.on-nodes", subjects, nodes)
	}
	// One pass replaces all placeholders, so that a name which looks like one stays as it is.
	return strings.NewReplacer(
		"{node}", nodes, "{subject}", subjects, "{what}", line.What, "{length}", c.withUnits(formatLength(line.Time.Sub(line.Onset))),
		"{from}", cmp.Or(key.from, c["event.unnamed-node"]), "{alarm}", c.alarmTitle(line.Code, key.cause),
		"{blame}", c.describeBlame(line.Blame),
	).Replace(sentence)
}

// describeCommand returns the detail of a line. That of a command has its target, its operator and the operator's reason, which
// all stay as they are. Only the word before the operator's name is translated.
func (c catalogue) describeCommand(line *eventLine) string {
	return strings.Replace(line.Detail, "by "+line.Who, c.format("event.by", line.Who), 1)
}

// listNames names the first few in alphabetical order, and counts the rest.
func (c catalogue) listNames(all iter.Seq[string]) string {
	names := slices.Sorted(all)
	if more := len(names) - maxEventNames; more > 0 {
		names = append(names[:maxEventNames], c.format("page.more", more))
	}
	return strings.Join(names, ", ")
}
