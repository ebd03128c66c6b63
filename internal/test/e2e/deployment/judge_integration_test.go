//go:build integration

package deployment

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/lab"
	"rhid/services"
)

// This file judges each step of a deployment in five ways: by the clients' losses, the state at rest, the pages,
// rhid's predictions, and the availability report.

const (
	restLimit       = time.Minute
	reportTolerance = 2 * time.Second
	// attemptTime outlasts a client's attempt to connect.
	attemptTime = 2 * time.Second
)

// flow is the traffic from one branch to one service.
type flow struct{ branch, service string }

// expectations say what a step may do. The zero value is a planned step in which nothing moves.
type expectations struct {
	outageLimits map[string]time.Duration // by service; the others must lose no new connection
	successors   map[flow][]string        // the nodes that rhid has predicted, besides the main node
	unnamedMoves []string                 // the services for which a dry run has predicted a move, but not its destination
	needsPerson  bool
	// detours has the nodes that are active for a service after a fault. Until a site's standby has replaced the lost route,
	// the routers take that site's clients to another site's node.
	detours map[string][]string
	// proxyHidesFault means that the proxy retries for its clients. They may have no outage, and its limit applies to their delay too.
	proxyHidesFault bool
	// instantTakeover means that the outage can be so short that it falls between two of the clients' connections.
	instantTakeover bool
	// nodesSeeOtherwise means that the nodes cannot see what the branches meet, so the availability report is not compared.
	nodesSeeOtherwise bool

	// networkWait is how long the network itself may make the clients of any service wait, each time.
	networkWait time.Duration
	// networkGaps replaces networkWait where the step has measured the network's waits. Its keys are the nodes.
	networkGaps map[string]networkGaps
	// mayVisit says where rhid may take a service without a prediction. The terminals of a service that goes there may be lost.
	mayVisit func(s bankService, node string, met experience) bool
}

// step runs an action as a subtest, and judges it. A failure ends the whole test only if the services are not at home afterwards.
func (d *deployment) step(name string, action func()) {
	d.expected = expectations{outageLimits: map[string]time.Duration{}, successors: map[flow][]string{}, detours: map[string][]string{}}
	passed := d.whole.Run(name, func(t *testing.T) {
		d.reportTo(t)
		defer d.reportTo(d.whole)
		defer d.judge()
		// This step's outage must not be confused with one that has only just ended.
		time.Sleep(time.Until(d.lastOutageEnd.Add(outageGap + reportTolerance)))
		d.logf("the step begins at %s", time.Now().Format("15:04:05.00"))
		d.connectTerminals()
		action()
	})
	if passed {
		return
	}
	if away := d.servicesAway(d.Hosts[operatorHost].Status()); away != "" {
		d.whole.Fatalf("the next step cannot begin: %s", away)
	}
}

func (d *deployment) reportTo(t *testing.T) {
	d.T = t
	for _, h := range d.Hosts {
		h.T = t
	}
}

func (d *deployment) judge() {
	d.logf("the commands have ended")
	time.Sleep(attemptTime)
	d.judgeRest()
	d.logf("the cluster is at rest")
	window := period{d.judgedUntil, time.Now().Add(-attemptTime)}
	d.judgedUntil = window.to
	reports := d.finalReports()
	for _, s := range d.services {
		met := s.experienceIn(window)
		d.logf("%s: %d new connections were served by %v, the slowest in %v, and %d failed; outages: %v",
			s.name, met.served, met.nodes, met.slowest.Round(time.Millisecond), len(met.failures), met.outages)
		for _, outage := range met.outages {
			if outage.to.After(d.lastOutageEnd) {
				d.lastOutageEnd = outage.to
			}
		}
		d.judgeNewConnections(s, met)
		d.judgeTerminals(s, met)
		d.judgeMoves(s, met)
		d.judgeUnaffectedBranch(s, met)
		for node, report := range reports {
			if !d.expected.nodesSeeOtherwise {
				d.judgeReport(s, met, node, reportedOutages(report, s.name, window))
			}
		}
	}
	if pages := d.pager.acknowledge(); (len(pages) > 0) != d.expected.needsPerson {
		d.T.Errorf("a person had to act: %t; but the pages were %q", d.expected.needsPerson, pages)
	}
	if d.T.Failed() {
		d.logf("the journal:\n%s", d.Hosts["lb-sh-1"].Ask(fmt.Sprintf("rhid audit show -o wide --since %.0fs | cut -c1-260 | tail -n 500",
			min(time.Since(window.from), time.Since(d.began)).Seconds())))
	}
}

