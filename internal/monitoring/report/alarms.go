package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/sys/prose"
	"rhid/services"
)

// Raised returns the alarms that this node detects itself.
func (s *Snapshot) Raised() []control.Alarm {
	out := []control.Alarm{}
	disturbed := s.View.DisturbedServices()
	for i := range s.Services {
		r := &s.Services[i]
		out = append(out, s.shortageAlarms(r)...)
		out = append(out, redundancyAlarms(r, s.Now)...)
		out = append(out, lostRoutes(r)...)
		out = append(out, shiftAlarms(r)...)
		out = append(out, drainAlarms(r, s.Now)...)
		out = append(out, otherProgramAlarm(r, s.Now)...)
		if !r.OtherProgramSince.IsZero() { // The other program answers no path probe.
			continue
		}
		if disturbed[r.Model.Name] || slices.ContainsFunc(r.SpotChecks, cluster.SpotCheck.IsFailure) || r.PartialLoss.Lasts {
			out = append(out, s.awaitRouters(r, s.awaitFailover(r, s.pathAlarms(r)))...)
			out = append(out, s.blockedStandbyAlarms(r)...)
		}
		out = withNoActiveServers(r, withFailuresBehindProxy(r, s.withPathFilter(r, out)))
	}
	out = s.addFullServers(out)
	out = s.withDowntime(out)
	s.blameProxies(out)
	s.blameRouters(out)
	s.blameConntrack(out)
	s.blameLostSites(out)
	s.suspectRouterFilters(out)
	for _, v := range s.VIPs {
		out = append(out, vipAlarms(v, s.Now, s.keepalive(), s.Model.Config.Kernel.Spacing)...)
	}
	return slices.Concat(out, s.refusalAlarms(out), s.neighbourAlarms(), s.foreignRouteAlarms(), s.hostAlarms(), s.Alarms, s.dnsAlarms(),
		s.linkAlarms(), s.degradedAlarms(), blindAlarm(s.Checks), s.clusterAlarms(), s.driftAlarms(), s.forwardingAlarms(), s.groupAlarms(),
		s.neverReachedAlarms(), s.fullLinkAlarms(), s.stallAlarms(), s.lineAlarms(), s.serverAlarms(), s.absentNodeAlarms())
}

// alarmAt returns an alarm about one node's part in a service.
func alarmAt(r *Service, node, code string, since time.Time, detail string) control.Alarm {
	a := r.Alarm(code, since, detail)
	a.What += "@" + node
	a.AffectedNode = node
	return a
}

// lostRoutes returns an alarm for each announcing node whose route all of this node's routers have lost:
// they reject the route or cannot reach the node.
func lostRoutes(r *Service) []control.Alarm {
	var out []control.Alarm
	for i := range r.Plan.Candidates {
		if c := &r.Plan.Candidates[i]; c.Reason.Code == services.CodeRouteGone {
			out = append(out, alarmAt(r, c.Node, control.AlarmRouteGone, r.Changed, c.Reason.Evidence))
		}
	}
	return out
}

// shortageAlarms returns an alarm if no node, or too few nodes, announce a service.
func (s *Snapshot) shortageAlarms(r *Service) []control.Alarm {
	if r.Short.IsZero() || s.isCutOff() {
		return nil
	}
	var others status.Routed
	for n := range s.liveNodes {
		if n.Name != s.Model.Self.Name {
			state := n.Service(r.Model.Name)
			others.Add(state.Announcing, state.Places, state.Sent)
		}
	}
	a := status.TooFew(r, others, s.Now)
	if a == nil || (a.Code == control.AlarmNoHolder && s.isStillForwarded(r)) {
		return nil
	}
	return []control.Alarm{*a}
}

// keepalive returns the longest keepalive interval of any neighbour: a third of the hold time (RFC 4271, 4.4).
func (s *Snapshot) keepalive() (longest time.Duration) {
	for _, n := range s.Neighbours {
		longest = max(longest, time.Duration(n.HoldSeconds)*time.Second/3)
	}
	return longest
}

