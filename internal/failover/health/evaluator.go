package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Evaluator combines the checks into the health of one service on this node.
type Evaluator struct {
	Outcome          checks.Outcome // the combined result of the service's own health checks
	DegradedSince    time.Time
	GroupFaults      []status.GroupFault
	UnderMaintenance bool // an operator has created the maintenance file of one of the service's checks
	Penalty          int  // the total weight of the failing checks that lower this node's preference
	// Exit describes a health check that has seen the process it watches, such as the proxy, exit. It is set only while the service still
	// counts as up, but would be down if those checks had already failed.
	Exit string

	counted services.Health // see Count
	repairs int

	view        *view.Service
	checks      *Checks
	composition *checks.Composition
	groupChecks map[string]*checks.Composition // by group
	penalties   map[string]*checks.Composition // by name, for the weighted checks that are composed of others
}

// Result is the health of a service: the worst result among its own health checks, its tracked links and the checks of its groups.
type Result struct {
	Health         services.Health
	Reason         services.Reason
	GroupRecovered bool // the checks of the service's groups have just passed again
	LacksServers   bool // the service is down because its proxy has reported that too few servers are up
	// IndirectCause is set if the service is down only for a sign that may follow it to the next node.
	IndirectCause cluster.ProxyFailureCause

	depends checks.Dependency
}

// NewEvaluator returns a service whose health is unknown until Configure and Update.
func NewEvaluator(v *view.Service, all *Checks) Evaluator { return Evaluator{view: v, checks: all} }

// Configure applies a new configuration, and keeps the state of the servers.
func (s *Evaluator) Configure() {
	inherit := func(c, previous *checks.Composition) *checks.Composition {
		if previous != nil {
			c.Inherit(previous)
		}
		return c
	}
	conf := s.view.Model
	old := s.groupChecks
	s.composition = inherit(checks.NewComposition(conf.Term, conf.Pool), s.composition)
	s.groupChecks = nil
	for _, check := range conf.GroupChecks {
		if s.groupChecks == nil {
			s.groupChecks = map[string]*checks.Composition{}
		}
		s.groupChecks[check.Conf.Name] = inherit(checks.NewComposition(check.Term, checks.Pool{}), old[check.Conf.Name])
	}
	oldPenalties := s.penalties
	s.penalties = nil
	for _, p := range conf.Penalties {
		if p.Composed == nil {
			continue
		}
		if s.penalties == nil {
			s.penalties = map[string]*checks.Composition{}
		}
		s.penalties[p.Name] = p.Composed.Start(oldPenalties[p.Name])
	}
}

// Update evaluates the service. It must be called after a health check has changed, and at the time Outcome.Next.
func (s *Evaluator) Update() Result {
	conf := s.view.Model
	node := s.view.Node
	s.Outcome = s.composition.Judge(func(check string, server int) checks.Member {
		return s.checks.member(conf.Check(check, server))
	}, node.Now)
	s.UnderMaintenance = slices.ContainsFunc(conf.Members, func(id string) bool { return s.checks.byID[id].Maintenance })

	s.Exit = s.describeExit()
	health, code := healthOf(conf.Conf, &s.Outcome)
	if known := s.updatePenalty(); !known && health != services.HealthDown {
		health = services.HealthUnknown
		code = services.CodeNotChecked
	}
	node.TrackSince(&s.DegradedSince, s.Outcome.Degraded)
	r := Result{Health: health, Reason: services.Reason{Code: code, Evidence: s.Outcome.Detail}, depends: s.Outcome.Blame}
	if code == services.CodePoolDown {
		r.Reason = s.nameFailedChecks(r.Reason)
	}
	failedLink, why := s.checks.failedLink(conf.Conf, model.EffectDown)
	if failedLink != nil && health >= services.HealthLimited {
		r = Result{Health: services.HealthDown, Reason: why, depends: s.checks.linkBlame[failedLink.Conf.Name]}
	}
	hadFaults := s.GroupFaults != nil
	group := s.updateGroupChecks()
	if group.Health < r.Health {
		r = group
	}
	s.Outcome.Blame = r.depends
	r.LacksServers = r.Health == services.HealthDown && r.Reason.Code == code && s.failsOnlyByProxy()
	if hasOtherFault := failedLink != nil || group.Health == services.HealthDown; health == services.HealthDown && !hasOtherFault {
		r.IndirectCause = s.indirectCause()
	}
	r.GroupRecovered = hadFaults && s.GroupFaults == nil
	return r
}

