package web

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
)

const (
	// A move belongs to a fault if it begins within these times of the fault's alarm. An alarm may be raised only after the move.
	moveBeforeAlarm = 10 * time.Second
	moveAfterAlarm  = time.Minute

	maxMovesInHeadline = 2 // The services of more destinations are counted together.
)

// headline is the most urgent fault, and what it has done to the services.
type headline struct {
	fault *control.Fault
	sites []string // that the fault says are lost
	moves []move

	worst    alarm.Condition // the worst condition of the services, if the fault explains it
	affected []string        // the services in that condition
	total    bool            // every service is down

	isOnlyUnheard bool // The fault is a silent node whose routes still serve, or a site that may never have run.
}

// move lists the services that have moved to the same nodes.
type move struct{ services, to []string }

// Headline returns the cause with which the page begins. It returns nil if there is no fault, or if clients fail for a cause that
// is not known. The page then begins with the services that fail.
func (v *view) Headline() *headline {
	if len(v.faults) == 0 {
		return nil
	}
	f := v.leadingFault()
	h := &headline{fault: f, sites: v.sitesLostIn(&f.AlarmGroup), moves: v.movesFor(f)}
	isAffected := func(g control.AlarmGroup) bool {
		condition := g.Row().Headline
		return (condition == v.Worst || condition.AffectsClients()) && slices.Contains(v.Affected, g.Service)
	}
	explainsWorst := slices.ContainsFunc(groupsOf(f), isAffected)
	isOnlySymptom := f.Row().Headline >= alarm.NoStandby && !namesCause(f)
	if (v.Worst.AffectsClients() && !explainsWorst) || (isOnlySymptom && explainsWorst) {
		return nil
	}
	if explainsWorst {
		h.worst = v.Worst
		h.affected = v.Affected
		h.total = v.Total()
	}
	h.isOnlyUnheard = f.Code == control.AlarmNodeDead && slices.ContainsFunc(f.Nodes, v.isActiveAnywhere)
	isSilent := func(site string) bool { return report.IsSilent(v.tables().Nodes, site) }
	h.isOnlyUnheard = h.isOnlyUnheard || slices.ContainsFunc(h.sites, isSilent)
	return h
}

// leadingFault returns the most urgent fault. A lost site comes before any other under which clients are served.
func (v *view) leadingFault() *control.Fault {
	at := slices.IndexFunc(v.faults, func(f control.Fault) bool { return isLostSite(&f.Alarm) })
	if at < 0 || v.faults[0].Worst == alarm.Critical {
		at = 0
	}
	return &v.faults[at]
}

// namesCause reports whether an alarm about failing clients also says why they fail.
func namesCause(f *control.Fault) bool {
	ofHosts := []alarm.Cause{alarm.CauseEveryFirewall, alarm.CauseHostFirewall, alarm.CauseNoListener}
	return f.Code == control.AlarmClientsFailing && slices.Contains(ofHosts, f.Cause) && len(f.Nodes) > 0
}

func (v *view) isActiveAnywhere(node string) bool {
	return slices.ContainsFunc(v.Status.Services, func(s control.Service) bool { return s.Roles[node] == control.RoleActive })
}

// movesFor returns the services that have left a node because of a fault, grouped by the nodes that are active now.
func (v *view) movesFor(f *control.Fault) (moves []move) {
	failures := failuresOf(f)
	periods := map[string][]control.Held{}
	for _, period := range v.held {
		periods[period.Service] = append(periods[period.Service], period)
	}
	for i := range v.Status.Services {
		s := &v.Status.Services[i]
		var to []string
		for _, failed := range failures {
			to = append(to, failed.successors(s, periods[s.Name])...)
		}
		if to == nil {
			continue
		}
		slices.Sort(to)
		to = slices.Compact(to)
		at := slices.IndexFunc(moves, func(m move) bool { return slices.Equal(m.to, to) })
		if at < 0 {
			at = len(moves)
			moves = append(moves, move{to: to})
		}
		moves[at].services = append(moves[at].services, s.Name)
	}
	return moves
}

// failure is the time at which a node became unfit for a service, or for all services if it names none.
type failure struct {
	node, service string
	at            time.Time
}

// failuresOf returns the alarms of a fault for which services move.
func failuresOf(f *control.Fault) (failures []failure) {
	for _, g := range groupsOf(f) {
		if !movesServices(g.Code) {
			continue
		}
		for i, node := range g.Nodes {
			failures = append(failures, failure{node: node, service: g.Service, at: g.Members[i].Since})
		}
	}
	return failures
}