// vipAlarms returns the alarms for a VIP that stays out of sync. Rejection by a router and repeated removal
// by another process have no grace period.
func vipAlarms(v announce.VIPStatus, now time.Time, keepalive, spacing time.Duration) []control.Alarm {
	var out []control.Alarm
	add := func(code, where string, since time.Time, detail string) *control.Alarm {
		what := v.Prefix.String() + " " + where
		out = append(out, control.Alarm{Code: code, What: what, Service: v.Service, Since: since, Detail: detail})
		return &out[len(out)-1]
	}
	targets := map[string]announce.RouteStatus{announce.AddressTarget: v.Local}
	maps.Copy(targets, v.Routes)
	for target, st := range targets {
		for _, p := range st.Places {
			if p.State == announce.Refused {
				add(control.AlarmRouteRefused, "at "+p.Name, p.Since, p.Why).Router = p.Name
			}
		}
		if r := st.Repairs; r != nil && target != model.ViaBGP && r.Count >= repairAlarmCount && now.Sub(r.Lost) <= repairAlarmWindow {
			add(control.AlarmLostAgain, target, r.Lost, fmt.Sprintf(
				"removed by another process and restored by rhid: %d times so far, the last time %s", r.Count, r.What))
		}
		after := AlarmAfter
		if target == model.ViaBGP && !st.Wanted { // only the router's next message confirms the withdrawal
			after += keepalive
		}
		if target == model.ViaKernel { // rhid itself delays a change that closely follows another, with BIRD for over 5 s
			after += spacing
		}
		if st.Differs.IsZero() || now.Sub(st.Differs) < after || (st.Wanted && onlyRefused(st)) {
			continue
		}
		want := "withdrawn"
		if st.Wanted {
			want = "announced"
		}
		late := now.Sub(st.Differs).Round(time.Second)
		add(control.AlarmNotActual, target, st.Differs, fmt.Sprintf("wanted %s, out of sync for %s: %s", want, late, routeDetail(st)))
	}
	slices.SortFunc(out, func(a, b control.Alarm) int { return cmp.Or(cmp.Compare(a.What, b.What), cmp.Compare(a.Code, b.Code)) })
	return out
}

// routeDetail explains in one sentence why a route is out of sync.
func routeDetail(st announce.RouteStatus) string {
	out := []string{st.Err}
	for _, p := range st.Places {
		if p.Why != "" {
			out = append(out, p.Name+": "+p.Why)
		}
	}
	return cmp.Or(prose.Join("; ", out...), "not read back yet")
}

func (s *Snapshot) hostAlarms() []control.Alarm {
	var out []control.Alarm
	if s.Refused != "" {
		out = append(out, control.Alarm{Code: control.AlarmConfig, What: s.File, Since: s.RefusedAt, Detail: s.Refused})
	}
	for _, problem := range s.Host {
		out = append(out, control.Alarm{Code: control.AlarmHost, What: "sysctl", Since: s.Started, Detail: problem})
	}
	if fault := s.WatchFault; fault.Detail != "" {
		out = append(out, control.Alarm{
			Code: control.AlarmClientWatch, What: s.Model.Self.Name, Since: fault.Since,
			Detail: "lost probes alone can move a service, because its clients cannot be watched: " + fault.Detail,
		})
	}
	for _, name := range s.Unread {
		out = append(out, control.Alarm{Code: control.AlarmReadbackOff, What: name, Since: s.Loaded, Detail: fmt.Sprintf(
			"%s has started after rhid, so its VIP routes are not verified: set kernel.readback.from: [%s], or restart rhid", name, name)})
	}
	return out
}

