//go:build integration

package workloads

import (
	"cmp"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
	"rhid/services"
)

const faultStart = 5 * sec

// busy is clients that measure for how long a port fails.
func busy(port int) crowd {
	return crowd{every: 100 * ms, port: port, patience: 1500 * ms, expects: someFail}
}

// TestClosedPortsMoveServicesOnce closes the clients' port at all servers of site a. Each service must go straight to
// site b, stay there while rhid restarts in site a, and return by itself after the repair.
func TestClosedPortsMoveServicesOnce(t *testing.T) {
	const (
		moveLimit = 15 * sec
		restart   = 30 * sec
		repair    = 70 * sec
		end       = 95 * sec
	)
	closed := func(port int) func(*service) {
		return func(s *service) { s.at(faultStart); s.serversAt("a", port).refuse(repair - faultStart) }
	}
	rare := crowd{every: 40 * sec, from: faultStart + sec, expects: someFail}
	workloads := []workload{{
		name:   "check-port",
		proxy:  healthPage + twoServers,
		crowds: []crowd{busy(80)},
		events: closed(appPort),
	}, {
		name:   "check-port-rare-client",
		proxy:  healthPage + twoServers,
		crowds: []crowd{rare},
		events: closed(appPort),
	}, {
		name:   "http-check-connect",
		proxy:  "mode http\n option httpchk\n http-check connect port 9001\n http-check send meth GET uri /health\n" + twoServers,
		crowds: []crowd{busy(80)},
		events: closed(appPort),
	}, {
		name:   "rules-of-the-manual",
		proxy:  manualsCheckRules(t) + twoServers,
		crowds: []crowd{busy(80)},
		events: closed(appPort),
	}, {
		name:   "no-check",
		proxy:  "server $S1:9000\n server $S2:9000",
		crowds: []crowd{busy(80)},
		events: closed(appPort),
	}, {
		name:  "second-port-own-backend",
		ports: []int{80, 81},
		proxy: `use_backend $NAME:81 if { dst_port 81 }
			server $S1 check port 80
			backend $NAME:81
			server $S1:81 check`,
		crowds: []crowd{busy(81)},
		events: closed(81),
	}, {
		name:   "second-port-one-backend",
		ports:  []int{80, 81},
		proxy:  "server $S1 check port 80\n server $S2 check port 80",
		crowds: []crowd{busy(81), steady},
		events: closed(81),
	}, {
		name:   "silent-port",
		proxy:  healthPage + twoServers,
		crowds: []crowd{busy(80)},
		events: func(s *service) { s.at(faultStart); s.serversAt("a", appPort).ignore(repair - faultStart) },
	}}
	for i := range workloads {
		workloads[i].keys = "failback: {delay: 5s}"
	}
	l := startLab(t, workloads)
	l.run(end, func() {
		l.at(restart)
		l.restartDaemons(l.Node("a1"), l.Node("a2"))
	})
	l.judge(func(t *testing.T, o outcome) {
		o.wantPage(t)
		if !o.crowds[0].isRare() {
			o.wantTrueReport(t)
		}
		if len(o.moves) != 2 {
			t.Fatalf("the moves were %v, want one to site b and one back", o.moves)
		}
		if away := o.moves[0]; siteOf(away.node) != "b" || away.at > faultStart+moveLimit {
			t.Errorf("the service has moved %v, want site b within %v of the fault at %v", away, moveLimit, faultStart)
		}
		if back := o.moves[1]; back.node != "a1" || back.at < repair {
			t.Errorf("the service has returned %v, want a1 after the repair at %v", back, repair)
		}
	})
}

// manualsCheckRules returns the rules with which the manual checks both a health page and the clients' port.
func manualsCheckRules(t *testing.T) string {
	t.Helper()
	manual := testfile.Read(t, testfile.Root(t), "docs/how-to/load-balancers.md")
	rules := regexp.MustCompile(`  option tcp-check\n(  tcp-check .*\n)+`).FindString(manual)
	if rules == "" {
		t.Fatal("the manual has no tcp-check rules")
	}
	return rules
}

// restartDaemons stops rhid on all these nodes before it starts any, so that none can learn from another what it knew.
func (l *workloadLab) restartDaemons(nodes ...*lab.Node) {
	for _, n := range nodes {
		n.StopRhid(l.daemons[n], patience)
	}
	for _, n := range nodes {
		l.daemons[n] = n.StartRhid(configFile)
	}
}

