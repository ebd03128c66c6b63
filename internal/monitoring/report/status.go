package report

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
)

// Status returns the full report for `rhid status`.
func Status(s *Snapshot) control.Status {
	status := s.ownStatus()
	status.Alarms = append(status.Alarms, s.PeerAlarms...)
	control.LinkAlarms(status.Alarms, status.Node)
	for i := range status.Alarms {
		if a := &status.Alarms[i]; a.Severity == control.Critical {
			a.Onset = s.Onset(a)
		}
	}
	return status
}

// ownStatus is Status without PeerAlarms.
func (s *Snapshot) ownStatus() control.Status {
	self := &s.Model.Self
	out := control.Status{
		Node: self.Name, Site: self.Site, Version: s.Version, State: s.Phase, Started: s.Started,
		Config:   configState(s),
		Services: []control.Service{}, Parts: s.Model.Parts(), Groups: s.groups(), Exportable: s.Exportable,
		Neighbours: s.neighbours(), Links: s.links(nil), Overload: s.overload(), Cluster: s.cluster(), Alarms: s.Raised(),
	}
	out.Description = self.Description
	out.SiteDescription = s.siteDescription(self.Site)
	out.DNS = s.dnsStatus()
	out.Shadow = s.Shadow
	vips := map[string][]announce.VIPStatus{}
	for _, v := range s.VIPs {
		vips[v.Service] = append(vips[v.Service], v)
	}
	for i := range s.Services {
		name := s.Services[i].Model.Name
		out.Services = append(out.Services, s.service(&s.Services[i], vips[name]))
		out.OutOfService = append(out.OutOfService, OutOfService(&out.Services[i], s.Services[i].Plan.Candidates)...)
		out.Obstacles = append(out.Obstacles, s.obstacles(&s.Services[i])...)
		out.HeldDown = append(out.HeldDown, heldDown(&s.Services[i])...)
		delete(vips, name)
	}
	for name, left := range vips { // no longer configured, still being withdrawn
		out.Services = append(out.Services, control.Service{Name: name, VIPs: left})
	}
	return out
}

func (s *Snapshot) service(r *Service, vips []announce.VIPStatus) control.Service {
	if vips == nil {
		vips = []announce.VIPStatus{}
	}
	d := &r.Plan
	out := control.Service{
		Name: r.Model.Name, Verdict: d.Verdict, Rank: d.Rank, Fitness: r.State.Fitness,
		Since: r.Changed, Reason: d.Reason, VIPs: vips, Holders: s.holders(r),
		Degraded: r.Outcome.Degraded, Maintenance: r.Outcome.Maintenance,
		Election: control.NewElection(d), Paths: s.Paths(r), Handovers: s.handovers(r), Clients: s.clients(r), Shift: d.Shift,
		Description: r.Model.Conf.Description, Connections: s.connections(r), KeepConnections: r.Model.Conf.AsksToKeepConnections(),
		Remote: r.Remote, Standbys: r.Redundancy.Standbys, StandbysExpected: r.Redundancy.StandbysExpected,
	}
	out.StandbysConfigured = configuredStandbys(r)
	out.StandbysProbed = s.probesStandbys(r)
	out.Readiness = s.readiness(r)
	out.Search = s.search(r)
	out.Tried = r.Tried
	out.KeptBy = r.KeptBy
	out.FailbackWaits = failbackWaits(r)
	for _, c := range d.Candidates {
		if c.Node == s.Model.Self.Name { // the candidate's fitness includes operator overrides
			out.Fitness = c.Fitness
			out.Remedy = c.Remedy
		}
	}
	s.assess(r, out.Paths, out.Holders).fill(&out)
	out.Roles = s.roles(r, &out)
	if s.Shadow != nil {
		makeHypothetical(&out)
	}
	return out
}