// Count takes the health that counts for the election. That is the result of Update, unless a rule delays or overrules it.
func (s *Evaluator) Count(health services.Health) {
	if s.counted == services.HealthDown && health > services.HealthDown {
		s.repairs++
	}
	s.counted = health
}

// Counted returns the health that Count has last taken.
func (s *Evaluator) Counted() services.Health { return s.counted }

// Repairs returns how often that health has recovered from Down.
func (s *Evaluator) Repairs() int { return s.repairs }

// failsOnlyByProxy reports whether some health check is down, and each such check only passes on the proxy's own report that its servers
// are down.
func (s *Evaluator) failsOnlyByProxy() (found bool) {
	for _, id := range s.view.Model.Members {
		c := s.checks.byID[id]
		if c.State == checks.Down && !c.byProxy {
			return false
		}
		found = found || c.State == checks.Down
	}
	return found
}

// OnBackups reports whether the service is up, and a health check finds that its proxy has only backup servers left.
func (s *Evaluator) OnBackups() bool {
	isOnBackups := func(id string) bool { return s.checks.byID[id].OnBackups }
	return s.Outcome.Degraded && slices.ContainsFunc(s.view.Model.Members, isOnBackups)
}

// ServersFailing reports whether a health check finds that the proxy's servers fail their checks, and are not marked down yet.
func (s *Evaluator) ServersFailing() bool {
	return slices.ContainsFunc(s.view.Model.Members, func(id string) bool { return s.checks.byID[id].ServersFailing })
}

// IsRising reports whether the service is down only because its health checks have not yet passed often enough in a row.
func (s *Evaluator) IsRising() bool {
	isRising := func(id string) bool { return s.checks.byID[id].Rising }
	fails := func(id string) bool { return s.checks.byID[id].State == checks.Down && !isRising(id) }
	members := s.view.Model.Members
	return s.Outcome.State == checks.Down && slices.ContainsFunc(members, isRising) && !slices.ContainsFunc(members, fails)
}

// ClientsFailToo reports whether such servers have failed a client too.
func (s *Evaluator) ClientsFailToo() bool {
	return slices.ContainsFunc(s.view.Model.Members, func(id string) bool { return s.checks.byID[id].ClientsFailToo })
}

// AllServersSilent reports whether a health check finds that neither the proxy's active servers nor its backups answer.
func (s *Evaluator) AllServersSilent() bool {
	return slices.ContainsFunc(s.view.Model.Members, func(id string) bool { return s.checks.byID[id].allServersSilent })
}

func (s *Evaluator) describeExit() string {
	conf := s.view.Model
	i := slices.IndexFunc(conf.Members, func(id string) bool { return s.checks.byID[id].Exited })
	if i < 0 || s.Outcome.State != checks.Up {
		return ""
	}
	withoutExited := checks.NewComposition(conf.Term, conf.Pool).Judge(func(check string, server int) checks.Member {
		member := s.checks.member(conf.Check(check, server))
		if s.checks.byID[member.ID].Exited {
			member.State = checks.Down
		}
		return member
	}, s.view.Node.Now)
	if withoutExited.State != checks.Down {
		return ""
	}
	exited := s.checks.byID[conf.Members[i]]
	return "the process of check " + exited.name + " has exited: " + exited.Detail
}

