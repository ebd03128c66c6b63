//go:build integration

package deployment

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
	"rhid/services"
)

// faultVariant is one way to run the cluster of ospfTranscript.
type faultVariant struct {
	hostlab.WANSettings

	name   string
	daemon string // on the hosts; empty with BGP
}

// outages are the longest waits of a client after each kind of fault. That of a silent host is the mean of two.
type outages struct{ deadService, silentHost, lostSite time.Duration }

// TestOSPFClusterMeetsFaults runs each routing daemon once. TestOSPFBesideBGP measures the other combinations too.
func TestOSPFClusterMeetsFaults(t *testing.T) {
	t.Parallel()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	for _, variant := range []faultVariant{
		{name: "BIRD", daemon: "bird"},
		{name: "FRR with dead 40", daemon: "frr", SlowTimers: true},
	} {
		t.Run(variant.name, func(t *testing.T) {
			t.Parallel()
			variant.meetFaults(t, deb)
		})
	}
}

// meetFaults builds the cluster of ospfTranscript. Clients at two branches judge a drain and three faults.
func (v faultVariant) meetFaults(t *testing.T, deb string) (took outages) {
	f := &faultLab{Reader: hostlab.StartTwoSites(t, deb, v.WANSettings), faultVariant: v}
	f.Read(f.setupSteps())
	f.awaitMainNodes()
	f.drainLosesNothing()
	took.deadService = f.stopProxy()
	if !f.BGP {
		f.drillMeetsRTO()
	}
	hasPortal := !f.BGP && !f.SlowTimers
	if hasPortal {
		f.wrongKeyIsNamed()
	}
	took.silentHost = f.silenceHosts()
	if hasPortal {
		f.addPortal()
	}
	took.lostSite = f.loseBeijing()
	if hasPortal {
		f.awaitServed("client-bj", portal, "lb-sh-1")
	}
	return took
}

// bankService is a service of the bank. Its VIPs end in ten times its number, and its port is 8000 plus that number.
type bankService struct {
	name   string
	number int
	main   string
}

var (
	atm     = bankService{"atm", 1, "lb-bj-1"}
	pos     = bankService{"pos", 2, "lb-bj-2"}
	counter = bankService{"counter", 3, "lb-sh-1"}
	esign   = bankService{"esign", 4, "lb-sh-2"}
	portal  = bankService{name: "portal", number: 5}
)

type faultLab struct {
	*hostlab.Reader
	faultVariant
}

const bgpSetup = `lb-bj-1# rhid init --asn 65010 --router-asn beijing=65000,shanghai=65100 --router beijing=10.1.0.1,shanghai=10.2.0.1 \
  --node beijing:lb-bj-1=10.1.0.11,lb-bj-2=10.1.0.12 --node shanghai:lb-sh-1=10.2.0.11,lb-sh-2=10.2.0.12 \
  --vip atm=10.255.0.10,pos=10.255.0.20,counter=10.255.0.30,esign=10.255.0.40 \
  --port atm=8001,pos=8002,counter=8003,esign=8004 --haproxy 10.9.1.1:9000 >/dev/null
lb-bj-1# mv router-10.1.0.1.conf router-beijing.conf && mv router-10.2.0.1.conf router-shanghai.conf
`

// slowTimerSteps follow "Timers" in docs/how-to/ospf.md.
const slowTimerSteps = `lb-bj-1# sed -i 's/dead_interval: 4s/dead_interval: 40s/' rhid.yaml
lb-bj-1# for node in lb-bj-1 lb-bj-2 lb-sh-1 lb-sh-2; do PRINT --side host --node $node >host-$node.conf; done
lb-bj-1# PRINT --side router --node lb-bj-1 >router-beijing.conf
lb-bj-1# PRINT --side router --node lb-sh-1 >router-shanghai.conf
`

