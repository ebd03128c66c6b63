//go:build integration

package deployment

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"rhid/internal/test/lab"
)

const (
	connectionPace = 100 * time.Millisecond
	// outageGap is the longest time between two failures that count as one outage.
	outageGap = 5 * time.Second
)

// watchedService is a service with its clients at the branches.
type watchedService struct {
	bankService

	probers   map[string]*lab.Prober // by branch; they open new connections all the time
	terminals []*terminalGroup       // those of the current step
}

// terminalGroup is the connections that one branch has opened at one time.
type terminalGroup struct {
	*lab.Terminals

	branch  string
	mayLose bool // Their proxy has stopped, or is out of reach.
}

func (s bankService) address() string { return fmt.Sprintf("10.255.0.%d0:800%[1]d", s.number) }

// homes returns the nodes that are active for a service at rest, sorted. esign has one in each site.
func (s bankService) homes() []string {
	if s == esign {
		return []string{"lb-bj-2", s.main}
	}
	return []string{s.main}
}

// seenFrom returns the service with the main node that a branch reaches at rest.
func (s bankService) seenFrom(branch string) bankService {
	s.main = nearestTo(branch, s.homes())
	return s
}

// nearestTo returns the one of a service's active nodes that a branch reaches.
func nearestTo(branch string, active []string) string {
	for _, node := range active {
		if isSameSite(node, branch) {
			return node
		}
	}
	return active[0]
}

// startClients begins to judge these services, and the predictions for the commands that move them.
func (d *deployment) startClients(all ...bankService) {
	for _, s := range all {
		watched := &watchedService{bankService: s, probers: map[string]*lab.Prober{}}
		for _, branch := range d.branches {
			watched.probers[branch] = d.Lab.Node(branch).Probe(s.address(), connectionPace)
		}
		d.services = append(d.services, watched)
	}
	if d.Foresee == nil {
		d.Foresee = d.foreseeCommand
		d.judgedUntil = time.Now()
	}
}

// startFirstClients begins to judge the production page's services, once they are on their main nodes. The setup starts rhid seconds after
// the hosts' OSPF, so the proxies may find their servers one by one, and the first that does serves until the fail-back.
func (d *deployment) startFirstClients() {
	d.startClients(atm, pos, counter, esign)
	d.awaitServicesAtHome()
	d.judgedUntil = time.Now()
}

func (d *deployment) stopClients(name string) {
	s := d.service(name)
	if s == nil {
		d.T.Fatalf("no earlier step has added %s", name)
	}
	for _, p := range s.probers {
		p.Stop()
	}
	for _, group := range s.terminals {
		group.Stop()
	}
	d.services = slices.DeleteFunc(d.services, func(other *watchedService) bool { return other == s })
}

// service returns nil for a service without clients.
func (d *deployment) service(name string) *watchedService {
	if i := slices.IndexFunc(d.services, func(s *watchedService) bool { return s.name == name }); i >= 0 {
		return d.services[i]
	}
	return nil
}

// connectTerminals opens connections from each branch to each service, which last until the step ends. Some stay idle.
func (d *deployment) connectTerminals() {
	options := lab.TerminalOptions{Held: 4, Idle: 2, RequestEvery: 500 * time.Millisecond, Timeout: 10 * time.Second}
	for _, s := range d.services {
		for _, branch := range d.branches {
			s.terminals = append(s.terminals, &terminalGroup{Terminals: d.Lab.Node(branch).StartTerminals(s.address(), options), branch: branch})
		}
	}
}

// allowLossesAt excuses the terminals that are connected to these nodes now.
func (d *deployment) allowLossesAt(nodes ...string) {
	for _, s := range d.services {
		for _, group := range s.terminals {
			held := group.Result().Held
			if slices.ContainsFunc(nodes, func(node string) bool { return held[node] > 0 }) {
				group.mayLose = true
			}
		}
	}
}

// awaitAnswersFrom waits until the latest new connection of each branch was answered by the nearest of these nodes.
func (d *deployment) awaitAnswersFrom(s *watchedService, active ...string) {
	d.T.Helper()
	for branch, p := range s.probers {
		node := nearestTo(branch, active)
		if _, ok := lab.Poll(faultWait, func() bool {
			attempts := p.Attempts()
			return len(attempts) > 0 && attempts[len(attempts)-1].Who == node
		}); !ok {
			d.T.Fatalf("%s does not reach %s at %s: %+v", branch, s.name, node, p.Result())
		}
	}
}

