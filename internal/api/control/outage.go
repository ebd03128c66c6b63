package control

import (
	"slices"
	"time"
)

// ServiceOutage is an outage of the availability report, as far as it lies within the time that was asked for.
type ServiceOutage struct {
	Service string    `json:"service"`
	From    time.Time `json:"from,omitzero"`
	Seconds float64   `json:"seconds"` // for how long clients have failed
	Ongoing bool      `json:"ongoing,omitempty"`
	Node    string    `json:"node,omitempty"` // that failed, or else the one that was active
	Cause   string    `json:"cause,omitempty"`
}

// OwnOutages returns the outages of the services in this status, and never nil. A command passes its earlier status,
// because a service that it has added had no clients to lose.
func (s *Status) OwnOutages(all []ServiceOutage) []ServiceOutage {
	known := make(map[string]bool, len(s.Services))
	for i := range s.Services {
		known[s.Services[i].Name] = true
	}
	return slices.DeleteFunc(append([]ServiceOutage{}, all...), func(o ServiceOutage) bool { return !known[o.Service] })
}
