package doctor

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/services"
)

// longOutage is the longest wait after the loss of a host that gets no warning.
const longOutage = 5 * time.Second

// Configuration returns the findings that follow from the configuration file alone: its warnings, and how long
// clients would wait after a fault.
func Configuration(cfg *config.Config, node, file string) []control.Finding {
	r := report{node: node}
	for _, warning := range cfg.Written.Warnings {
		r.warn("config", "rhid config check "+Quote(file), "%v", warning)
	}
	suggestBFDBetweenSites(&r, cfg)
	reportTakenTunnelPort(&r, cfg)
	var failedCheck, silentServers, silentHost slowestOutage
	for _, s := range cfg.Parts() {
		if len(s.Order) < 2 {
			r.warn("no-failover", "rhid plan --each node # add a node to its order", "service %s has one node, so nothing can take it over", s.Name).
				setService(s.Name)
			continue
		}
		outages := cfg.EstimateOutages(&s, s.Order[0], s.Order[1])
		failedCheck.consider(s.Name, outages.FailedCheck)
		silentServers.consider(s.Name, outages.SilentServers)
		silentHost.consider(s.Name, outages.SilentHost)
	}
	failedCheck.report(&r, control.SeverityInfo, causeFailedCheck, "after a failed health check")
	silentServers.report(&r, control.SeverityInfo, causeSilentServers, "after the backend servers stop answering")
	cause := causeSilentHost
	if silentHost.ByProbes {
		cause = causeSilentHostByProbes
	}
	silentHost.report(&r, silentHost.severity(), cause, "after a host becomes unreachable")
	return r.public()
}

// The causes of the findings that estimate how long clients wait.
const (
	causeFailedCheck             = "failed-check"
	causeSilentServers           = "silent-servers"
	causeSilentHost              = "silent-host"                // as follows from the configuration
	causeSilentHostByProbes      = "silent-host-by-probes"      // the same, if the configuration leaves it to path probes to notice
	causeSilentHostWithoutProbes = "silent-host-without-probes" // a running daemon sees that path probes do not pass
)

// slowestOutage is the longest wait of any service's clients after one kind of fault.
type slowestOutage struct {
	services.Outage

	service string
}

func (o *slowestOutage) consider(service string, outage services.Outage) {
	if outage.TotalMS > o.TotalMS {
		o.Outage = outage
		o.service = service
	}
}

func (o *slowestOutage) wait() time.Duration { return time.Duration(o.TotalMS) * time.Millisecond }

func (o *slowestOutage) severity() control.FindingSeverity {
	if o.wait() > longOutage {
		return control.SeverityWarning
	}
	return control.SeverityInfo
}

func (o *slowestOutage) report(r *report, severity control.FindingSeverity, cause, event string) {
	if o.service != "" {
		finding := r.add(severity, "recovery-time", strings.TrimSuffix("rhid plan --each node # "+o.Advice, " # "),
			"%s, clients of %s wait up to %s, detected by %s", event, o.service, o.wait(), o.DetectedBy)
		finding.Cause = cause
	}
}

// reportWaitWithoutProbes adds a second estimate of the wait after a silent host, if that wait is longer for the
// services whose path probes do not pass.
func reportWaitWithoutProbes(r *report, cfg *config.Config, unprobed map[string]bool) {
	var configured, actual slowestOutage
	for _, s := range cfg.Parts() {
		if len(s.Order) < 2 {
			continue
		}
		configured.consider(s.Name, cfg.EstimateOutages(&s, s.Order[0], s.Order[1]).SilentHost)
		if unprobed[s.Name] || unprobed[s.Of()] {
			actual.consider(s.Name, cfg.SilentHostWithoutProbes(&s, s.Order[0], s.Order[1]))
		}
	}
	if actual.TotalMS > configured.TotalMS {
		actual.report(r, actual.severity(), causeSilentHostWithoutProbes, "without working path probes, after a host becomes unreachable")
	}
}

// qualifyEstimate corrects the configuration's estimate of the wait after a silent host, which assumes that path
// probes work. It removes that estimate if the daemon has found that they do not, and adds a caveat if no daemon
// runs.
func qualifyEstimate(d *control.Diagnosis) {
	byFile := func(f control.Finding) bool { return f.Cause == causeSilentHost || f.Cause == causeSilentHostByProbes }
	if slices.ContainsFunc(d.Findings, func(f control.Finding) bool { return f.Cause == causeSilentHostWithoutProbes }) {
		d.Findings = slices.DeleteFunc(d.Findings, byFile)
	}
	i := slices.IndexFunc(d.Findings, func(f control.Finding) bool { return f.Cause == causeSilentHostByProbes })
	if i >= 0 && !d.Running {
		d.Findings[i].Evidence += ", if the routers forward them; only a running daemon can tell"
	}
}

