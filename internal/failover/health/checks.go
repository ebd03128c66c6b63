// Package health combines the results of health checks into the health of services and links.
package health

import (
	"log/slog"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Checks has the last result of each health check of this node, and what follows from those results: the state of the tracked links, and
// whether the node is overloaded.
type Checks struct {
	node     *view.Node
	byID     map[string]*check
	links    map[string]control.Condition
	overload control.Condition

	// A composition combines several checks into one result. It is kept here because it has hysteresis: its last state stays while its score
	// is between its two thresholds.
	linkCompositions    map[string]*checks.Composition
	overloadComposition *checks.Composition
	linkBlame           map[string]checks.Dependency // whether each link's fault is local, or shared by all nodes
}

type check struct {
	status.Check

	name     string    // the configured name, which all targets of the check share
	users    []string  // the services that use the check
	changed  time.Time // when the check last reported a change
	lastGood time.Time // the check's last successful run before that change
	onset    time.Time // when the check's target probably changed
	timedOut bool      // the run that caused the last change timed out
	byProxy  bool      // the last change repeats what the proxy has concluded about its servers

	allServersSilent bool          // see checks.Result
	proxy            bool          // the check queries this host's HAProxy on its socket
	noAnswer         bool          // the run that caused the last change timed out, was refused, or had a network error
	period           time.Duration // the longest time between two results while the check fails but is not down yet

	watchesClients bool // the check reads a proxy's counters
	clientFailures *checks.ClientFailures
}

// NewChecks returns checks that are empty until Configure.
func NewChecks(node *view.Node) *Checks {
	return &Checks{node: node, linkBlame: map[string]checks.Dependency{}}
}

// Configure applies a new configuration. Checks and links that are in both configurations keep their state.
func (c *Checks) Configure() {
	m := c.node.Model
	oldChecks := c.byID
	oldLinks := c.links
	c.byID = make(map[string]*check, len(m.Specs))
	for i := range m.Specs {
		spec := &m.Specs[i]
		current := &check{name: spec.Name, proxy: spec.Type == "haproxy" && spec.Target == ""}
		current.watchesClients = spec.Type == "haproxy"
		current.period = spec.Timing.FastInterval + spec.Timing.Jitter + spec.Timing.Timeout
		if old := oldChecks[spec.ID]; old != nil {
			current.Check = old.Check
			current.changed = old.changed
			current.lastGood = old.lastGood
			current.onset = old.onset
			current.timedOut = old.timedOut
			current.noAnswer = old.noAnswer
			current.byProxy = old.byProxy
			current.clientFailures = old.clientFailures
			current.allServersSilent = old.allServersSilent
		} else if spec.Passive { // a passive check sends no event until it has seen traffic
			current.Check = status.Check{State: checks.Abstains, Detail: "no evidence yet"}
		}
		c.byID[spec.ID] = current
	}
	for _, s := range m.Services {
		for _, id := range s.Members {
			c.byID[id].users = append(c.byID[id].users, s.Name)
		}
	}
	c.links = make(map[string]control.Condition, len(m.Links))
	compositions := make(map[string]*checks.Composition, len(m.Links))
	for _, link := range m.Links {
		c.links[link.Conf.Name] = oldLinks[link.Conf.Name]
		compositions[link.Conf.Name] = link.Start(c.linkCompositions[link.Conf.Name])
	}
	c.linkCompositions = compositions
	if m.ComposedOverload != nil {
		c.overloadComposition = m.ComposedOverload.Start(c.overloadComposition)
	}
	if m.Overload == "" {
		c.overload = control.Condition{}
	}
}

// Apply takes a check's new state, and returns the services that use the check.
func (c *Checks) Apply(event checks.Event) []string {
	current := c.byID[event.ID]
	clientsChanged := current != nil && current.clientFailures != event.ClientFailures
	if clientsChanged {
		current.clientFailures = event.ClientFailures
	}
	if current != nil && current.differsOnlyInEarlySigns(status.CheckOf(event), clientsChanged) {
		current.ServersFailing = event.ServersFailing
		current.ClientsFailToo = event.ClientsFailToo
		current.Rising = event.Rising
		return current.users
	}
	c.node.Record(slog.LevelInfo, status.Checked(event))
	if current == nil {
		return nil
	}
	current.Check = status.CheckOf(event)
	current.changed = event.At
	current.lastGood = event.LastGood
	current.onset = event.Onset
	current.byProxy = event.Result.Confirmed
	current.allServersSilent = event.Result.AllServersSilent
	current.timedOut = event.Result.Cause == checks.CauseTimeout
	wasRefused := event.Result.Cause == checks.CauseRefused || event.Result.Cause == checks.CauseNetwork
	current.noAnswer = current.timedOut || wasRefused || event.Result.NoProxy
	return current.users
}

// differsOnlyInEarlySigns reports whether a proxy has only begun or ceased to count failed checks of its servers or failed clients, or
// whether a check that is down has only begun or ceased to pass. That is no change of the health check, so it is not worth a record in the
// journal.
func (c *check) differsOnlyInEarlySigns(next status.Check, clientsChanged bool) bool {
	differs := clientsChanged || next.ServersFailing != c.ServersFailing || next.ClientsFailToo != c.ClientsFailToo || next.Rising != c.Rising
	next.ServersFailing = c.ServersFailing
	next.ClientsFailToo = c.ClientsFailToo
	next.Rising = c.Rising
	next.DownSince = c.DownSince
	next.Detail = c.Detail
	return differs && next == c.Check
}

// Users returns the services that use a check, and by when the check will have its next result.
func (c *Checks) Users(id string) (users []string, nextResult time.Time) {
	if current := c.byID[id]; current != nil {
		return current.users, c.node.Now.Add(current.period)
	}
	return nil, nextResult
}

func (c *Checks) member(id string) checks.Member {
	current := c.byID[id]
	return checks.Member{
		ID: id, State: current.State, Why: current.Detail, Maintenance: current.Maintenance,
		Degraded: current.Degraded, OnlyFull: current.Full && !current.OnBackups,
	}
}

// UpdateLinks evaluates the links, and calls the function `affected` for each service that a change affects. That function's argument
// holdDown is true when a link with `effect: standby` has recovered. The service never failed in that case, so nothing else would start a
// hold-down.
func (c *Checks) UpdateLinks(affected func(service string, holdDown bool)) {
	for _, link := range c.node.Model.Links {
		name := link.Conf.Name
		effect := link.Conf.Effect
		old := c.links[name]
		outcome := link.Judge(c.linkCompositions[name], c.member)
		current := control.Condition{State: outcome.State, Since: old.Since, Detail: outcome.Detail}
		c.linkBlame[name] = outcome.Blame
		if current.State != old.State {
			current.Since = c.node.Now
			c.node.Record(slog.LevelInfo, status.LinkChanged(name, current))
		}
		c.links[name] = current
		affectsServices := effect == model.EffectDown || effect == model.EffectStandby
		if current.State == old.State || !affectsServices {
			continue
		}
		for _, s := range c.node.Model.Services {
			if link.Conf.Concerns(s.Conf) {
				affected(s.Name, old.State == checks.Down && effect == model.EffectStandby)
			}
		}
	}
}

// UpdateOverload evaluates the overload check, and reports whether overload has begun or ended.
func (c *Checks) UpdateOverload() (changed bool) {
	if c.node.Model.Overload == "" {
		return false
	}
	current := c.judgeOverload()
	old := c.overload
	c.overload = control.Condition{State: current.State, Since: old.Since, Detail: current.Detail}
	if current.State != old.State {
		c.overload.Since = c.node.Now
	}
	changed = (current.State == checks.Down) != (old.State == checks.Down)
	if changed {
		c.node.Record(slog.LevelInfo, status.LoadChanged(c.node.Self(), c.overload))
	}
	return changed
}

func (c *Checks) judgeOverload() checks.Outcome {
	if composed := c.node.Model.ComposedOverload; composed != nil {
		return composed.Judge(c.overloadComposition, c.member)
	}
	only := c.byID[c.node.Model.Overload]
	return checks.Outcome{State: only.State, Detail: only.Detail}
}

// Overload returns the state of the overload check, which is down while this node is overloaded.
func (c *Checks) Overload() control.Condition { return c.overload }

// Links returns the state of the links, by name. It must not be changed.
func (c *Checks) Links() map[string]control.Condition { return c.links }

// LinkLoads returns the results of the links' load checks, by link. It leaves out a check that cannot measure.
func (c *Checks) LinkLoads() (loads map[string]cluster.Load) {
	for _, link := range c.node.Model.Links {
		current := c.byID[link.Load]
		if current == nil || current.State == checks.Unknown || !current.Blind.IsZero() {
			continue
		}
		if loads == nil {
			loads = map[string]cluster.Load{}
		}
		switch {
		case current.State == checks.Down:
			loads[link.Conf.Name] = cluster.LoadBusy
		case current.Degraded:
			loads[link.Conf.Name] = cluster.LoadHigh
		default:
			loads[link.Conf.Name] = cluster.LoadLow
		}
	}
	return loads
}

// Status returns a copy of the checks' states, by ID.
func (c *Checks) Status() map[string]status.Check {
	all := make(map[string]status.Check, len(c.byID))
	for id, each := range c.byID {
		all[id] = each.Check
	}
	return all
}

// failedLink returns a link of the service that is down and has the given effect, or nil.
func (c *Checks) failedLink(conf *config.Service, effect string) (*model.Link, services.Reason) {
	for _, link := range c.node.Model.Links {
		if state := c.links[link.Conf.Name]; link.Conf.Effect == effect && link.Conf.Concerns(conf) && state.State == checks.Down {
			return link, services.Reason{Code: services.CodeLinkDown, Evidence: describeFailedLink(link, state.Detail)}
		}
	}
	return nil, services.Reason{}
}

func describeFailedLink(link *model.Link, detail string) string {
	return "link " + link.Conf.Name + " is down: " + detail
}

// Forecast returns why a service would be down under a new configuration, or "". The argument `probed` has the results of the changed
// checks by ID; the other checks keep their state.
func (c *Checks) Forecast(m *model.Model, s *model.Service, probed map[string]checks.Member) string {
	stateOf := func(id string) checks.Member {
		if member, ok := probed[id]; ok || c.byID[id] == nil {
			return member
		}
		return c.member(id)
	}
	outcome := checks.NewComposition(s.Term, s.Pool).Judge(func(check string, server int) checks.Member {
		return stateOf(s.Check(check, server))
	}, c.node.Now)
	if health, _ := healthOf(s.Conf, &outcome); health == services.HealthDown {
		return outcome.Detail
	}
	for _, check := range s.GroupChecks {
		group := judgeGroupCheck(check, checks.NewComposition(check.Term, checks.Pool{}), stateOf, c.node.Now)
		if group.Health == services.HealthDown {
			return group.Reason.Evidence
		}
	}
	for _, link := range m.Links {
		if link.Conf.Effect != model.EffectDown || !link.Conf.Concerns(s.Conf) {
			continue
		}
		if outcome := link.Judge(link.Start(nil), stateOf); outcome.State == checks.Down {
			return describeFailedLink(link, outcome.Detail)
		}
	}
	return ""
}
