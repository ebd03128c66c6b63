package dns

import (
	"net/netip"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/addressprobe"
)

// probing is a node of twoSites that probes the address of www in site b.
type probing struct {
	*Steering

	health Health
}

const ownPort, peerPort, peerEcho = "192.0.2.1:80", "192.0.2.2:80", "192.0.2.2:0"

func (p *probing) observe(target string, state addressprobe.State, way addressprobe.Way) cluster.AddressState {
	p.ApplyAddressProbes(addressprobe.Results{netip.MustParseAddrPort(target): {State: state, Way: way}})
	return p.after(0)
}

func (p *probing) after(wait time.Duration) cluster.AddressState {
	p.node.Now = p.node.Now.Add(wait)
	report, _ := p.Update(p.health)
	return report.Addresses[netip.MustParseAddrPort(peerPort)]
}

func (p *probing) peerReports(state cluster.AddressState) {
	addresses := map[netip.AddrPort]cluster.AddressState{netip.MustParseAddrPort(ownPort): state}
	p.node.Cluster.Nodes[0].State = &cluster.State{DNS: &cluster.DNSState{Addresses: addresses}}
	p.after(0)
}

func newProbing(t *testing.T) *probing { return &probing{Steering: newSteering(t), health: linkUp()} }

func TestWhenANodeAccusesAnAddress(t *testing.T) {
	nothing := func(*probing) {}
	linkDown := func(p *probing) { p.health.Links["isp-a"] = control.Condition{State: checks.Down} }
	for name, tt := range map[string]struct {
		before func(*probing)
		way    addressprobe.Way
		want   cluster.AddressState
	}{
		"only the port is lost":      {nothing, addressprobe.AddressAnswers, cluster.AddressDown},
		"nothing to compare with":    {nothing, addressprobe.NothingAnswers, cluster.AddressNoWayOut},
		"only pings pass":            {nothing, addressprobe.OnlyEchoAnswers, cluster.AddressNoWayOut},
		"a name server answers":      {nothing, addressprobe.OthersAnswer, cluster.AddressDown},
		"this host has no route":     {nothing, addressprobe.CannotSend, cluster.AddressNoWayOut},
		"an own link is down":        {linkDown, addressprobe.OthersAnswer, cluster.AddressSilent},
		"but the address is reached": {linkDown, addressprobe.AddressAnswers, cluster.AddressDown},
		"a control is lost too": {
			func(p *probing) { p.observe(peerEcho, addressprobe.Answered, 0) }, addressprobe.NothingAnswers, cluster.AddressNoWayOut,
		},
		"only the way in is known to work": {
			func(p *probing) { p.peerReports(cluster.AddressUp) }, addressprobe.NothingAnswers, cluster.AddressNoWayOut,
		},
		"the loss is mutual": {
			func(p *probing) { p.peerReports(cluster.AddressSilent) }, addressprobe.NothingAnswers, cluster.AddressNoWayOut,
		},
		"its service is down": {
			func(p *probing) { p.Summarise(failing(p.Steering, "web-b", "peer")) }, addressprobe.AddressAnswers, cluster.AddressSilent,
		},
		"its site is silent": {
			func(p *probing) { p.node.Cluster.Nodes[0].Liveness = cluster.Dead }, addressprobe.NothingAnswers, cluster.AddressSilent,
		},
		"an operator has accepted a filter": {
			func(p *probing) { p.observe(peerPort, addressprobe.Missing, 0); p.ForgetAddresses() }, addressprobe.AddressAnswers, "",
		},
	} {
		p := newProbing(t)
		p.observe(peerPort, addressprobe.Answered, 0)
		tt.before(p)
		p.after(0)
		if got := p.observe(peerPort, addressprobe.Lost, tt.way); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}

func TestAddressThatNeverAnsweredIsNotAccused(t *testing.T) {
	if got := newProbing(t).observe(peerPort, addressprobe.Lost, addressprobe.AddressAnswers); got != "" {
		t.Errorf("the report is %q", got)
	}
}

func TestAccusationOutlastsRestartAndEndsInHoldDown(t *testing.T) {
	old := newProbing(t)
	old.observe(peerPort, addressprobe.Answered, 0)
	old.observe(peerPort, addressprobe.Lost, addressprobe.AddressAnswers)
	p := newProbing(t)
	p.RestoreAddresses(old.TakeAddressMemory())
	want := func(step string, got, want cluster.AddressState) {
		if got != want {
			t.Errorf("%s: %q, want %q", step, got, want)
		}
	}
	want("the restart", p.after(0), cluster.AddressDown)
	p.Configure()
	want("a reload", p.after(0), cluster.AddressDown)
	want("the repair", p.observe(peerPort, addressprobe.Answered, 0), cluster.AddressHoldDown)
	want("a relapse", p.observe(peerPort, addressprobe.Missing, 0), cluster.AddressHoldDown)
	p.after(time.Second)
	p.observe(peerPort, addressprobe.Answered, 0)
	want("the hold-down", p.after(time.Minute-time.Millisecond), cluster.AddressHoldDown)
	want("its end", p.after(time.Millisecond), cluster.AddressUp)
	want("a gap", p.observe(peerPort, addressprobe.Missing, 0), cluster.AddressSilent)
	want("its end", p.observe(peerPort, addressprobe.Answered, 0), cluster.AddressUp)
}

func TestAbsentPeersAccusationExpires(t *testing.T) {
	p := newProbing(t)
	p.peerReports(cluster.AddressDown)
	p.node.Cluster.Nodes[0].Liveness = cluster.Left
	for _, tt := range []struct {
		wait    time.Duration
		leftOut int
	}{{0, 1}, {timing.Restart - time.Second, 1}, {time.Second, 0}} {
		if p.after(tt.wait); len(p.names["www.example"].Impaired) != tt.leftOut {
			t.Errorf("after %v more: %v", tt.wait, p.names["www.example"].Impaired)
		}
	}
}