func (d *deployment) judgeNewConnections(s *watchedService, met experience) {
	if d.expected.networkGaps[s.main] != nil {
		d.judgeWaitsBesideGaps(s, met)
		return
	}
	limit, hadFault := d.expected.outageLimits[s.name]
	var outage period
	if hadFault {
		outage = longestOf(met.outages)
		isMissing := outage.length() <= 0 && !d.expected.proxyHidesFault && !d.expected.instantTakeover
		if isMissing || outage.length() > limit {
			d.T.Errorf("%s: the fault cost %v, want an outage of up to %v", s.name, outage, limit)
		}
		if d.expected.proxyHidesFault && met.slowest > limit {
			d.T.Errorf("%s: a connection was served only after %v, want at most %v", s.name, met.slowest, limit)
		}
	}
	isExcused := func(a lab.Attempt) bool {
		return outage.contains(a.Start) || slices.ContainsFunc(met.outages, func(p period) bool {
			return p.contains(a.Start) && p.length() <= d.expected.networkWait
		})
	}
	lost := slices.DeleteFunc(slices.Clone(met.failures), isExcused)
	if len(lost) > 0 {
		d.T.Errorf("%s: %d new connections failed without a fault, such as %+v", s.name, len(lost), lost[0])
	}
}

// judgeUnaffectedBranch demands that a fault of a service that is active in each site spares the branch whose node stays.
func (d *deployment) judgeUnaffectedBranch(s *watchedService, met experience) {
	if _, hadFault := d.expected.outageLimits[s.name]; !hadFault || len(s.homes()) == 1 {
		return
	}
	for branch, waits := range met.waits {
		if len(d.predictedNodes(s, branch)) == 1 && slices.ContainsFunc(waits, met.isFelt) {
			d.T.Errorf("%s: the fault was in the other site, but %s has waited for %v", s.name, branch, waits)
		}
	}
}

// judgeWaitsBesideGaps demands that each branch has waited only while the network had lost its way to the service's main node.
func (d *deployment) judgeWaitsBesideGaps(s *watchedService, met experience) {
	for branch, waits := range met.waits {
		gaps := d.expected.networkGaps[s.seenFrom(branch).main]
		for _, wait := range waits {
			if met.isFelt(wait) && !gaps.covers(branch, wait) {
				d.T.Errorf("%s: %s has waited for %v, but the network's gaps there were %v", s.name, branch, wait, gaps[branch])
			}
		}
	}
}

func (d *deployment) judgeTerminals(s *watchedService, met experience) {
	for _, group := range s.terminals {
		hasVisited := d.expected.mayVisit != nil && len(met.nodes[group.branch]) > 1
		result := group.Stop()
		if result.Losses() > 0 {
			d.logf("%s: the terminals of %s: %v", s.name, group.branch, result)
		}
		if result.Losses() > 0 && !group.mayLose && !hasVisited {
			d.T.Errorf("%s: %s lost connections whose proxy kept running: %v; %v", s.name, group.branch, result, result.Lost)
		}
	}
	s.terminals = nil
}

