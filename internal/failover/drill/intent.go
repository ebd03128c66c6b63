package drill

import (
	"encoding/json"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Kind is the cluster.Intent.Kind of a drill. An intent is the record by which gossip replicates an operator's command to all nodes. All
// drills use the same Intent.Subject, so that only one drill survives if two start at the same moment.
const Kind = "drill"

// spec describes a drill. Its JSON form is gossiped and stored, in cluster.Intent.Data.
type spec struct {
	ID      string        `json:"id"`
	Subject string        `json:"subject"`
	RTO     time.Duration `json:"rto,omitempty"`
	// Victims has the nodes that simulate a failure, each with the services that fail there. An empty list means all services.
	Victims map[string][]string `json:"victims,omitempty"`
	Standby int                 `json:"standby,omitempty"` // see Record.Standby
	Retry   bool                `json:"retry,omitempty"`   // see Record.Retry

	// Successors has the nodes that are to announce each service during the drill.
	Successors map[string]successors   `json:"successors,omitempty"`
	Untested   []control.DrillUntested `json:"untested,omitempty"`

	End string `json:"end,omitempty"` // why the drill ended before its TTL
}

// successors are the nodes that the election is predicted to choose for a service once the drill's simulated failure has begun.
type successors struct {
	Standbys []string `json:"new,omitempty"`
	Staying  []string `json:"staying,omitempty"`  // active before the drill too
	PerSite  bool     `json:"per_site,omitempty"` // each site has its own active nodes
}

func (s *spec) fails(node, service string) bool {
	names, victim := s.Victims[node]
	return victim && (len(names) == 0 || slices.Contains(names, service))
}

func (s *spec) intent(who, why string, ttl time.Duration) cluster.Intent {
	data, _ := json.Marshal(s) //nolint:errcheck // strings and numbers always encode
	return cluster.Intent{Kind: Kind, Subject: string(services.SubjectCluster), Data: string(data), Who: who, Why: why, For: ttl}
}

// endIntent returns the gossiped record that ends a drill early, by replacing the record that started the drill. Clearing that record would
// end the drill too, but would not tell the other nodes the cause.
func (s *spec) endIntent(who, cause string) cluster.Intent {
	end := spec{ID: s.ID, Subject: s.Subject, End: cause}
	return end.intent(who, "", timing.DrillEndTTL)
}

// find returns the drill among the operator's gossiped commands, and its index. The index is -1 if there is no drill. A drill without a TTL
// would never end, so it is ignored.
func find(intents []cluster.Intent) (spec, int) {
	var s spec
	at := slices.IndexFunc(intents, func(i cluster.Intent) bool { return i.Kind == Kind && i.For > 0 })
	if at < 0 || json.Unmarshal([]byte(intents[at].Data), &s) != nil || s.ID == "" {
		return spec{}, -1
	}
	return s, at
}

// Present prepares the operator overrides for display. A running drill gets the subject that the operator gave, such as `node:a1`, and a
// drill that has ended is left out.
func Present(intents []cluster.Intent) []cluster.Intent {
	s, at := find(intents)
	if at < 0 {
		return intents
	}
	intents = slices.Clone(intents)
	if s.End != "" {
		return slices.Delete(intents, at, at+1)
	}
	intents[at].Subject = s.Subject
	return intents
}

// EndsRunning reports whether the abort in the argument `end` refers to the drill that is running according to the argument `intents`.
func EndsRunning(end cluster.Intent, intents []cluster.Intent) bool {
	ended, _ := find([]cluster.Intent{end})
	running, at := find(intents)
	return at >= 0 && running.ID == ended.ID && running.End == ""
}

func (s *spec) affects(conf *config.Service) bool {
	return slices.ContainsFunc(conf.Order, func(node string) bool { return s.fails(node, conf.Name) })
}

// sites returns the sites of the nodes that simulate a failure.
func (s *spec) sites(node *view.Node) (sites []string) {
	for victim := range s.Victims {
		sites = append(sites, node.SiteOf(victim))
	}
	return sites
}

// covered reports whether DNS sends a service's clients to sites outside the drill.
func (s *spec) covered(cover dns.Cover, node *view.Node, conf *config.Service) bool {
	_, covered := cover.Successors(conf, s.sites(node)...)
	return covered
}

// canTakeOver reports whether a candidate could serve after a failure. That includes a node that is cut off, that is, cannot reach the
// healthy active node.
func canTakeOver(c *services.Candidate) bool {
	return c.Alive && (c.Fitness >= services.Trial || (c.Reason.Code == services.CodeCutOff && !c.IsDrained()))
}

// hasSurvivor reports whether some node can serve on which the drill does not simulate a failure.
func (s *spec) hasSurvivor(d *services.Decision) bool {
	return slices.ContainsFunc(d.Candidates, func(c services.Candidate) bool {
		return canTakeOver(&c) && !s.fails(c.Node, d.Service)
	})
}

// takesWholeSite reports whether the drill fails every node that can serve in some site.
func (s *spec) takesWholeSite(d *services.Decision) bool {
	able := func(c services.Candidate) bool { return c.Fitness >= services.Trial }
	return slices.ContainsFunc(d.Candidates, func(victim services.Candidate) bool {
		survives := func(c services.Candidate) bool {
			return c.Site == victim.Site && able(c) && !s.fails(c.Node, d.Service)
		}
		return able(victim) && !slices.ContainsFunc(d.Candidates, survives)
	})
}