// lastAnswers returns when each node has last answered a branch.
func (s *watchedService) lastAnswers(branch string) map[string]string {
	times := map[string]string{}
	for _, a := range s.probers[branch].Attempts() {
		if a.Error == "" {
			times[a.Who] = a.Start.Format("15:04:05.00")
		}
	}
	return times
}

type period struct{ from, to time.Time }

func (p period) length() time.Duration { return p.to.Sub(p.from) }

func (p period) contains(t time.Time) bool { return !t.Before(p.from) && !t.After(p.to) }

func (p period) includes(other period) bool { return p.contains(other.from) && p.contains(other.to) }

func (p period) widened(by time.Duration) period { return period{p.from.Add(-by), p.to.Add(by)} }

func (p period) String() string {
	return fmt.Sprintf("%v from %s", p.length().Round(10*time.Millisecond), p.from.Format("15:04:05.00"))
}

// experience is what the new connections to one service have met, at all branches.
type experience struct {
	served   int
	failures []lab.Attempt
	nodes    map[string][]string // by branch, those that have answered, sorted
	slowest  time.Duration       // of the connections that were served
	waits    map[string][]period // by branch
	outages  []period            // the waits of all branches, joined as the availability report does it
}

// isFelt reports that a wait has cost a connection, or noticeable time. A segment that is repeated at once delays nobody.
func (e experience) isFelt(wait period) bool {
	hasFailed := slices.ContainsFunc(e.failures, func(a lab.Attempt) bool { return wait.contains(a.Start) })
	return hasFailed || wait.length() > gapTolerance
}

// waitedWithin returns for how much of an outage some client waited, outside a period that is left out.
// A segment that is repeated at once does not count, because it gives the nodes nothing to report.
func (e experience) waitedWithin(outage, leftOut period) (sum time.Duration) {
	waits := slices.DeleteFunc(slices.Concat(slices.Collect(maps.Values(e.waits))...), func(wait period) bool {
		return !outage.includes(wait) || !e.isFelt(wait) || leftOut.includes(wait)
	})
	for _, wait := range joinPeriods(waits, 0) {
		sum += wait.length()
	}
	return sum
}

func (s *watchedService) experienceIn(window period) experience {
	e := experience{nodes: map[string][]string{}, waits: map[string][]period{}}
	for branch, p := range s.probers {
		nodes := map[string]bool{}
		e.waits[branch] = joinPeriods(waitsOf(p, window), 0)
		e.outages = append(e.outages, e.waits[branch]...)
		for _, a := range p.Attempts() {
			if !window.contains(a.Start) {
				continue
			}
			if a.Error != "" {
				e.failures = append(e.failures, a)
			} else {
				e.served++
				e.slowest = max(e.slowest, a.Took)
				nodes[a.Who] = true
			}
		}
		e.nodes[branch] = slices.Sorted(maps.Keys(nodes))
	}
	e.outages = joinPeriods(e.outages, outageGap)
	return e
}

// waitsOf returns a period for each connection that failed or had to be repeated, until one that began no earlier was answered.
func waitsOf(p *lab.Prober, window period) (waits []period) {
	nextAnswer := time.Now()
	for _, a := range slices.Backward(p.Attempts()) {
		if answered := a.Start.Add(a.Took); a.Error == "" && answered.Before(nextAnswer) {
			nextAnswer = answered
		}
		if window.contains(a.Start) && (a.Error != "" || a.Resent > 0) {
			waits = append(waits, period{a.Start, nextAnswer})
		}
	}
	return waits
}

// joinPeriods merges the periods that are at most gap apart.
func joinPeriods(all []period, gap time.Duration) (joined []period) {
	slices.SortFunc(all, func(a, b period) int { return a.from.Compare(b.from) })
	for _, p := range all {
		last := len(joined) - 1
		switch {
		case last < 0 || p.from.Sub(joined[last].to) > gap:
			joined = append(joined, p)
		case p.to.After(joined[last].to):
			joined[last].to = p.to
		}
	}
	return joined
}

func longestOf(all []period) period {
	if len(all) == 0 {
		return period{}
	}
	return slices.MaxFunc(all, func(a, b period) int { return cmp.Compare(a.length(), b.length()) })
}