// successors returns the active nodes that have taken a service over from the failed node.
// It goes by the service's periods of announcement, because the service may have been elsewhere before the failure.
func (f failure) successors(s *control.Service, periods []control.Held) (nodes []string) {
	if (f.service != "" && f.service != s.Name) || s.Roles[f.node] == control.RoleActive {
		return nil
	}
	earliest := f.at.Add(-moveBeforeAlarm)
	wasAtFailedNode := func(p control.Held) bool {
		return p.Node == f.node && p.From.Before(f.at) && (p.To.IsZero() || p.To.After(earliest))
	}
	beganWithFailure := func(p control.Held) bool { return p.From.After(earliest) && p.From.Before(f.at.Add(moveAfterAlarm)) }
	if !slices.ContainsFunc(periods, wasAtFailedNode) || !slices.ContainsFunc(periods, beganWithFailure) {
		return nil
	}
	for _, p := range periods {
		if p.To.IsZero() && p.From.After(earliest) && report.HasTakenOver(s, p.Node) {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// describeHeadline returns the cause, and then its effects.
func (c catalogue) describeHeadline(h *headline) string {
	text := c.describeFault(h)
	if h.fault.Drill {
		text = c.format("page.drill", text)
	}
	for _, effect := range c.describeEffects(h) {
		text = c.format("page.then", text, effect)
	}
	return text
}

// describeFault returns the sentence with the key fault.CODE.CAUSE or fault.CODE. A fault without one is named by its alarm's title.
func (c catalogue) describeFault(h *headline) string {
	if h.sites != nil {
		key := "fault.site-lost"
		if h.isOnlyUnheard {
			key = "fault.site-unheard"
		}
		return fmt.Sprintf(c.inflect(key, len(h.sites)), c.listNames(slices.Values(h.sites)))
	}
	f := h.fault
	nodes := map[string]bool{}
	services := map[string]bool{}
	for _, g := range append([]control.AlarmGroup{f.AlarmGroup}, f.Repeats...) {
		services[g.Service] = true
		for _, node := range g.Nodes {
			nodes[node] = true
		}
	}
	nodeNames := c.listNames(maps.Keys(nodes))
	subjects := slices.DeleteFunc(f.Subjects(), func(subject string) bool { return subject == "" || nodes[subject] })
	subjectNames := c.listNames(slices.Values(subjects))
	count := cmp.Or(len(subjects), len(nodes))

	title := c.alarmTitle(f.Code, f.Cause)
	sentence := c.inflect("fault."+f.Code+"."+string(f.Cause), count)
	if causeHasOwnTitle := title != c.alarmTitle(f.Code, ""); sentence == "" && !causeHasOwnTitle {
		sentence = c.inflect("fault."+f.Code, count)
	}
	switch {
	case sentence != "" && !h.isOnlyUnheard:
		// One pass replaces all placeholders, so that a name which looks like one stays as it is.
		return strings.NewReplacer("{nodes}", nodeNames, "{subjects}", subjectNames, "{count}", strconv.Itoa(count),
			"{services}", c.nameServices(slices.Sorted(maps.Keys(services)))).Replace(sentence)
	case subjectNames != "" && nodeNames != "":
		return c.format("page.because", title, c.format("page.on-nodes", subjectNames, nodeNames))
	default:
		return c.format("page.because", title, subjectNames+nodeNames)
	}
}

// describeEffects says which services fail. If none does, it says which have moved, and which have no standby left.
func (c catalogue) describeEffects(h *headline) (effects []string) {
	if h.total {
		return []string{c["effect.all-down"]}
	}
	if !h.worst.AffectsClients() {
		effects = c.describeMoves(h.moves)
	}
	if h.worst >= alarm.NoStandby {
		effects = append(effects, fmt.Sprintf(c.inflect("effect."+h.worst.String(), len(h.affected)), c.nameServices(h.affected)))
	}
	return effects
}

func (c catalogue) describeMoves(moves []move) (texts []string) {
	if len(moves) > maxMovesInHeadline {
		var all move
		for _, m := range moves {
			all.services = append(all.services, m.services...)
			all.to = append(all.to, m.to...)
		}
		slices.Sort(all.to)
		all.to = slices.Compact(all.to)
		moves = []move{all}
	}
	for _, m := range moves {
		format := c.inflect("effect.moved", len(m.services))
		texts = append(texts, fmt.Sprintf(format, c.nameServices(m.services), c.listNames(slices.Values(m.to))))
	}
	return texts
}

// inflect returns the text of a key, in its plural form if it has one and the count asks for it.
func (c catalogue) inflect(key string, count int) string {
	if count > 1 {
		return cmp.Or(c[key+".several"], c[key])
	}
	return c[key]
}
