package failover

import (
	"log/slog"
	"slices"
	"strings"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/services"
)

// check is the last known state of a health check.
type check struct {
	status.Check

	users    []*service
	changed  time.Time // of the last event
	lastGood time.Time // the last successful probe before it
	name     string    // as configured; its targets share it
}

// replaceChecks rebuilds the checks and links for the current model.
func (e *Engine) replaceChecks() {
	oldChecks, oldLinks := e.checks, e.links
	e.checks = make(map[string]*check, len(e.node.Model.Specs))
	for i := range e.node.Model.Specs {
		spec, c := &e.node.Model.Specs[i], &check{name: e.node.Model.Specs[i].Name}
		if old := oldChecks[spec.ID]; old != nil {
			c.Check, c.changed, c.lastGood = old.Check, old.changed, old.lastGood
		} else if spec.Passive { // a passive check sends no event until it has seen traffic
			c.Check = status.Check{State: checks.Abstains, Detail: "no evidence yet"}
		}
		e.checks[spec.ID] = c
	}
	e.links = make(map[string]control.Condition, len(e.node.Model.Links))
	for _, link := range e.node.Model.Links {
		e.links[link.Conf.Name] = oldLinks[link.Conf.Name]
	}
	if e.node.Model.Overload == "" {
		e.overload = control.Condition{}
	}
}

func (e *Engine) applyCheckEvents(events []checks.Event) {
	for _, event := range events {
		e.node.Record(slog.LevelInfo, status.Checked(event))
		if c := e.checks[event.ID]; c != nil {
			c.Check, c.changed, c.lastGood = status.CheckOf(event), event.At, event.LastGood
			for _, s := range c.users {
				e.markDirty(s)
			}
		}
	}
	e.updateLinks()
	for name := range e.dirty {
		if s := e.services[name]; s.isLocal() {
			e.updateHealth(s)
		}
	}
}

// updateHealth combines the checks of a service and the links that it depends on.
func (e *Engine) updateHealth(s *service) {
	outcome := s.composition.Judge(func(check string, server int) checks.Member {
		return e.checkState(s.Model.Check(check, server))
	}, e.node.Now)
	e.node.TrackSince(&s.Degraded, outcome.Degraded)
	health, code := healthOf(s.Model.Conf, &outcome)
	reason := services.Reason{Code: code, Evidence: outcome.Detail}
	if code == services.CodePoolDown {
		reason = e.nameFailedChecks(s, reason)
	}
	if link := e.failedLink(s, model.EffectDown); link != nil && health >= services.HealthLimited {
		health, reason, outcome.Blame = services.HealthDown, e.linkReason(link), link.Blame
	}
	if group := e.updateGroupChecks(s); group.health < health {
		health, reason, outcome.Blame = group.health, group.reason, group.blame
	}
	s.Outcome = outcome
	s.underMaintenance = slices.ContainsFunc(s.Model.Members, func(id string) bool { return e.checks[id].Maintenance })
	s.tracker.Observe(health, reason, e.node.Now)
}

// nameFailedChecks refines the reason of a failed service that has servers. The pool is not
// at fault if enough servers are up, or if the only "servers" are this node's own proxy.
func (e *Engine) nameFailedChecks(s *service, reason services.Reason) services.Reason {
	isRemote := func(server config.Server) bool { return e.node.Model.OwnTarget(server.Address) == server.Address }
	if !s.composition.PoolDown() || !slices.ContainsFunc(s.Model.Conf.Servers.Addresses, isRemote) {
		reason.Code = services.CodeCheckDown
	}
	var names []string
	for _, id := range s.Model.Members {
		if c := e.checks[id]; c.State == checks.Down && !slices.Contains(names, c.name) {
			names = append(names, c.name)
		}
	}
	if names != nil {
		reason.Evidence = "check " + strings.Join(names, ", ") + " is down: " + reason.Evidence
	}
	return reason
}

func (e *Engine) checkState(id string) checks.Member {
	c := e.checks[id]
	return checks.Member{ID: id, State: c.State, Why: c.Detail, Degraded: c.Degraded, Maintenance: c.Maintenance}
}

func healthOf(conf *config.Service, out *checks.Outcome) (services.Health, services.Code) {
	switch {
	case out.State == checks.Up && out.Degraded && conf.Degraded == "down":
		return services.HealthDown, services.CodeDegraded
	case out.State == checks.Up && out.Degraded && conf.Degraded == "standby":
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

// updateLinks evaluates the tracked links and the overload check.
func (e *Engine) updateLinks() {
	for _, link := range e.node.Model.Links {
		old := e.links[link.Conf.Name]
		current := control.Condition{Since: old.Since}
		current.State, current.Detail = link.Judge(e.checkState)
		if current.State != old.State {
			current.Since = e.node.Now
			e.applyLinkChange(link, old.State == checks.Down)
			e.node.Record(slog.LevelInfo, status.LinkChanged(link.Conf.Name, current))
		}
		e.links[link.Conf.Name] = current
	}
	if e.node.Model.Overload != "" {
		e.updateOverload()
	}
}

// applyLinkChange marks the services that depend on a link. Its recovery starts a hold-down, like any other.
func (e *Engine) applyLinkChange(link *model.Link, recovered bool) {
	effect := link.Conf.Effect
	if effect != model.EffectDown && effect != model.EffectStandby {
		return
	}
	for _, s := range e.local {
		if !link.Conf.Concerns(s.Model.Conf) {
			continue
		}
		e.markDirty(s)
		if recovered && effect == model.EffectStandby {
			s.tracker.Distrust(e.node.Now)
		}
	}
}

func (e *Engine) updateOverload() {
	current, old := e.checks[e.node.Model.Overload], e.overload
	e.overload = control.Condition{State: current.State, Since: old.Since, Detail: current.Detail}
	if current.State == old.State {
		return
	}
	e.overload.Since = e.node.Now
	if current.State != checks.Down && old.State != checks.Down {
		return
	}
	for _, s := range e.local {
		e.markDirty(s)
		if old.State == checks.Down && !s.Act.Announcing() {
			s.tracker.Distrust(e.node.Now)
		}
	}
	e.node.Record(slog.LevelInfo, status.LoadChanged(e.node.Self(), e.overload))
}

// failedLink returns a link of the service that is down and has the given effect, or nil.
func (e *Engine) failedLink(s *service, effect string) *model.Link {
	for _, link := range e.node.Model.Links {
		if link.Conf.Effect == effect && link.Conf.Concerns(s.Model.Conf) && e.links[link.Conf.Name].State == checks.Down {
			return link
		}
	}
	return nil
}

func (e *Engine) linkReason(link *model.Link) services.Reason {
	name := link.Conf.Name
	return services.Reason{Code: services.CodeLinkDown, Evidence: "link " + name + " is down: " + e.links[name].Detail}
}