func (s *Snapshot) holders(r *Service) []control.Holder {
	out := []control.Holder{}
	if s.View == nil {
		if r.Act.Announcing() {
			out = append(out, control.Holder{Node: s.Model.Self.Name, Rank: r.Act.Rank, Exported: r.Exported.Places, Of: r.Exported.Of})
		}
		return out
	}
	for n := range s.liveNodes {
		if st := n.Service(r.Model.Name); st.Announcing {
			out = append(out, control.Holder{Node: n.Name, Rank: st.Rank, Exported: st.Places, Of: st.Of, Share: st.Share})
		}
	}
	slices.SortFunc(out, func(a, b control.Holder) int { return cmp.Or(cmp.Compare(a.Rank, b.Rank), cmp.Compare(a.Node, b.Node)) })
	return out
}

// Explain explains a service, or each of its parts.
func Explain(s *Snapshot, name string) (control.Explanation, error) {
	var parts []control.Explanation
	alarms := append(s.Raised(), s.PeerAlarms...)
	control.LinkAlarms(alarms, s.Model.Self.Name)
	for _, part := range s.Model.Called(name) {
		if i := slices.IndexFunc(s.Services, func(r Service) bool { return r.Model.Name == part }); i >= 0 {
			r := &s.Services[i]
			vips := slices.DeleteFunc(slices.Clone(s.VIPs), func(v announce.VIPStatus) bool { return v.Service != part })
			parts = append(parts, s.explain(r, s.service(r, vips)))
			parts[len(parts)-1].Node = s.Model.Self.Name
			parts[len(parts)-1].Alarms = alarmsOf(part, alarms)
		}
	}
	switch {
	case len(parts) == 0:
		return control.Explanation{}, fmt.Errorf("service %q on node %s: %w", name, s.Model.Self.Name, control.ErrNotFound)
	case parts[0].Service.Name == name:
		return parts[0], nil
	}
	whole := control.Service{Name: name, Holders: []control.Holder{}, VIPs: []announce.VIPStatus{}}
	return control.Explanation{Service: whole, Parts: parts}, nil
}