func (d *deployment) judgeMoves(s *watchedService, met experience) {
	if slices.Contains(d.expected.unnamedMoves, s.name) {
		hasMoved := slices.ContainsFunc(d.branches, func(branch string) bool { return len(met.nodes[branch]) > 1 })
		if !hasMoved {
			d.T.Errorf("%s: the dry run predicted a move, but the clients met only %v", s.name, met.nodes)
		}
		return
	}
	for branch, nodes := range met.nodes {
		predicted := d.predictedNodes(s, branch)
		visited := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
			mayVisit := d.expected.mayVisit != nil && d.expected.mayVisit(s.seenFrom(branch), node, met)
			return !slices.Contains(predicted, node) && (mayVisit || slices.Contains(d.expected.detours[s.name], node))
		})
		if len(nodes) > 0 && !slices.Equal(visited, predicted) {
			d.T.Errorf("%s: rhid predicted that %s meets %v, but it met %v, last at %v", s.name, branch, predicted, nodes, s.lastAnswers(branch))
		}
	}
}

// predictedNodes returns the nodes that a branch should meet in this step, sorted.
func (d *deployment) predictedNodes(s *watchedService, branch string) []string {
	nodes := append([]string{s.seenFrom(branch).main}, d.expected.successors[flow{branch, s.name}]...)
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// expectMove expects that these nodes will be active for a service, and that each branch will reach the nearest.
func (d *deployment) expectMove(service string, active []string) {
	if len(active) == 0 {
		return
	}
	for _, branch := range d.branches {
		key := flow{branch, service}
		d.expected.successors[key] = append(d.expected.successors[key], nearestTo(branch, active))
	}
}

// availabilityReports returns the report of one node in each site.
func (d *deployment) availabilityReports() map[string][]journal.Availability {
	reports := map[string][]journal.Availability{}
	for _, node := range []string{"lb-bj-1", "lb-sh-1"} {
		var report struct{ Services []journal.Availability }
		d.decode(node, "rhid audit availability --since 2h -o json", &report)
		reports[node] = report.Services
	}
	return reports
}

// finalReports waits until the reports have no open outage. One stays open until the other nodes' records have arrived.
func (d *deployment) finalReports() (reports map[string][]journal.Availability) {
	d.Lab.WaitFor("the end of every reported outage", faultWait, func() bool {
		askedAt := time.Now()
		reports = d.availabilityReports()
		return !slices.ContainsFunc(slices.Concat(slices.Collect(maps.Values(reports))...), func(a journal.Availability) bool {
			return len(a.Outages) > 0 && a.Outages[len(a.Outages)-1].To.After(askedAt.Add(-attemptTime))
		})
	})
	return reports
}

func reportedOutages(report []journal.Availability, service string, window period) (outages []period) {
	for _, s := range report {
		for _, outage := range s.Outages {
			if s.Service == service && window.contains(outage.To) {
				outages = append(outages, period{outage.From, outage.To})
			}
		}
	}
	return outages
}

// judgeReport compares each outage with those of the other list at the same time. One that the other list lacks has length zero there.
func (d *deployment) judgeReport(s *watchedService, met experience, node string, reported []period) {
	if len(reported) > 0 {
		d.logf("%s: %s reports the outages %v", s.name, node, reported)
	}
	// While each router lacks another route, the nodes cannot see what a branch meets.
	allGaps := networkGaps{}
	for _, home := range s.homes() {
		for machine, gaps := range d.expected.networkGaps[home] {
			allGaps[machine] = append(allGaps[machine], gaps...)
		}
	}
	disturbed := allGaps.span().widened(reportTolerance)
	reported = slices.DeleteFunc(reported, disturbed.includes)
	met.outages = slices.DeleteFunc(slices.Clone(met.outages), disturbed.includes)
	areAdjacent := func(a, b period) bool {
		return b.from.Sub(a.to) < reportTolerance && a.from.Sub(b.to) < reportTolerance
	}
	isInvented := func(claim period) bool {
		hasCounterpart := slices.ContainsFunc(met.outages, func(outage period) bool { return areAdjacent(outage, claim) })
		return !hasCounterpart && claim.length() > reportTolerance
	}
	// An outage may have pauses in which clients were served. The report may include them, or leave them out.
	isMisreported := func(outage period) bool {
		var claimed time.Duration
		for _, claim := range reported {
			if areAdjacent(outage, claim) {
				claimed += claim.length()
			}
		}
		return claimed < met.waitedWithin(outage, disturbed)-reportTolerance || claimed > outage.length()+reportTolerance
	}
	if slices.ContainsFunc(reported, isInvented) || slices.ContainsFunc(met.outages, isMisreported) {
		d.T.Errorf("%s: the clients had the outages %v, but %s reports %v; they waited %v", s.name, met.outages, node, reported, met.waits)
	}
}

// decode reads a command's JSON. The exit status does not matter, because it may be the answer to a question.
func (d *deployment) decode(host, line string, into any) {
	d.T.Helper()
	out, err := d.Run(host, line)
	if decodeErr := json.Unmarshal([]byte(out), into); decodeErr != nil {
		d.T.Errorf("%s# %s: %v; %v", host, line, decodeErr, err)
	}
}

func (d *deployment) judgeRest() {
	nodes := d.nodes()
	for deadline := time.Now().Add(restLimit); ; time.Sleep(time.Second) {
		unrest := d.findUnrest(nodes)
		if unrest == "" {
			break
		}
		if time.Now().After(deadline) {
			d.T.Errorf("not at rest after %v: %s\n%s", restLimit, unrest, d.Hosts[operatorHost].Ask("rhid status; rhid status standbys"))
			break
		}
	}
	var diagnosis control.Diagnosis
	d.decode(operatorHost, "rhid doctor -o json", &diagnosis)
	if len(diagnosis.Nodes) != len(nodes) {
		d.T.Errorf("doctor has examined %v, want %v", diagnosis.Nodes, nodes)
	}
	warnsOfVersions := false
	for _, f := range diagnosis.Findings {
		if f.Code == "version-differs" {
			warnsOfVersions = true
		} else if f.Severity != control.SeverityInfo && !dependsOnMachine(&f) {
			d.T.Errorf("doctor: %+v", f)
		}
	}
	if warnsOfVersions != d.isMixed {
		d.T.Errorf("the nodes should run different versions: %t; but doctor finds %+v", d.isMixed, diagnosis.Findings)
	}
}

// findUnrest returns the first reason why the cluster is not at rest, or "".
func (d *deployment) findUnrest(nodes []string) string {
	for _, node := range nodes {
		status := d.Hosts[node].Status()
		if away := d.servicesAway(status); away != "" {
			return node + ": " + away
		}
		if len(status.Alarms) > 0 {
			return fmt.Sprintf("%s has alarms: %+v", node, status.Alarms)
		}
		for i := range status.Services {
			if unready := findUnreadyStandby(&status.Services[i]); unready != "" {
				return node + ": " + unready
			}
		}
	}
	// That no page has come means something only while Prometheus watches.
	const query = `promtool query instant http://localhost:9090 'count(up{job="rhid"} == 1) unless on () count(up == 0)'`
	if scraped := d.Hosts[monitorHost].Ask(query); !strings.Contains(scraped, fmt.Sprintf("=> %d @", len(nodes))) {
		return "Prometheus does not scrape exactly the nodes: " + scraped
	}
	return ""
}

func findUnreadyStandby(s *control.Service) string {
	const fewestNodes = 4
	if !s.Remote && len(s.Holders)+len(s.Readiness) < fewestNodes {
		return fmt.Sprintf("%s has only the standbys %+v", s.Name, s.Readiness)
	}
	for _, standby := range s.Readiness {
		isAloneInSite := standby.Reason == "no-peer" && standby.Node == "lb-sh-1" && s.Roles["lb-sh-2"] == "" // as in the case study
		if standby.State != control.StandbyReady && !isAloneInSite {
			return fmt.Sprintf("%s has the standby %+v", s.Name, standby)
		}
	}
	return ""
}

// servicesAway returns "" if every service is up, and on its main nodes alone.
func (d *deployment) servicesAway(status control.Status) string {
	if len(status.Services) != len(d.services) {
		return fmt.Sprintf("the daemon reports %d services, want %d", len(status.Services), len(d.services))
	}
	for i := range status.Services {
		s := &status.Services[i]
		watched := d.service(s.Name)
		var active []string
		for _, holder := range s.Holders {
			active = append(active, holder.Node)
		}
		slices.Sort(active)
		isHome := watched != nil && slices.Equal(active, watched.homes()) && len(s.Handovers) == 0
		if !isHome || s.State != control.StateUp {
			return fmt.Sprintf("%s is %s (%s), and announced by %+v", s.Name, s.State, s.Summary, s.Holders)
		}
	}
	return ""
}

// awaitPage expects a page in this step, and waits for it.
func (d *deployment) awaitPage(limit time.Duration) {
	d.T.Helper()
	d.expected.needsPerson = true
	took, ok := lab.Poll(limit, func() bool { return len(d.pager.alerts()) > 0 })
	if !ok {
		d.T.Errorf("no page has come within %v", limit)
	}
	d.logf("waited %v for a page", took)
}

var (
	drainCommand = regexp.MustCompile(`^rhid drain (\S+)`)
	rolloutStep  = regexp.MustCompile(`(?m)^\d+\. (\S+): (.*)`)
	rolloutMove  = regexp.MustCompile(`(?m)^(\S+) +(\S+(?:, \S+)*) +(\S+(?:, \S+)*) +moves`)
	startsDaemon = regexp.MustCompile(`^(install and start|drain, restart)`)
)

// foreseeCommand asks rhid what a command will do. The result checks the part of the answer that clients cannot see.
func (d *deployment) foreseeCommand(host, line string) (check func()) {
	if drain := drainCommand.FindStringSubmatch(line); drain != nil {
		d.foreseeFailure(drain[1])
	}
	if strings.HasPrefix(line, "rhid rollout") {
		rollout, _, _ := strings.Cut(line, " && ")
		return d.foreseeRollout(host, rollout)
	}
	return func() {}
}

// foreseeFailure returns the moves that `rhid plan` predicts, and expects them in this step.
func (d *deployment) foreseeFailure(subject string) []services.Effect {
	moves := d.plannedMoves(subject)
	for _, move := range moves {
		d.expectMove(move.Service, move.After)
	}
	return moves
}

func (d *deployment) plannedMoves(subject string) (moves []services.Effect) {
	var outlooks []services.Outlook
	d.decode(operatorHost, "rhid plan -o json --fail "+subject, &outlooks)
	for _, outlook := range outlooks {
		for _, effect := range outlook.Services {
			if effect.Moves {
				moves = append(moves, effect)
			}
		}
	}
	return moves
}

func (d *deployment) foreseeRollout(host, line string) (check func()) {
	dryRun := d.Must(host, line+" --dry-run")
	d.logf("the dry run:\n%s", dryRun)
	for _, move := range rolloutMove.FindAllStringSubmatch(dryRun, -1) {
		if service, now, then := move[1], move[2], move[3]; now == then {
			d.expected.unnamedMoves = append(d.expected.unnamedMoves, service)
		} else {
			d.expectMove(service, strings.Fields(strings.ReplaceAll(then, ",", " ")))
		}
	}
	steps := rolloutStep.FindAllStringSubmatch(dryRun, -1)
	if len(steps) == 0 {
		d.T.Error("the dry run has no steps")
	}
	before := map[string]control.Status{}
	for _, step := range steps {
		before[step[1]] = d.Hosts[step[1]].Status()
	}
	return func() {
		for _, step := range steps {
			node, action := step[1], step[2]
			after := d.Hosts[node].Status()
			hasStopped := after.Started.IsZero()
			hasStarted := !hasStopped && !after.Started.Equal(before[node].Started)
			hasChanged := after.Config.Digest != before[node].Config.Digest
			if hasStopped != (action == "drain and stop") || hasStarted != startsDaemon.MatchString(action) ||
				(hasChanged && action == "nothing to do") {
				d.T.Errorf("%s: the dry run said %q; stopped: %t, started: %t, changed: %t", node, action, hasStopped, hasStarted, hasChanged)
			}
		}
	}
}
