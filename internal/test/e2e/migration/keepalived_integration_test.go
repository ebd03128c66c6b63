//go:build integration

package migration

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/daemon/shadow"
	"rhid/internal/test/lab"
)

const vrrpVIP = "10.1.0.100"

func keepalivedFile(priority int) string {
	return fmt.Sprintf(`global_defs {
  script_user root
}
vrrp_script web_ok {
  script "/usr/bin/curl -sf http://127.0.0.1:8080/healthz"
  interval 1
  fall 2
  rise 2
}
vrrp_instance web {
  state BACKUP
  interface eth1
  virtual_router_id 10
  priority %d
  advert_int 1
  nopreempt
  virtual_ipaddress {
    %s
  }
  track_script {
    web_ok
  }
}
`, priority, vrrpVIP)
}

func TestFromKeepalived(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	files := [2]string{keepalivedFile(250), keepalivedFile(100)}
	var keepalived []*lab.Proc
	for i, n := range p.Hosts {
		n.WriteFile("/etc/vrrp.conf", files[i])
		keepalived = append(keepalived, startKeepalived(n))
	}
	p.importFiles("keepalived", files, "--router", "10.1.0.1", "--router-asn", "65000", "--asn", "65010")
	client := p.startClient(vrrpVIP)
	p.waitServed(client, p.lb1)

	before := p.network()
	p.startShadows()
	p.waitAgreement(control.Agrees, "lb1", "lb1")
	p.failOverInShadow(p.lb1, p.lb2)
	p.failOverInShadow(p.lb2, p.lb1)
	for _, n := range p.Hosts {
		if got := p.MustStatus(n).Shadow; got.Services[0].Moves != 2 || len(got.Disagreements) > 0 {
			t.Errorf("%s: want two moves and no disagreement, got %+v", n.Name, got)
		}
	}
	p.wantOutput(p.lb2, "rhid status || true", true, "SHADOW MODE", "web lb1 lb1 agrees", "seen by address")
	p.wantNetwork(before)
	p.forceDisagreement()

	// The cut-over. keepalived has the VIP on lb2, although the takeover order prefers lb1.
	p.waitServed(client, p.lb2)
	client.Reset()
	terminals := p.Node("client").StartTerminals(vrrpVIP+port, lab.TerminalOptions{Held: 4, RequestEvery: 100 * time.Millisecond})
	p.addRhidToRouter()
	for _, n := range p.Hosts {
		p.goLive(n)
	}
	p.Await("a verified service", patience, func(s control.Status) bool { return s.Services[0].State == control.StateUp }, p.lb1)
	if status := p.MustStatus(p.lb1); status.Shadow != nil || len(status.Cluster.Intents) > 0 {
		t.Errorf("the live node has kept something of its shadow: %+v, %+v", status.Shadow, status.Cluster.Intents)
	}
	for _, process := range keepalived {
		p.stop(process)
	}
	p.wantRouteToStay(vrrpVIP+"/32", 5*time.Second)
	p.waitServed(client, p.lb2)
	if result, held := client.Stop(), terminals.Stop(); result.Failed > 0 || result.Who["lb1"] > 0 || held.Losses() > 0 {
		t.Errorf("new connections: %+v; terminals: %v", result, held)
	}
}

func (p *pair) stop(process *lab.Proc) {
	p.t.Helper()
	process.Signal(syscall.SIGTERM)
	if err := process.Wait(patience); err != nil {
		p.t.Error(err)
	}
}

// wantRouteToStay expects the router's route to a VIP to stay as it is for a while, or to stay absent.
func (p *pair) wantRouteToStay(vip string, d time.Duration) {
	p.t.Helper()
	route := func() string { return p.Node("router").Must("ip", "route", "show", vip) }
	before := route()
	if _, changed := lab.Poll(d, func() bool { return route() != before }); changed {
		p.t.Errorf("the route to %s has changed from %q to %q", vip, before, route())
	}
}

// failOverInShadow returns once the failed node is a standby again.
func (p *pair) failOverInShadow(from, to *lab.Node) {
	p.t.Helper()
	p.health[from].SetStatus(http.StatusServiceUnavailable)
	p.waitAgreement(control.Agrees, to.Name, to.Name)
	p.health[from].SetStatus(http.StatusOK)
	p.waitStandby(to)
}

// forceDisagreement drains lb1, of which keepalived knows nothing, and then makes keepalived follow.
func (p *pair) forceDisagreement() {
	p.t.Helper()
	drained := time.Now()
	p.wantOutput(p.lb1, "rhid drain node:lb1 --wait 5s", false, "not safe to stop: in shadow mode")
	p.waitAgreement(control.Disagrees, "lb2", "lb1")
	p.wantOutput(p.lb1, "rhid status || true", true, "web lb2 lb1 disagrees", "now lb2 lb1")
	failed := time.Now()
	p.health[p.lb1].SetStatus(http.StatusServiceUnavailable)
	p.waitAgreement(control.Agrees, "lb2", "lb2")
	p.health[p.lb1].SetStatus(http.StatusOK)
	for _, n := range p.Hosts {
		all := p.MustStatus(n).Shadow.Disagreements
		if len(all) != 1 || all[0].From.Before(drained) || failed.Sub(all[0].From) < shadow.Grace || all[0].To.Before(failed) {
			p.t.Errorf("%s: drained at %s and failed at %s, but got %+v", n.Name, drained, failed, all)
		}
	}
	p.wantOutput(p.lb1, "rhid audit show --dir /var/lib/rhid/shadow/journal", true,
		"would announce", "would withdraw", "disagreement begins", "disagreement ends")
}
