package web

import "rhid/internal/api/control"

// shadow exports the comparison of shadow mode. It replaces the usual metrics, which alerting rules would treat as real.
func (e exposition) shadow(s *control.Shadow) {
	e.gauge("shadow", "The daemon runs in shadow mode. Always 1.").set(1)
	agreement := e.gauge("shadow_agreement", "Agreement of the election with the real active node. Always 1.", "service", "state")
	disagreements := e.counter("shadow_disagreements_total", "Differences that outlasted the grace period.", "service")
	for _, service := range s.Services {
		agreement.set(1, service.Name, string(service.Agreement))
		disagreements.set(float64(service.Disagreements), service.Name)
	}
}
