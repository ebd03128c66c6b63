//go:build integration

package clients

import (
	"strings"
	"testing"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
)

// Each kill hits the active node. The waits differ, so that the kills fall into every phase of the checks and the batches.
func TestKilledHAProxyPagesNobody(t *testing.T) {
	t.Parallel()
	const (
		kills       = 10
		killsInARow = 5 // A few more would add up to a service that keeps failing, which is paged.
	)
	p := startPair(t, design{notified: true, serviceKeys: []string{neverFailBack().serviceKeys[0], "damping: {penalty: 0}"}})
	p.newConnections(firstPort, 10)
	hosts := p.hosts()
	var killedAt time.Time
	for kill := range kills {
		if kill > 0 && kill%killsInARow == 0 {
			time.Sleep(timing.DowntimeWindow)
		}
		active, standby := hosts[kill%2], hosts[(kill+1)%2]
		killedAt = time.Now()
		active.KillAll("haproxy")
		p.WaitFor("the route to "+standby.Name, patience, func() bool { return nextHops(p.router.Kernel(vip+"/32")) == standby.Name })
		time.Sleep(4*time.Second + time.Duration(kill)*130*time.Millisecond) // The alarm cannot-serve is raised meanwhile.
		p.startHAProxy(active, "::")
		p.awaitStandbyWithoutAlarm(standby)
	}
	p.wantNoPage(killedAt)
	warnings := p.warnings()
	if len(warnings) != kills {
		t.Fatalf("want one warning for each of %d kills, got %d", kills, len(warnings))
	}
	for kill, w := range warnings {
		move := "from " + hosts[kill%2].Name + " to " + hosts[(kill+1)%2].Name + ": "
		if w.Name != control.EventFailover || !strings.HasPrefix(w.Detail, move) {
			t.Errorf("kill %d: want a failover %s, got %s", kill, move, w)
		}
	}
	t.Logf("%d kills, %d pages, %d warnings, such as %s", kills, len(p.pages()), len(warnings), warnings[0])
}

func TestLeftFirewallIsOneWarning(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{notified: true})
	p.newConnections(firstPort, 10)
	began := time.Now()
	hostDropsPorts(p)
	p.awaitRoute(p.lb2)
	p.wantNoPage(began)
	warnings := p.warnings()
	if len(warnings) != 1 || warnings[0].Cause != alarm.CauseHostFirewall || !strings.Contains(warnings[0].Detail, "to lb-2") {
		t.Errorf("want one warning about the host's firewall and the move to lb-2, got:%s", listNotifications(warnings))
	}
	t.Log(listNotifications(warnings))
}

func TestRuleSetOnEveryHostIsOnePage(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{notified: true})
	p.busyTerminals(firstPort)
	p.newConnections(firstPort, 10)
	began := time.Now()
	filter("input", toVIP+" tcp flags syn drop", p.lb2, p.lb1)
	page := p.wantPage(began)
	p.observe(pageLimit)
	if len(p.pages()) != 1 || page.Cause != alarm.CauseEveryFirewall || !strings.Contains(page.Advice, "nft list ruleset") {
		t.Errorf("want one page about the hosts' firewall, got:%s", listNotifications(p.pages()))
	}
}

func TestStoppedHAProxyIsNotCalledFull(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{notified: true})
	p.hold(firstPort, terminalCount, "")
	p.observe(2 * time.Second)
	began := time.Now()
	p.lb1.Freeze("haproxy")
	p.hold(firstPort, 1, "")
	page := p.wantPage(began)
	if page.Name != control.AlarmProxyFull || page.Cause != "" || !strings.Contains(page.Detail, "is full or hangs") {
		t.Errorf("want a page that names both faults, got %s", page)
	}
}
