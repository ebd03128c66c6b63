package web

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rhid/internal/api/control"
)

// Limits of the findings under the headline.
const (
	maxFindings        = 3
	maxNamesInHeadline = 3 // more services are counted
)

// finding says under the headline why some services are not up.
type finding struct {
	Services []string
	State    control.ServiceState
	Summary  string // from the service's report, in English
	Weakness control.Weakness
	FailsFor time.Duration    // the longest time for which the clients of one of the services have been failing
	Evidence control.Evidence // the entry that shows it best; zero if the services only lack redundancy
	Blame    control.Blame    // the cause in the account of outages
}

// IsDrain reports whether an operator has drained the services.
func (f finding) IsDrain() bool { return f.Evidence.Basis == control.BasisDrained }

// stateCount is the number of services in one state.
type stateCount struct {
	State control.ServiceState
	Count int
}

// statesByUrgency returns the states of a service, worst first.
func statesByUrgency() []control.ServiceState {
	return []control.ServiceState{control.StateDown, control.StateDegraded, control.StateUnverified, control.StateUp}
}

// StateCounts counts the services in each state that occurs.
func (v *view) StateCounts() (counts []stateCount) {
	for _, state := range statesByUrgency() {
		if count := len(v.servicesIn(state)); count > 0 {
			counts = append(counts, stateCount{State: state, Count: count})
		}
	}
	return counts
}

// Unverified returns the services that lack evidence.
func (v *view) Unverified() []string { return v.servicesIn(control.StateUnverified) }

func (v *view) servicesIn(state control.ServiceState) (names []string) {
	for i := range v.Status.Services {
		if s := &v.Status.Services[i]; s.State == state {
			names = append(names, s.Name)
		}
	}
	return names
}

// findingList is the most urgent reasons for which services are not up.
type findingList struct {
	Listed  []finding
	Omitted int // the services of the other findings
}

// Findings returns why services are not up. Services with the same summary and the same kind of evidence share a finding.
func (v *view) Findings() findingList {
	var findings []finding
	index := map[string]int{}
	for i := range v.Status.Services {
		s := &v.Status.Services[i]
		if s.State == control.StateUp {
			continue
		}
		e := v.tellingEvidence(s)
		length, blame := v.ongoingOutage(s)
		key := fmt.Sprintln(s.State, s.Summary, e.Basis, e.Cause, e.Site, blame)
		if _, known := index[key]; !known {
			index[key] = len(findings)
			findings = append(findings, finding{State: s.State, Summary: s.Summary, Weakness: s.Weakness, Evidence: e, Blame: blame})
		}
		f := &findings[index[key]]
		f.Services = append(f.Services, s.Name)
		f.FailsFor = max(f.FailsFor, length)
	}
	slices.SortStableFunc(findings, func(a, b finding) int { return cmp.Compare(a.rank(), b.rank()) })
	list := findingList{Listed: findings[:min(len(findings), maxFindings)]}
	for _, f := range findings[len(list.Listed):] {
		list.Omitted += len(f.Services)
	}
	return list
}

// rank puts failing clients first, then missing evidence, and missing redundancy last.
func (f finding) rank() int {
	switch {
	case f.State == control.StateDown:
		return 0
	case f.Evidence.Fails():
		return 1
	case f.State == control.StateUnverified:
		return 2
	default:
		return 3
	}
}

// tellingEvidence returns the entry that shows best why a service's clients fail, or what is missing to know it.
func (v *view) tellingEvidence(s *control.Service) (best control.Evidence) {
	rows := v.evidenceRows(s)
	if s.Delivered() == control.DeliveryServed || len(rows) == 0 {
		return best
	}
	for _, c := range rows[0].Cells {
		saysMore := best.Basis == "" || best.Basis == control.BasisNoProber || (best.Nodes == nil && c.Nodes != nil)
		if c.Basis != "" && c.Fails() == s.Delivered().Fails() && saysMore {
			best = c.Evidence
		}
	}
	return best
}