// setupSteps returns ospfTranscript up to the rollout, with this variant's `rhid init`.
func (f *faultLab) setupSteps() string {
	page, _, found := strings.Cut(testfile.Read(f.T, ".", ospfTranscript), "## Check the routes")
	match := regexp.MustCompile("(?s)(lb-bj-1# rhid init .*?[^\\\\])\n.*?```").FindStringSubmatch(page)
	if !found || match == nil {
		f.T.Fatal("the transcript does not say where its setup ends, or has no rhid init")
	}
	steps := strings.Replace(match[1], "--ospf frr", "--ospf "+f.daemon, 1) + " >/dev/null\n"
	switch {
	case f.BGP:
		steps = bgpSetup
		page = regexp.MustCompile("(?s)## Prepare the hosts.*?## ").ReplaceAllString(page, "## ")
	case f.SlowTimers:
		steps += strings.ReplaceAll(slowTimerSteps, "PRINT", "rhid config router rhid.yaml --secrets")
	}
	return strings.Replace(page, match[0], steps+"```", 1)
}

const (
	faultWait     = 80 * time.Second // longer than the hold-down
	clientPace    = 25 * time.Millisecond
	healthySignal = "4 of 4 nodes are up"
)

// connect starts a client that opens new connections to each VIP of a service.
func (f *faultLab) connect(client string, s bankService) (probers []*lab.Prober) {
	formats := []string{"10.255.0.%d0:800%[1]d", "[fd00:255::%d0]:800%[1]d"}
	if f.BGP {
		formats = formats[:1]
	}
	for _, format := range formats {
		probers = append(probers, f.Lab.Node(client).ProbeHTTP(fmt.Sprintf(format, s.number), clientPace))
	}
	return probers
}

func (f *faultLab) awaitAnswers(probers []*lab.Prober, node string) {
	f.T.Helper()
	for family, p := range probers {
		if _, ok := lab.Poll(faultWait, func() bool { return p.Result().Who[node] > 0 }); !ok {
			f.T.Fatalf("%s does not answer at the service's VIP number %d: %+v", node, family+1, p.Result())
		}
	}
}

func (f *faultLab) awaitServed(client string, s bankService, node string) {
	f.T.Helper()
	probers := f.connect(client, s)
	f.awaitAnswers(probers, node)
	for _, p := range probers {
		p.Stop()
	}
}

// awaitMainNodes waits until both branches reach each service at its main node, and no alarm is left.
func (f *faultLab) awaitMainNodes() {
	f.T.Helper()
	for _, s := range []bankService{atm, pos, counter, esign} {
		f.awaitServed("client-bj", s, s.main)
		f.awaitServed("client-sh", s, s.main)
	}
	f.Enter("lb-bj-1", "rhid status | head -1", "lb-bj-1: 4 of 4 services are up; "+healthySignal)
}

// failBack returns the services to their main nodes without the hold-down, once the nodes can serve again.
func (f *faultLab) failBack() {
	f.T.Helper()
	f.Enter("lb-bj-1", "rhid status | grep -o '"+healthySignal+"'", healthySignal)
	if !f.BGP {
		for _, router := range []string{"tor-bj", "tor-sh"} {
			f.Enter(router, "vtysh -c 'show ip ospf neighbor' -c 'show ipv6 ospf6 neighbor' | grep -c Full/DROther", "4")
		}
	}
	f.Must("lb-bj-1", "rhid failback --wait 1m")
	f.awaitMainNodes()
}

// drainLosesNothing demands that every new connection is accepted. Without keep_connections, a move still resets the one
// that is open at that instant.
func (f *faultLab) drainLosesNothing() {
	f.T.Helper()
	const moves = 2
	probers := slices.Concat(f.connect("client-bj", atm), f.connect("client-sh", atm))
	f.Must("lb-bj-1", "rhid drain node:lb-bj-1 --wait 1m")
	f.awaitAnswers(probers, "lb-bj-2")
	f.Must("lb-bj-1", "rhid undrain node:lb-bj-1 --wait 1m")
	for _, p := range probers {
		result := p.Stop()
		neverConnected := slices.ContainsFunc(p.Attempts(), func(a lab.Attempt) bool { return a.Error != "" && !a.Local.IsValid() })
		f.T.Logf("drain and undrain: %d connections were served; errors: %v", result.OK, result.Errors)
		if neverConnected || result.Failed > moves {
			f.T.Errorf("the drain lost new connections: %+v", result)
		}
	}
}

