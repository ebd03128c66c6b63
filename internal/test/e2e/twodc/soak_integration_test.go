//go:build soak

package twodc

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/services"
)

const (
	currentBinary = "/usr/bin/rhid"
	settleTimeout = 90 * time.Second // two handovers without proof

	// soakKeys are added by a reload, together with keep_connections. Nothing connects to the DNS answers.
	soakKeys = `groups: [{name: payments, services: [atm, pos]}]
dns:
  listen: ["0.0.0.0:53"]
  zones:
    - zone: gslb.bank.example
      nameservers: {ns1: [10.1.1.1], ns2: [10.2.1.1]}
      names:
        - name: atm
          services: [atm]
          answers: [{address: ` + answerSiteA + `, site: a}, {address: ` + answerSiteB + `, site: b, weight: 0}]
`
	answerSiteA = "192.0.2.1"
	answerSiteB = "192.0.2.2"
)

// soak is one run of `make soak`; maintainers/soak.md describes it.
type soak struct {
	*dc
	seed       uint64
	random     *rand.Rand // only the schedule draws from it, so timing cannot change the sequence
	longLived  host       // never restarted after the upgrade
	hasAllKeys bool       // keep_connections, groups and DNS are on
	dnsServers map[string]*lab.Proc

	began   time.Time
	steps   []*soakStep
	samples []resourceSample
}

// soakStep is one fault, its repair, and what the clients saw.
type soakStep struct {
	fault
	target      host
	outage      time.Duration
	reportError time.Duration // of the availability report, in one outage
	attempts    int
	held, lost  int
	violations  []string
}

func TestSoak(t *testing.T) {
	length, err := time.ParseDuration(cmp.Or(os.Getenv("SOAK_TIME"), "1h"))
	if err != nil || length <= 0 {
		t.Fatalf("SOAK_TIME=%s: want a positive duration, such as 30m", os.Getenv("SOAK_TIME"))
	}
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("SOAK_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("SOAK_SEED=%s: want a whole number, 0 or more", os.Getenv("SOAK_SEED"))
	}
	filter, err := regexp.Compile(os.Getenv("SOAK_FAULTS"))
	if err != nil {
		t.Fatalf("SOAK_FAULTS: %v", err)
	}
	faults := slices.DeleteFunc(soakFaults(), func(f fault) bool { return !filter.MatchString(f.name) })
	if len(faults) == 0 {
		t.Fatalf("SOAK_FAULTS=%s matches no fault: see maintainers/soak.md", filter)
	}
	s := &soak{seed: seed, random: rand.New(rand.NewPCG(seed, 0)), dnsServers: map[string]*lab.Proc{}}
	s.longLived = dcHosts()[s.random.IntN(len(dcHosts()))]
	t.Logf("SOAK_SEED=%d SOAK_TIME=%v; %s is never restarted", seed, length, s.longLived.name)
	t.Cleanup(func() { t.Log(s.report()) }) // registered first, so it follows the lab's dump
	play(t, scenario{"Faults", func(d *dc) {
		s.dc = d
		s.began = time.Now()
		s.startAndUpgrade(filter.MatchString(releaseUpgrade.name))
		s.fillHistory()
		s.runFaults(faults, length)
		for _, growth := range resourceGrowth(s.samples) {
			s.violate("%s: %s", s.longLived.name, growth)
		}
	}})
}

// runFaults runs shuffled rounds, so that every fault occurs before any repeats.
func (s *soak) runFaults(faults []fault, length time.Duration) {
	for {
		for _, i := range s.random.Perm(len(faults)) {
			targets := slices.DeleteFunc(dcHosts(), func(h host) bool { return faults[i].restarts && h == s.longLived })
			s.runStep(faults[i], targets[s.random.IntN(len(targets))])
			s.sampleResources()
			if time.Since(s.began) >= length {
				return
			}
		}
	}
}

func (s *soak) currentConfig() string {
	set := keepSettings(true)
	set.drain = ""
	if !s.hasAllKeys {
		return strings.ReplaceAll(s.config(set), "    keep_connections: true\n", "")
	}
	return s.config(set) + soakKeys
}

// startCluster starts the nodes without the keys that enableNewKeys adds.
func (s *soak) startCluster(fromRelease bool) {
	for _, server := range []string{"srv-a", "srv-b"} {
		s.Node(server).ServeBackend(9101, 9102, 9103, 9104)
	}
	binary := currentBinary
	for _, h := range dcHosts() {
		n := s.Node(h.name)
		n.Must("sh", "-c", "mkdir -p /var/lib/rhid && mount -t tmpfs -o size=64m,mode=700 tmpfs /var/lib/rhid")
		n.WriteFile(dcConfig, s.currentConfig())
		if fromRelease {
			binary = n.InstallRelease(lab.LatestRelease)
		}
	}
	for _, h := range dcHosts() {
		s.startBinary(h.name, binary)
	}
	s.settle()
	time.Sleep(routingDelay) // the start's last LSAs
}

