package web

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

// view is the template data of the status page.
type view struct {
	control.Status
	history

	Now       time.Time
	Lang      string
	Find      string
	Name      string // cluster name
	Known     bool   // the node has finished starting
	Sites     []column
	Hosts     []column
	Alive     int
	Intents   []control.Intent
	Services  []row
	Names     nameList
	Servers   serverList
	More      int // matching services omitted from Services
	Matches   int // services that match the search
	Announced int
	Tracks    []track
	Ticks     []time.Time
	Gaps      []bar // the times of the timeline that no node has recorded
	Outages   outageList
	Reports   []host // local report of each of Hosts
	Alarms    []alarmSection
	Raised    int          // lines of the alarm list, including unlisted ones
	Events    []*eventLine // newest first

	OmittedEvents int // the older lines, which Events leaves out

	Differences []report.Difference // peers with another configuration

	Worst    alarm.Condition // the worst condition of any service
	Affected []string        // services in that condition

	faults []control.Fault // the alarms and signs of the whole cluster, the most urgent first
	early  []control.Alarm // of the nodes that have failed too recently for an alarm

	// These fields ignore the search.
	explained  map[string]*control.Explanation // by service
	allServers []control.Server

	namesInHeadline bool // Affected lists DNS names instead of services
}

// column is a node in the map, or a site heading that spans Hosts nodes.
type column struct {
	control.Node

	First bool // first node of its site
	Hosts int
}

// row is a service of the map.
type row struct {
	control.Explanation

	Condition alarm.Condition
	alarmed   bool
	Cells     []cell
	Evidence  []evidenceRow
}

// newViewWith shows the services that match the search text, problems first.
func newViewWith(s *report.Snapshot, past history, find string) *view {
	st, explained := report.Everything(s)
	v := &view{Status: st, history: past, Now: s.Now, Find: find, Name: st.Node, Known: st.State != "starting"}
	nodes := []control.Node{
		{Name: st.Node, Site: st.Site, Description: st.Description, SiteDescription: st.SiteDescription, Liveness: "alive"},
	}
	if st.Cluster != nil {
		nodes = st.Cluster.Nodes
		v.Name = st.Cluster.Name
		v.Intents = st.Cluster.Intents
	}
	v.Status.Alarms = v.withoutEndedOutages(v.Status.Alarms)
	v.Differences = s.Differences()
	v.columns(nodes)
	v.Names = listNames(st.DNS, find)
	conditions := v.assessServices()
	v.assessNames()
	v.early = report.Early(s, &st)
	v.explained = make(map[string]*control.Explanation, len(explained))
	for i := range explained {
		e := &explained[i]
		v.explained[e.Service.Name] = e
		if slices.ContainsFunc(e.Service.Holders, control.Holder.Reached) {
			v.Announced++
		}
		conf := s.Services[i].Model.Conf
		if !matchesSearch(fmt.Sprintln(e.Service.Name, conf.Description, conf.VIPs), find) {
			continue
		}
		r := row{Explanation: *e, Cells: v.cells(e, conf.Scope == "site")}
		r.Condition, r.alarmed = conditions[e.Service.Name]
		v.Services = append(v.Services, r)
	}
	slices.SortStableFunc(v.Services, func(a, b row) int {
		return cmp.Or(cmp.Compare(b.Condition, a.Condition), cmp.Compare(b.urgency(), a.urgency()))
	})
	v.Matches = len(v.Services)
	v.More = max(0, v.Matches-maxServices)
	v.Services = v.Services[:v.Matches-v.More]
	for i := range v.Services {
		v.Services[i].Evidence = v.evidenceRows(&v.Services[i].Service)
	}
	return v
}

// matchesSearch reports whether each word of the query is in the text, ignoring case.
func matchesSearch(text, query string) bool {
	text = strings.ToLower(text)
	for word := range strings.FieldsSeq(strings.ToLower(query)) {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}

// urgency orders services that are in the same condition.
func (r *row) urgency() int {
	switch {
	case r.alarmed, r.Service.State != control.StateUp:
		return 2
	case r.Service.Odd(), len(r.Service.Handovers) > 0:
		return 1
	default:
		return 0
	}
}

// Colour returns the style sheet's class for the service's state.
func (r row) Colour() string {
	switch r.Service.State {
	case control.StateUp:
		return "green"
	case control.StateDegraded:
		return "amber"
	case control.StateDown:
		return "red"
	default:
		return "grey"
	}
}

// Routers formats how many routers have the node's route, out of how many should.
func (r row) Routers(node string) string {
	for _, h := range r.Service.Holders {
		if h.Node == node {
			return fmt.Sprintf("%d / %d", h.Exported, h.Of)
		}
	}
	return ""
}

// Role returns the key of a node's role.
func (r row) Role(node string) string {
	for _, c := range r.Cells {
		if c.Node == node && c.Role != "" {
			return "role." + string(c.Role)
		}
	}
	return "role." + string(r.Service.Roles[node])
}

// Main returns the first candidate in the takeover order. Its reason explains why it, or another node, is active.
func (r row) Main() *services.Candidate {
	if len(r.Decision.Candidates) == 0 {
		return nil
	}
	return new(slices.MinFunc(r.Decision.Candidates, func(a, b services.Candidate) int { return cmp.Compare(a.Place, b.Place) }))
}

// Names returns the active nodes whose route has reached a router.
func (r row) Names() []string {
	var out []string
	for _, h := range r.Service.Holders {
		if h.Reached() {
			out = append(out, h.Node)
		}
	}
	return out
}

// columns groups the nodes by site, in configured order.
func (v *view) columns(nodes []control.Node) {
	for _, n := range nodes {
		if !slices.ContainsFunc(v.Sites, func(c column) bool { return c.Site == n.Site }) {
			v.Sites = append(v.Sites, column{Site: n.Site, Description: n.SiteDescription})
		}
		if n.Liveness == "alive" {
			v.Alive++
		}
	}
	for i := range v.Sites {
		site := &v.Sites[i]
		for _, n := range nodes {
			if n.Site == site.Site {
				v.Hosts = append(v.Hosts, column{Node: n, First: site.Hosts == 0})
				site.Hosts++
			}
		}
	}
}
