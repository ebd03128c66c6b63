package doctor

import (
	"maps"
	"slices"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/sys/prose"
	"rhid/services"
)

// This file reports the health checks that have watch_exit, but watch no process.

// maxNamedServices is how many services a finding names.
const maxNamedServices = 5

// Unwatched says why a node would not notice the exit of a service's proxy at once, by node and service. A node that
// watches every process has an empty map. A node that was not asked, or could not answer, has no entry.
type Unwatched map[string]map[string]string

// UsesWatchExit reports whether any service has a health check with watch_exit.
func UsesWatchExit(cfg *config.Config) bool {
	watches := func(s config.Service) bool { return slices.ContainsFunc(cfg.Leaves(&s), config.Leaf.WatchesExit) }
	return slices.ContainsFunc(cfg.Services, watches)
}

// ReadUnwatched returns this node's entry of Unwatched.
func ReadUnwatched(m *model.Model, running []checks.Status) map[string]string {
	byCheck := map[string]string{}
	for i := range running {
		byCheck[running[i].ID] = running[i].Last.Unwatched
	}
	isInverted := func(leaf config.Leaf) bool { return leaf.WatchesExit() && leaf.Check.Invert }
	byService := map[string]string{}
	for _, s := range m.Services {
		if i := slices.IndexFunc(s.Members, func(id string) bool { return byCheck[id] != "" }); i >= 0 {
			byService[s.Name] = byCheck[s.Members[i]]
		} else if slices.ContainsFunc(m.Config.Leaves(s.Conf), isInverted) {
			byService[s.Name] = "the check has invert"
		}
	}
	return byService
}

// Findings has a warning for each node and reason.
func (u Unwatched) Findings() (findings []control.Finding) {
	for _, node := range slices.Sorted(maps.Keys(u)) {
		byReason := map[string][]string{}
		for _, service := range slices.Sorted(maps.Keys(u[node])) {
			why := u[node][service]
			byReason[why] = append(byReason[why], service)
		}
		r := report{node: node}
		for _, why := range slices.Sorted(maps.Keys(byReason)) {
			r.warn("watch-exit", "rhid plan --fail "+Quote("node:"+node)+" # shows the wait; remove that cause, or set watch_exit: false",
				"the health check of %s watches no process, so clients wait for it to fail when the proxy exits: %s",
				prose.List(byReason[why], maxNamedServices), why)
		}
		findings = append(findings, r.public()...)
	}
	return findings
}

// CorrectEstimates revises a forecast's wait after a proxy's exit, by what the nodes that lose each service have answered.
func (u Unwatched) CorrectEstimates(outlook *services.Outlook) {
	for i := range outlook.Services {
		e := &outlook.Services[i]
		if e.Recovery == nil || e.Recovery.ProxyExit == (services.Outage{}) {
			continue
		}
		departing := slices.DeleteFunc(slices.Clone(e.Before), func(node string) bool { return slices.Contains(e.After, node) })
		exit := &e.Recovery.ProxyExit
		if slow := slices.IndexFunc(departing, func(node string) bool { return u[node][e.Service] != "" }); slow >= 0 {
			*exit = e.Recovery.FailedCheck
			exit.DetectedBy = "the health check, because watch_exit watches no process on " + departing[slow]
			exit.Advice = "see rhid doctor"
		} else if slices.ContainsFunc(departing, func(node string) bool { return u[node] == nil }) {
			exit.DetectedBy += ", if it can watch the process"
			exit.Assumed = true
		}
	}
}