// startAndUpgrade follows docs/how-to/upgrading.md: first every binary, then the new keys.
func (s *soak) startAndUpgrade(fromRelease bool) {
	s.startCluster(fromRelease)
	if fromRelease {
		for _, i := range s.random.Perm(len(dcHosts())) {
			s.runStep(releaseUpgrade, dcHosts()[i])
		}
	}
	s.runStep(fault{name: "upgrade/new-keys", inject: (*soak).enableNewKeys}, s.longLived)
}

// runStep has separate clients for the repair, because a fail-back is a planned move.
func (s *soak) runStep(f fault, target host) {
	step := &soakStep{fault: f, target: target}
	began := time.Now()
	s.steps = append(s.steps, step)
	length := f.allowance/2 + time.Duration(1000+s.random.IntN(5000))*time.Millisecond
	s.forget()

	during := s.startClients()
	inSites := s.startSiteClients(f)
	repair := f.inject(s, target)
	time.Sleep(length)
	s.await("the branches are served", during.unserved)
	after := s.startClients()
	s.judgeNewConnections("fault", during, f.allowance)

	repaired := time.Since(began)
	repair()
	s.settle()
	s.await("the branches are served", after.unserved)
	s.judgeNewConnections("repair", after, f.repairAllowance)
	s.judgeTerminals("fault", during, f.allowance, f.loses)
	s.judgeTerminals("repair", after, f.repairAllowance, noLoss)
	s.judgeAvailability(began, inSites)

	s.t.Logf("step %d at %s: %s on %s, repaired after %.1f s: outage %v, %d of %d held connections lost; machine paused %s",
		len(s.steps), began.Format("15:04:05.000"), f.name, target.name, repaired.Seconds(), step.outage, step.lost, step.held,
		ms(s.pauses.Within(began, time.Now())))
	if len(step.violations) > 0 {
		s.logEvidence(began)
	}
}

// logEvidence prints the step's routes and daemon logs, which a later restart would discard.
func (s *soak) logEvidence(since time.Time) {
	for _, svc := range dcServices() {
		s.t.Logf("%s: announced by %s; routed to %s", svc.name, s.wire[svc.name], s.fib[svc.name])
	}
	for _, h := range dcHosts() {
		var recent strings.Builder
		for line := range strings.Lines(s.proc[h.name].Output()) {
			stamp, _, _ := strings.Cut(strings.TrimPrefix(line, "time="), " ")
			if at, err := time.Parse(time.RFC3339, stamp); err != nil || at.After(since) {
				recent.WriteString(h.name + " " + line)
			}
		}
		s.t.Log("\n" + recent.String())
	}
}

func (s *soak) currentStep() *soakStep { return s.steps[len(s.steps)-1] }

func (s *soak) violate(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if len(s.steps) > 0 {
		step := s.currentStep()
		text = fmt.Sprintf("seed %d, step %d (%s on %s): %s", s.seed, len(s.steps), step.name, step.target.name, text)
		step.violations = append(step.violations, text)
	}
	s.t.Error("VIOLATION " + text)
}

// await ends the run if a problem persists, because later steps could not be judged.
func (s *soak) await(goal string, problem func() string) {
	deadline := time.Now().Add(settleTimeout)
	for text := problem(); text != ""; text = problem() {
		if time.Now().After(deadline) {
			s.violate("waited %v until %s: %s", settleTimeout, goal, text)
			s.t.FailNow()
		}
		time.Sleep(250 * time.Millisecond)
	}
}

// settle waits until the cluster is back in its initial state.
func (s *soak) settle() {
	s.await("the cluster has recovered", func() string {
		for _, svc := range dcServices() {
			// The wire journal would be misled by retransmissions on a session that the router has closed.
			if s.fib[svc.name].now() != svc.order[0] {
				return fmt.Sprintf("%s is announced by %s, routed to %s", svc.name, s.wire[svc.name], s.fib[svc.name])
			}
		}
		for _, h := range dcHosts() {
			if problem := s.nodeProblem(h.name); problem != "" {
				return h.name + ": " + problem
			}
		}
		return ""
	})
	if s.hasAllKeys {
		s.awaitAnswer(answerSiteA)
	}
}

func (s *soak) nodeProblem(node string) string {
	status := s.status(node)
	if status.Cluster == nil || status.Cluster.Certainty != "settled" {
		return "not settled"
	}
	for _, svc := range status.Services {
		if svc.Fitness < services.Ready {
			return svc.Name + " is " + svc.Fitness.String()
		}
		if len(svc.Holders) != 1 {
			return fmt.Sprintf("%s is announced by %+v", svc.Name, svc.Holders)
		}
	}
	for _, alarm := range status.Alarms {
		if alarm.Code != "said-dead" && alarm.Cause != "stalled" { // these report past events
			return fmt.Sprintf("alarm %+v", alarm)
		}
	}
	return ""
}