// plan returns what `rhid plan` predicts for a service.
func (f *faultLab) plan(failure string, s bankService) services.Effect {
	f.T.Helper()
	var outlooks []services.Outlook
	out := f.Must("lb-bj-1", "rhid plan -o json --fail "+failure)
	if err := json.Unmarshal([]byte(out), &outlooks); err != nil || len(outlooks) != 1 {
		f.T.Fatalf("not one plan (%v):\n%s", err, out)
	}
	effects := outlooks[0].Services
	i := slices.IndexFunc(effects, func(e services.Effect) bool { return e.Service == s.name && e.Recovery != nil })
	if i < 0 {
		f.T.Fatalf("the plan does not move %s:\n%s", s.name, out)
	}
	return effects[i]
}

// measure injects a fault, and returns the longest time from the main node's last answer to the successor's first.
func (f *faultLab) measure(s bankService, successor string, inject func()) (longest time.Duration) {
	f.T.Helper()
	probers := slices.Concat(f.connect("client-bj", s), f.connect("client-sh", s))
	f.awaitAnswers(probers, s.main)
	inject()
	f.awaitAnswers(probers, successor)
	for _, p := range probers {
		p.Stop()
		var last, first time.Time
		for _, a := range p.Attempts() {
			switch answered := a.Start.Add(a.Took); {
			case a.Who == s.main && answered.After(last):
				last = answered
			case a.Who == successor && (first.IsZero() || answered.Before(first)):
				first = answered
			}
		}
		f.T.Logf("%s moved to %s after %v: %v", s.name, successor, first.Sub(last).Round(time.Millisecond), p.Result().Who)
		longest = max(longest, first.Sub(last))
	}
	return longest
}

func (f *faultLab) expectWithin(estimate services.Outage, took time.Duration) {
	f.T.Helper()
	if took.Milliseconds() > estimate.TotalMS {
		f.T.Errorf("the outage took %v, but the plan said %+v", took, estimate)
	}
}

func (f *faultLab) stopProxy() time.Duration {
	f.T.Helper()
	plan := f.plan("node:"+counter.main, counter)
	took := f.measure(counter, plan.After[0], func() { f.Must(counter.main, "systemctl stop haproxy") })
	f.expectWithin(plan.Recovery.FailedCheck, took)
	f.Must(counter.main, "systemctl start haproxy")
	f.failBack()
	return took
}

// silenceHosts drops all packets of one host in each site in turn, and returns the mean outage.
func (f *faultLab) silenceHosts() (mean time.Duration) {
	f.T.Helper()
	victims := []bankService{pos, esign}
	for _, s := range victims {
		plan := f.plan("node:"+s.main, s)
		took := f.measure(s, plan.After[0], func() { f.Lab.Blackhole(s.main + ":eth1") })
		f.expectWithin(plan.Recovery.SilentHost, took)
		f.Lab.Unblackhole(s.main + ":eth1")
		if f.daemon != "bird" { // BIRD waits for the hold-down: see "Known faults of FRR and BIRD" in docs/how-to/ospf.md.
			f.failBack()
		}
		mean += took / time.Duration(len(victims))
	}
	f.awaitMainNodes()
	return mean
}