// Cluster adds what follows from a running daemon's status to the findings of the hosts, and puts each effect under its cause.
func Cluster(status *control.Status, cfg *config.Config, found []control.Finding) []control.Finding {
	r := report{node: status.Node}
	reportStates(&r, status)
	v := newClusterView(status, cfg)
	if status.Cluster != nil {
		v.reportAbsentNodes(&r)
		v.reportVersions(&r)
		v.reportConfigurations(&r)
		reportOverrides(&r, status.Cluster.Intents)
	}
	if status.Cluster != nil && status.Shadow == nil { // A shadow sends no probes, whatever its file says.
		reportMissingPathProbes(&r, status, cfg)
		reportUntestedStandbys(&r, status)
	}
	return v.explain(slices.Concat(found, r.public()))
}

func reportOverrides(r *report, overrides []control.Intent) {
	for _, override := range overrides {
		var undo string
		switch override.Kind {
		case "drain":
			undo = "rhid undrain " + Quote(override.Subject)
		case "freeze":
			undo = "rhid unfreeze"
		default:
			continue
		}
		finding := r.warn("override", undo+" # only when the work that it was set for has ended",
			"%s of %s, by %s, limits what can take over", override.Kind, override.Subject, override.Who)
		finding.RunOn = r.node
		if node, isNode := strings.CutPrefix(override.Subject, "node:"); isNode {
			finding.Node = node
		} else {
			finding.About = override.Subject
		}
	}
}

// reportStates reports the services that the daemon does not find served. A failure that has a critical alarm is left to that.
func reportStates(r *report, status *control.Status) {
	alarmed := map[string]bool{}
	for i := range status.Alarms {
		if a := &status.Alarms[i]; a.Drill || control.Severity(a.Code) == control.Critical {
			alarmed[a.Service] = true
		}
	}
	for i := range status.Services {
		s := &status.Services[i]
		explain := "rhid explain " + Quote(s.Name)
		switch failures := s.Failures(); {
		case alarmed[s.Name], status.Shadow != nil:
		case failures != nil:
			r.problem("not-served", explain, "service %s is %s: %s", s.Name, cmp.Or(s.State, control.StateDown), failures[0].Sentence()).
				setService(s.Name)
		case s.State == control.StateUnverified && slices.ContainsFunc(s.Evidence, lacksOnlyPorts):
			// checkListedPorts names the missing key.
		case s.State == control.StateUnverified:
			r.warn("unverified", explain+" # and connect from a client", "nothing shows that service %s works: %s", s.Name, s.Summary).
				setService(s.Name)
		}
	}
}

func lacksOnlyPorts(e control.Evidence) bool { return e.Passes() && e.State != control.StateUp }

// reportMissingPathProbes reports the services that would fail over late. Served clients do not make up for path probes.
func reportMissingPathProbes(r *report, status *control.Status, cfg *config.Config) {
	unprobed := WithoutPathProbes(status)
	correction := acceptFromNodes("udp", cfg.Cluster.ProbePort)
	if slices.ContainsFunc(status.Services, func(s control.Service) bool { return s.Verified != "" && s.Verified != control.Unverified }) {
		correction = "rhid config router # probes reach other VIPs, so compare the routers' filters with it"
	}
	own := report{node: r.node} // with a limit of its own, because reportStates uses the same code
	for i := range status.Services {
		if s := &status.Services[i]; unprobed[s.Name] {
			finding := own.warn("unverified", correction,
				"no path probe confirms the route of service %s, so a black hole or an unreachable host is found late or not at all", s.Name)
			finding.Cause = "no-path-probes"
			finding.Advice = "The likely cause is a firewall or a router that drops the path probes."
			finding.setService(s.Name)
		}
	}
	r.findings = append(r.findings, own.findings...)
	reportWaitWithoutProbes(r, cfg, unprobed)
}

// WithoutPathProbes returns the announced services whose route no path probe confirms. That decides how soon a fault
// would be noticed, and says nothing about their state.
func WithoutPathProbes(status *control.Status) map[string]bool {
	unprobed := map[string]bool{}
	for i := range status.Services {
		if s := &status.Services[i]; len(s.Holders) > 0 && !s.Remote && s.Paths.Has(control.PathUnverified) {
			unprobed[s.Name] = true
		}
	}
	return unprobed
}