// TestFaultsOfBothSitesPage has faults that no move can end.
func TestFaultsOfBothSitesPage(t *testing.T) {
	const (
		apologyLimit = 25 * sec
		end          = 80 * sec
	)
	l := startLab(t, []workload{{
		name:   "all-pages-broken",
		proxy:  "mode http\n" + twoServers,
		check:  "max_5xx: 50",
		crowds: []crowd{busy(80)},
		events: func(s *service) {
			s.at(faultStart)
			for _, server := range s.servers {
				server.isBroken.Store(true)
			}
		},
		page: "RhidClientsFailing",
	}, {
		name: "only-an-apology",
		proxy: "mode http\n" + twoServers + `
			server apology 127.0.0.1:8080 check backup
			frontend apology
			mode http
			bind 127.0.0.1:8080
			http-request return status 503 content-type text/plain string "Please come back later."`,
		crowds: []crowd{busy(80)},
		events: func(s *service) {
			s.at(faultStart)
			slices.Concat(s.serversAt("a", appPort), s.serversAt("b", appPort)).stop()
		},
	}})
	l.run(end, func() {})
	l.judge(func(t *testing.T, o outcome) {
		o.wantTrueReport(t)
		o.wantOneAttemptInEachPlace(t)
		first := o.wantLastingPage(t, end)
		if o.page != "" {
			o.wantPage(t)
		} else if first > faultStart+apologyLimit {
			t.Errorf("the first page came at %v, want it within %v of the fault at %v", first, apologyLimit, faultStart)
		}
	})
}

// TestStallsOfEveryProxyPage stalls each node's HAProxy again and again, one shortly after the other.
// A service that keeps its connections gives up a stalled proxy sooner than such a stall ends.
func TestStallsOfEveryProxyPage(t *testing.T) {
	const (
		stall, every, lag = 1500 * ms, 15 * sec, 700 * ms
		end               = 90 * sec
	)
	l := startLab(t, []workload{
		{name: "busy", proxy: twoServers, keys: "keep_connections: true", crowds: []crowd{{every: 100 * ms, patience: sec}}},
		{name: "idle", proxy: twoServers, keys: "keep_connections: true"},
	})
	l.run(end, func() {
		var stalls sync.WaitGroup
		for i, n := range l.Hosts {
			stalls.Go(func() {
				for start := faultStart + time.Duration(i)*lag; start < end; start += every {
					l.at(start)
					n.Freeze("haproxy")
					time.Sleep(stall)
					n.Thaw("haproxy")
				}
			})
		}
		stalls.Wait()
	})
	// Damping lasts for minutes, so a node that was damped during the run still is.
	for _, n := range l.Hosts {
		for _, s := range l.MustStatus(n).Services {
			if s.Reason.Code == services.CodeDamped {
				t.Errorf("%s is damped for %s: %s", n.Name, s.Name, s.Reason.Evidence)
			}
		}
	}
	l.judge(func(t *testing.T, o outcome) {
		o.wantOneAttemptInEachPlace(t)
		if len(o.crowds) > 0 {
			o.wantLastingPage(t, end)
		}
	})
}

// wantOneAttemptInEachPlace allows one move within site a, and then one to site b.
func (o outcome) wantOneAttemptInEachPlace(t *testing.T) {
	t.Helper()
	var sites string
	for _, m := range o.moves {
		sites += siteOf(m.node)
	}
	if !slices.Contains([]string{"", "a", "b", "ab"}, sites) {
		t.Errorf("the moves were %v, want at most one within site a, and then one to site b", o.moves)
	}
}

// wantLastingPage requires a page that still fires at the end of the run. It returns the time of the first page.
func (o outcome) wantLastingPage(t *testing.T, end time.Duration) (first time.Duration) {
	t.Helper()
	const evaluationSlack = 5 * sec
	if !slices.ContainsFunc(o.pages, func(p page) bool { return p.to > end-evaluationSlack }) {
		t.Fatalf("the pages were %v, want one that lasts until %v", o.pages, end)
	}
	return slices.MinFunc(o.pages, func(a, b page) int { return cmp.Compare(a.from, b.from) }).from
}