// drillMeetsRTO also checks that the drill adds no longer a wait than the health check needs.
func (f *faultLab) drillMeetsRTO() {
	f.T.Helper()
	plan := f.plan("node:"+atm.main, atm)
	report := f.Must("lb-bj-1", "rhid drill node:"+atm.main+" --for 3s --rto 10s --why test")
	match := regexp.MustCompile(`RTO of 10s met: the slowest recovery took \S+ s, with (\S+) s to notice`).FindStringSubmatch(report)
	if match == nil {
		f.T.Fatalf("the drill did not meet its RTO:\n%s", report)
	}
	f.T.Log(match[0])
	if added, err := time.ParseDuration(match[1] + "s"); err != nil || added.Milliseconds() > plan.Recovery.FailedCheck.DetectionMS {
		f.T.Errorf("the drill adds a wait of %s s:\n%s", match[1], report)
	}
	f.awaitMainNodes()
}

// wrongKeyIsNamed gives a main node the wrong key. It must lose its service, and must not take over its site peer's.
func (f *faultLab) wrongKeyIsNamed() {
	f.T.Helper()
	f.Must("lb-bj-1", `sed "s/$(cat ospf.password)/wrong/" host-lb-sh-1.conf | ssh lb-sh-1 'cat >wrong.conf'`)
	if _, err := f.Run("lb-sh-1", "sh prepare-host.sh wrong.conf"); err == nil || !strings.Contains(err.Error(), "no OSPF adjacency") {
		f.T.Errorf("the script does not name the missing adjacency: %v", err)
	}
	f.Enter("tor-sh", `vtysh -c 'show ip ospf neighbor' | grep -o '10.2.0.1[12] ' | sort -u | tr -d ' '`, "10.2.0.12")
	f.awaitServed("client-sh", counter, "lb-sh-2")
	f.Enter("lb-bj-1", "rhid doctor | grep -o '^PROBLEM [a-z0-9, -]*' | sort -u", "PROBLEM ospf-adjacency on lb-sh-1")
	f.T.Log(f.Hosts["lb-bj-1"].Ask("rhid doctor"))
	if successor := f.plan("node:"+esign.main, esign).After[0]; successor != "lb-bj-2" {
		f.T.Errorf("%s would take over, not the first standby with an adjacency", successor)
	}
	f.Must("lb-sh-1", "sh prepare-host.sh host-lb-sh-1.conf")
	f.failBack()
}

// addPortal adds a service with an active node in each site. It must need no change in OSPF.
func (f *faultLab) addPortal() {
	f.T.Helper()
	const service = `  - {name: portal, vips: [10.255.0.50/32, "fd00:255::50/128"], via: [kernel], ports: [8005], scope: site,
     order: [lb-bj-1, lb-bj-2, lb-sh-1, lb-sh-2], check: {type: tcp, address: "self:8005"}}
`
	for _, h := range f.Hosts {
		h.Network.ServeHTTP(":8005")
	}
	root := f.Hosts["lb-bj-1"].File("/root")
	testfile.Write(f.T, root+"/rhid.yaml", testfile.Read(f.T, root, "rhid.yaml")+service, 0o644)
	if out := f.Must("lb-bj-1", "rhid rollout rhid.yaml"); strings.Contains(out, "rhid config router") {
		f.T.Errorf("a new service needs a change in OSPF:\n%s", out)
	}
	for client, node := range map[string]string{"client-bj": "lb-bj-1", "client-sh": "lb-sh-1"} {
		probers := f.connect(client, portal)
		f.awaitAnswers(probers, node)
		for _, p := range probers {
			f.Lab.WaitFor("more answers", faultWait, func() bool { return p.Result().OK >= 20 })
			if result := p.Stop(); len(result.Who) != 1 {
				f.T.Errorf("%s reaches not only the nearest node: %+v", client, result)
			}
		}
	}
}

// loseBeijing silences all lines of Beijing's router.
func (f *faultLab) loseBeijing() time.Duration {
	f.T.Helper()
	took := f.measure(atm, f.plan("site:beijing", atm).After[0], func() {
		f.Lab.Node("tor-bj").Must("nft", `add table inet lost
			add chain inet lost in { type filter hook prerouting priority 0; policy drop; }
			add chain inet lost out { type filter hook postrouting priority 0; policy drop; }`)
	})
	f.awaitServed("client-bj", pos, "lb-sh-2")
	return took
}