// alarmsOf returns a service's alarms, and the alarms that caused them.
func alarmsOf(service string, all []control.Alarm) []control.Alarm {
	leaders := map[string]bool{}
	for i := range all {
		if all[i].Service == service {
			leaders[all[i].Follows] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(a control.Alarm) bool { return a.Service != service && !leaders[a.ID()] })
}

// Everything returns the status and each service's explanation for the status page. It omits PeerAlarms,
// which the page takes from each node's Local.
func Everything(s *Snapshot) (control.Status, []control.Explanation) {
	st := s.ownStatus()
	all := make([]control.Explanation, len(s.Services))
	for i := range s.Services {
		all[i] = s.explain(&s.Services[i], st.Services[i])
		s.explainStops(&all[i])
	}
	return st, all
}

func (s *Snapshot) explain(r *Service, as control.Service) control.Explanation {
	e := control.Explanation{Service: as, Decision: r.Plan, Pool: r.Outcome.Detail, Links: s.links(r.Model), Shadow: s.Shadow != nil}
	for _, id := range r.Model.Members {
		if st, ok := s.Runs[id]; ok {
			e.Checks = append(e.Checks, st)
		}
	}
	return e
}

// links returns the links that a service depends on, or all links if the service is nil.
func (s *Snapshot) links(of *model.Service) []control.Link {
	out := []control.Link{}
	for _, k := range s.Model.Links {
		if of != nil && !k.Conf.Concerns(of.Conf) {
			continue
		}
		w := s.Links[k.Conf.Name]
		c := control.Link{
			Name: k.Conf.Name, Effect: k.Conf.Effect, Backends: k.Conf.Backends,
			State: w.State, Since: w.Since, Probes: []control.LinkProbe{},
		}
		for _, id := range k.Members {
			if st, ok := s.Runs[id]; ok {
				c.Probes = append(c.Probes, control.LinkProbe{Target: st.Target, State: st.State, Detail: st.Why, Window: st.Link})
			}
		}
		out = append(out, c)
	}
	return out
}

func (s *Snapshot) overload() *control.Condition {
	if s.Model.Overload == "" {
		return nil
	}
	o := s.Overload
	if st, ok := s.Runs[s.Model.Overload]; ok {
		o.Detail = st.Why
	}
	return &o
}

func (s *Snapshot) cluster() *control.Cluster {
	v := s.View
	if v == nil {
		return nil
	}
	out := &control.Cluster{
		Name: s.Model.Config.Cluster.Name, Certainty: string(v.Certainty), Since: v.Since, Encrypted: v.Encrypted, Keys: v.Keys,
		Nodes: []control.Node{}, Intents: []control.Intent{},
	}
	differences := s.Differences()
	for _, n := range v.Nodes {
		member := node(n)
		if s.Shadow != nil {
			member.Announcing = []string{}
			member.Leaving = nil
		}
		if i := slices.IndexFunc(differences, func(d Difference) bool { return d.Node == n.Name }); i >= 0 {
			member.ConfigDiffers = differences[i].Detail
		}
		if conf, ok := s.Model.Config.Node(n.Name); ok {
			member.Description = conf.Description
			member.SiteDescription = s.siteDescription(conf.Site)
		}
		out.Nodes = append(out.Nodes, member)
	}
	for _, i := range v.Intents {
		intent := control.Intent{
			Kind: i.Kind, Subject: i.Subject, Arg: i.Arg, Who: i.Who, Why: i.Why,
			For: checks.Millis(i.For), Node: i.Node, Set: i.Set, Until: i.Until,
		}
		if i.Kind == control.KindShift {
			intent.Percent = new(i.Schedule.Percent)
			intent.Step = i.Schedule.Step
			intent.Every = checks.Millis(i.Schedule.Every)
		}
		out.Intents = append(out.Intents, intent)
	}
	return out
}

func (s *Snapshot) siteDescription(name string) string {
	if name == "" {
		return ""
	}
	site, _ := s.Model.Config.Site(name)
	return site.Description
}

func node(n cluster.NodeView) control.Node {
	c := control.Node{
		Name: n.Name, Site: n.Site, Address: n.Address.String(), Liveness: string(n.Liveness), Since: n.Since,
		Sees: n.Sees, Announcing: []string{}, Leaving: map[string]string{}, PublicKey: base64.StdEncoding.EncodeToString([]byte(n.Key)),
	}
	if n.State == nil {
		return c
	}
	c.Version = n.State.Version
	c.Digest = n.State.Digest
	c.Load = n.State.Load
	c.Capacity = n.State.Capacity
	c.Capabilities = n.State.Capabilities
	for name, s := range n.Services {
		if s.Announcing && n.Liveness == cluster.Alive {
			c.Announcing = append(c.Announcing, name)
		}
		if s.Left != "" && n.Liveness == cluster.Alive {
			c.Leaving[name] = s.Left
		}
	}
	slices.Sort(c.Announcing)
	return c
}

// Age is how long ago t was, in the two largest units.
func Age(t, now time.Time) string {
	if t.IsZero() {
		return "-"
	}
	d := now.Sub(t)
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%.0fs", d.Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%dm%02ds", int(d.Minutes()), int(d.Seconds())%60)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh%02dm", int(d.Hours()), int(d.Minutes())%60)
	default:
		return fmt.Sprintf("%dd%02dh", int(d.Hours())/24, int(d.Hours())%24)
	}
}

func configState(s *Snapshot) control.ConfigState {
	return control.ConfigState{
		File: s.File, Digest: s.Model.Digest, Loaded: s.Loaded, LastError: s.Refused, RollbackAt: s.RollbackAt,
		ConfirmRemovals: s.Model.Config != nil && s.Model.Config.ConfirmRemovals,
	}
}