// updatePenalty adds up the weights of the failing checks that lower this node's preference, and reports whether all such checks have a
// result. A failing check shows as a degraded service.
func (s *Evaluator) updatePenalty() (known bool) {
	s.Penalty = 0
	known = true
	for _, p := range s.view.Model.Penalties {
		switch check := s.judgePenalty(p); {
		case check.State == checks.Down && p.Weight > 0:
			s.Penalty += p.Weight
			s.Outcome.Degraded = s.Outcome.State == checks.Up
			s.Outcome.Detail += fmt.Sprintf("; check %s is down, which lowers the preference by %d: %s", p.Name, p.Weight, check.Why)
		case check.State != checks.Down && check.State != checks.Up:
			known = false
		}
	}
	return known
}

func (s *Evaluator) judgePenalty(p model.Penalty) checks.Member {
	if p.Composed == nil {
		return s.checks.member(p.ID)
	}
	outcome := p.Composed.Judge(s.penalties[p.Name], s.checks.member)
	return checks.Member{State: outcome.State, Why: outcome.Detail}
}

// IsFull reports whether a health check of the service finds its server full: the server works, but has no room for more clients.
func (s *Evaluator) IsFull() bool {
	return slices.ContainsFunc(s.view.Model.Members, func(id string) bool { return s.checks.byID[id].Full })
}

// IsProxyDown reports whether the service is down because this host's HAProxy does not answer its health check.
func (s *Evaluator) IsProxyDown() bool {
	findsNoProxy := func(id string) bool {
		c := s.checks.byID[id]
		return c.proxy && c.State == checks.Down && c.noAnswer
	}
	return s.Outcome.State == checks.Down && slices.ContainsFunc(s.view.Model.Members, findsNoProxy)
}

// LacksProxy reports whether a health check finds that the service's proxy has exited, or no longer answers.
func (s *Evaluator) LacksProxy() bool {
	return slices.ContainsFunc(s.view.Model.Members, func(id string) bool { return s.checks.byID[id].ProgramIsGone })
}

// HasLostSocket reports whether a health check finds that the service's proxy runs, but has no runtime socket that rhid can use.
func (s *Evaluator) HasLostSocket() bool {
	return slices.ContainsFunc(s.view.Model.Members, func(id string) bool { return s.checks.byID[id].LostSocket })
}

// MayHang reports whether a full server may be hung instead: some health check finds the server full, and no such check can rule out a
// hang.
func (s *Evaluator) MayHang() bool {
	worksWhileFull := func(id string) bool { return s.checks.byID[id].Full && !s.checks.byID[id].MayHang }
	return s.IsFull() && !slices.ContainsFunc(s.view.Model.Members, worksWhileFull)
}

// Demotion says which failed link makes other nodes preferable. Its Code is empty if none does.
func (s *Evaluator) Demotion() services.Reason {
	_, why := s.checks.failedLink(s.view.Model.Conf, model.EffectStandby)
	return why
}

// nameFailedChecks adds the names of the failed checks to the reason why a service with a pool of servers is down. It also blames the
// checks instead of the pool if enough servers are up, or if the only "servers" are this node's own proxy.
func (s *Evaluator) nameFailedChecks(reason services.Reason) services.Reason {
	conf := s.view.Model
	isRemote := func(server config.Server) bool { return s.view.Node.Model.OwnTarget(server.Address) == server.Address }
	if !s.composition.PoolDown() || !slices.ContainsFunc(conf.Conf.Servers.Addresses, isRemote) {
		reason.Code = services.CodeCheckDown
	}
	var names []string
	for _, id := range conf.Members {
		if c := s.checks.byID[id]; c.State == checks.Down && !slices.Contains(names, c.name) {
			names = append(names, c.name)
		}
	}
	if names != nil {
		reason.Evidence = "check " + strings.Join(names, ", ") + " is down: " + reason.Evidence
	}
	return reason
}

// Onset estimates when the service failed or recovered, by the check that changed last. It may be zero.
func (s *Evaluator) Onset() time.Time { return s.lastChanged().onset }

// TimedOut reports whether the check that changed last got no answer at all. The fault may then be on the path to its target.
func (s *Evaluator) TimedOut() bool { return s.lastChanged().timedOut }

func (s *Evaluator) lastChanged() *check {
	latest := &check{}
	for _, id := range s.view.Model.Members {
		if c := s.checks.byID[id]; c.changed.After(latest.changed) {
			latest = c
		}
	}
	return latest
}