func (s *Snapshot) linkAlarms() []control.Alarm {
	var out []control.Alarm
	for _, k := range s.Model.Links {
		if w := s.Links[k.Conf.Name]; w.State == checks.Down {
			out = append(out, control.Alarm{Code: control.AlarmLinkDown, What: k.Conf.Name, Since: w.Since, Detail: w.Detail})
		}
	}
	if w := s.Overload; w.State == checks.Down {
		out = append(out, control.Alarm{
			Code: control.AlarmOverloaded, What: s.Model.Self.Name, Since: w.Since,
			Detail: prose.Join(": ", "accepts no more services", w.Detail),
		})
	}
	return out
}

func (s *Snapshot) degradedAlarms() []control.Alarm {
	var out []control.Alarm
	for i := range s.Services {
		if r := &s.Services[i]; !r.Degraded.IsZero() {
			a := r.Alarm(control.AlarmDegraded, r.Degraded, s.whyDegraded(r))
			if slices.ContainsFunc(r.Model.Members, func(id string) bool { return s.Checks[id].OnBackups }) {
				a.Cause = alarm.CauseOnBackups
			}
			out = append(out, a)
		} else if a, found := s.lostClientsAlarm(r); found {
			out = append(out, a)
		}
	}
	return out
}

func (s *Snapshot) whyDegraded(r *Service) string {
	for _, id := range r.Model.Members {
		if c := s.Checks[id]; c.Degraded && c.State == checks.Up {
			return fmt.Sprintf("check %s: %s", id, c.Detail)
		}
	}
	return r.Outcome.Detail
}

// blindAlarm returns a single alarm, the oldest, for all health checks that this host cannot run.
func blindAlarm(all map[string]Check) []control.Alarm {
	var blind []control.Alarm
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if c := all[id]; !c.Blind.IsZero() {
			a := control.Alarm{Code: control.AlarmBlind, What: id, Since: c.Blind, Detail: c.Detail}
			if c.LostSocket {
				a.Cause = alarm.CauseLostSocket
			}
			blind = append(blind, a)
		}
	}
	slices.SortStableFunc(blind, func(a, b control.Alarm) int { return a.Since.Compare(b.Since) })
	if len(blind) > 1 {
		blind[0].Detail += fmt.Sprintf("; and %d more", len(blind)-1)
	}
	return blind[:min(len(blind), 1)]
}

func (s *Snapshot) clusterAlarms() []control.Alarm {
	if s.View == nil {
		return nil
	}
	var out []control.Alarm
	for i := range s.View.Nodes {
		if n := &s.View.Nodes[i]; n.Liveness == cluster.Dead && !s.mayBeLineGap(n) {
			out = append(out, s.deadNodeAlarm(n))
		}
	}
	for _, p := range s.View.Problems {
		if p.Code == cluster.ProblemDigest { // see driftAlarms
			continue
		}
		what := cmp.Or(p.Node, p.Address, s.Model.Config.Cluster.Name)
		out = append(out, control.Alarm{
			Code: string(p.Code), What: what, Since: p.Since, Detail: p.Evidence,
			Cause: alarm.Cause(p.Cause), AffectedNode: p.Node,
		})
	}
	if s.View.Certainty == cluster.Isolated {
		out = append(out, s.isolationAlarm())
	}
	return out
}

// isolationAlarm returns the alarm of a node that reaches no peer. Its cause says whether the fault lies at this host.
func (s *Snapshot) isolationAlarm() control.Alarm {
	a := control.Alarm{
		Code: control.AlarmIsolated, What: s.Model.Self.Name, Since: s.View.Since,
		Detail: "several nodes are configured, but no other node answers",
	}
	if s.isCutOff() {
		a.Cause = alarm.CauseCutOff
		a.Detail = "this node reaches neither the other nodes nor its routers, and cannot tell whether clients are served; check its uplink"
	}
	lostAddress := func(host control.Alarm) bool {
		return host.Code == control.AlarmHost && host.What == control.HostNodeAddress
	}
	if slices.ContainsFunc(s.Alarms, lostAddress) {
		a.Cause = alarm.CauseCutOff
	}
	return a
}
