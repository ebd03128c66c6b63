package web

import (
	"cmp"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

// cell shows a node's role for a service.
type cell struct {
	Node, Site string
	Word, Why  string
	First      bool // first node of its site
	Place      int  // in the takeover order, from 1; zero if the order lacks the node
	Share      int  // percent, during a traffic shift
	Role       control.Role
	Reason     services.Code // for the role; Why has it in English, with its evidence
	Handover   string        // the state of the node's handover, if that is what Why describes

	// Clients says how the clients fare at a node that announces the service, or at which they fail. Otherwise it is empty.
	Clients     control.Delivery
	Connections control.Connections
	Readiness   *control.Readiness // nil unless the node is a standby, and standby probes are on
	DropsProbe  bool               // its firewall drops the standby probe of a port at which clients fail elsewhere
}

// Class returns the cell's CSS classes.
func (c cell) Class() string {
	class := strings.ReplaceAll(c.Word, " ", "-")
	if c.Clients != "" {
		class += " clients-" + string(c.Clients)
	}
	return class
}

// Label returns the key of the cell's text. A node whose clients fail is named as active even if it has failed, because
// the clients still go there. One whose route has reached no router is not.
func (c cell) Label() string {
	switch {
	case c.Clients.Fails() && c.Word == "holder":
		return "role." + string(control.RoleActive)
	case c.Role != "":
		return "role." + string(c.Role)
	default:
		return "state." + c.Word
	}
}

// cells returns each node's part in a service.
func (v *view) cells(e *control.Explanation, perSite bool) []cell {
	out := make([]cell, len(v.Hosts))
	at := map[string]*cell{}
	for i, h := range v.Hosts {
		out[i] = cell{Node: h.Name, Site: h.Site, Word: "none", First: h.First}
		at[h.Name] = &out[i]
	}
	markCandidates(at, e, perSite)
	markHolders(at, &e.Service)
	markClients(at, &e.Service)
	markReadiness(at, &e.Service)
	return out
}

// markReadiness shows the verdicts of the standby probes. A standby that would not accept clients is not promised to take over.
func markReadiness(at map[string]*cell, s *control.Service) {
	for i := range s.Readiness {
		r := &s.Readiness[i]
		c := at[r.Node]
		if c == nil || s.Roles[r.Node] == control.RoleFailed || (s.Roles[r.Node] == control.RoleDrained && r.State == control.StandbyReady) {
			continue // Its ports may be open, but it is no ready standby.
		}
		c.Readiness = r
		isBlocked := r.State == control.StandbyBlocked
		c.DropsProbe = !isBlocked && report.DropsFailingPort(r, s)
		isStandby := c.Word == "next" || c.Word == services.Ready.String() || c.Word == services.Trial.String()
		if isStandby && (isBlocked || c.DropsProbe) {
			c.Word = "unready"
		}
	}
}

// markCandidates shows the election: who is chosen, who is the first standby, and the fitness of the others.
func markCandidates(at map[string]*cell, e *control.Explanation, perSite bool) {
	next := map[string]bool{} // sites that have a first standby; "" is the whole cluster
	for i := range e.Decision.Candidates {
		c := &e.Decision.Candidates[i]
		to := at[c.Node]
		if to == nil {
			continue
		}
		to.Why = string(c.Reason.Code) + ": " + c.Reason.Evidence
		to.Reason = c.Reason.Code
		to.Role = report.ExactRole(&e.Service, c)
		to.Place = c.Place + 1
		site := ""
		if perSite {
			site = c.Site
		}
		switch {
		case !c.Alive:
			to.Word = "absent"
		case c.Chosen:
			to.Word = "taking over"
		case to.Role == control.RoleDrained:
			to.Word = services.Drained.String()
		case c.Fitness >= services.Trial && !next[site]:
			to.Word = "next"
			next[site] = true
		default:
			to.Word = c.Fitness.String()
		}
	}
}

// markHolders shows the nodes that announce the service.
func markHolders(at map[string]*cell, s *control.Service) {
	for _, h := range s.Holders {
		to := at[h.Node]
		if to == nil {
			continue
		}
		switch {
		case !h.Reached():
			to.Word = string(cmp.Or(to.Role, report.RoleNoRouter))
		case to.Word == "taking over", isOnlyHolder(s, h.Node):
			to.Word = "holder"
			to.Share = h.Share
		default:
			to.Word = "leaving"
		}
	}
	for _, h := range s.Handovers {
		if to := at[h.Node]; to != nil && to.Word == "leaving" {
			to.Word = handoverWord(cluster.Handover(h.State))
			to.Why = h.Detail
			to.Handover = h.State
		}
	}
}

// isOnlyHolder reports that a node keeps the service for want of a successor, although it is not elected.
func isOnlyHolder(s *control.Service, node string) bool {
	handsOver := slices.ContainsFunc(s.Handovers, func(h control.Handover) bool { return h.Node == node })
	return len(s.Holders) == 1 && !handsOver
}

// handoverWord labels a node in the map that announces without being elected.
func handoverWord(state cluster.Handover) string {
	switch state {
	case cluster.HandoverBackup, cluster.HandoverColdStartBackup:
		return "backup"
	case cluster.HandoverBlocked:
		return "blocked"
	default:
		return "leaving"
	}
}

// markClients shows how the clients fare at each active node, and at any other node at which they fail.
func markClients(at map[string]*cell, s *control.Service) {
	for node, to := range at {
		isSoleRoute := len(s.Holders) == 1 && s.Holders[0].Node == node
		if to.Word == "holder" || isSoleRoute || slices.Contains(s.FailingAt(), node) {
			to.Clients = report.DeliveryAt(s, node)
		}
	}
}

// countConnections puts each node's connections into its cell. Every node counts its own, and gossip adds those that
// a node retains after a withdrawal.
func (v *view) countConnections() {
	for i := range v.Services {
		r := &v.Services[i]
		for j := range r.Cells {
			c := &r.Cells[j]
			if at := slices.IndexFunc(v.Reports, func(h host) bool { return h.Node == c.Node }); at >= 0 {
				h := v.Reports[at]
				c.Connections.Count = h.Connections[r.Service.Name]
				c.Connections.Incomplete = h.ConnectionsIncomplete || h.Missing != ""
			}
			if c.Clients == "" && c.Connections.Count == 0 { // a standby needs no note that it could not count
				c.Connections.Incomplete = false
			}
			for _, gossiped := range r.Service.Connections {
				if gossiped.Node == c.Node && (gossiped.Retained || c.Connections.Count == 0) {
					c.Connections = gossiped
				}
			}
		}
	}
}