// LastGood returns the time of the last successful health check of a service that is down, and otherwise zero. It uses the check that
// failed last, because a pool may have served for days without the servers that failed earlier.
func (s *Evaluator) LastGood() time.Time {
	latest := &check{}
	consider := func(id string) checks.Member {
		if c := s.checks.byID[id]; c.State == checks.Down && c.changed.After(latest.changed) {
			latest = c
		}
		return s.checks.member(id)
	}
	if s.Outcome.State == checks.Down && !s.Outcome.Maintenance {
		for _, id := range s.view.Model.Members {
			consider(id)
		}
	} else if link, _ := s.checks.failedLink(s.view.Model.Conf, model.EffectDown); link != nil {
		link.Judge(link.Start(nil), consider)
	}
	return latest.lastGood
}

// updateGroupChecks returns the best health that the checks of the service's groups allow.
func (s *Evaluator) updateGroupChecks() Result {
	worst := Result{Health: services.HealthUp}
	old := s.GroupFaults
	now := s.view.Node.Now
	s.GroupFaults = nil
	for _, check := range s.view.Model.GroupChecks {
		name := check.Conf.Name
		current := judgeGroupCheck(check, s.groupChecks[name], s.checks.member, now)
		if current.Health == services.HealthUp {
			continue
		}
		fault := status.GroupFault{Group: name, Detail: current.Reason.Evidence, Since: now}
		if i := slices.IndexFunc(old, func(f status.GroupFault) bool { return f.Group == name }); i >= 0 {
			fault.Since = old[i].Since
		}
		s.GroupFaults = append(s.GroupFaults, fault)
		if current.Health < worst.Health {
			worst = current
		}
	}
	return worst
}

func healthOf(conf *config.Service, out *checks.Outcome) (services.Health, services.Code) {
	isImpaired := out.State == checks.Up && out.Degraded && !out.OnlyFull // The load would fill the next node too.
	switch {
	case isImpaired && conf.Degraded == "down":
		return services.HealthDown, services.CodeDegraded
	case isImpaired && conf.Degraded == "standby":
		return services.HealthLimited, services.CodeDegraded
	case out.State == checks.Up:
		return services.HealthUp, services.CodeHealthy
	case out.Maintenance:
		return services.HealthLimited, services.CodeMaintenance
	case out.State == checks.Down && conf.Servers != nil:
		return services.HealthDown, services.CodePoolDown
	case out.State == checks.Down:
		return services.HealthDown, services.CodeCheckDown
	default:
		return services.HealthUnknown, services.CodeNotChecked
	}
}

// judgeGroupCheck returns the health that a group's check allows. A check without a result counts as up, so that a passive
// check needs no traffic first.
func judgeGroupCheck(check model.GroupCheck, c *checks.Composition, stateOf func(id string) checks.Member, now time.Time) Result {
	outcome := c.Judge(func(name string, _ int) checks.Member { return stateOf(check.IDs[name]) }, now)
	health := services.HealthLimited
	detail := outcome.Detail
	switch slow := degradedCheck(check, stateOf); {
	case outcome.State == checks.Down && !outcome.Maintenance && check.Conf.Effect == model.EffectDown:
		health = services.HealthDown
	case outcome.State == checks.Down: // The health stays limited.
	case slow != "":
		detail = slow
	default:
		return Result{Health: services.HealthUp}
	}
	reason := services.Reason{Code: services.CodeGroupCheck, Evidence: "group " + check.Conf.Name + ": " + detail}
	return Result{Health: health, Reason: reason, depends: outcome.Blame}
}

// degradedCheck describes a degraded check of a group, or returns "". It reads each check directly, because the combined result of the
// group's checks would ignore a degraded passive check.
func degradedCheck(check model.GroupCheck, stateOf func(id string) checks.Member) string {
	for _, id := range slices.Sorted(maps.Values(check.IDs)) {
		if state := stateOf(id); state.Degraded && state.State != checks.Down {
			return "check " + id + " is degraded: " + state.Why
		}
	}
	return ""
}
