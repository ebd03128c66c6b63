package failover

import (
	"slices"

	"rhid/checks"
	"rhid/internal/config/model"
	"rhid/services"
)

// Regression is a service that this node can serve now, and could not after a reload.
type Regression struct {
	Service *model.Service // in the new model
	Reason  string
}

// ServableKeys returns the model.Service.Keys for which a live node has at least the given fitness.
func (e *Engine) ServableKeys(node string, least services.Fitness) map[string]bool {
	v, keys := e.Inputs().Views[node], map[string]bool{}
	for _, s := range e.local {
		failing := node == e.node.Self() && !s.reloadHandover.deadline.IsZero()
		if v.Alive && !failing && v.Services[s.name].Fitness >= least {
			for _, key := range s.Model.Keys() {
				keys[key] = true
			}
		}
	}
	return keys
}

// ForecastRegressions evaluates m without applying it. probed has the results of its changed
// checks by ID; the others keep their state. Services are matched by key, as they may be renamed.
func (e *Engine) ForecastRegressions(m *model.Model, probed map[string]checks.Member) []Regression {
	stateOf := func(id string) checks.Member {
		if member, ok := probed[id]; ok || e.checks[id] == nil {
			return member
		}
		return e.checkState(id)
	}
	servable := e.ServableKeys(e.node.Self(), services.Stuck)
	var regressions []Regression
	for _, s := range m.Services {
		if !slices.ContainsFunc(s.Keys(), func(key string) bool { return servable[key] }) {
			continue
		}
		if reason := e.forecastFailure(m, s, stateOf); reason != "" {
			regressions = append(regressions, Regression{s, reason})
		}
	}
	return regressions
}

// forecastFailure returns why s would be down, or "".
func (e *Engine) forecastFailure(m *model.Model, s *model.Service, stateOf func(id string) checks.Member) string {
	outcome := checks.NewComposition(s.Term, s.Pool).Judge(func(check string, server int) checks.Member {
		return stateOf(s.Check(check, server))
	}, e.node.Now)
	if health, _ := healthOf(s.Conf, &outcome); health == services.HealthDown {
		return outcome.Detail
	}
	for _, check := range s.GroupChecks {
		if group := e.judgeGroupCheck(check, checks.NewComposition(check.Term, checks.Pool{}), stateOf); group.health == services.HealthDown {
			return group.reason.Evidence
		}
	}
	for _, link := range m.Links {
		if link.Conf.Effect != model.EffectDown || !link.Conf.Concerns(s.Conf) {
			continue
		}
		if state, detail := link.Judge(stateOf); state == checks.Down {
			return "link " + link.Conf.Name + " is down: " + detail
		}
	}
	return ""
}
