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
	servable := e.ServableKeys(e.node.Self(), services.Stuck)
	var regressions []Regression
	for _, s := range m.Services {
		if !slices.ContainsFunc(s.Keys(), func(key string) bool { return servable[key] }) {
			continue
		}
		if reason := e.checks.Forecast(m, s, probed); reason != "" {
			regressions = append(regressions, Regression{s, reason})
		}
	}
	return regressions
}
