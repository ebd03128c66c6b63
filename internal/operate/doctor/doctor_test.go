package doctor

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

const pair = `cluster: {insecure: true}
bgp: {asn: 65010}
nodes:
  - {name: a, address: 192.0.2.1, routers: [{name: r, address: 192.0.2.9, asn: 65000}]}
  - {name: b, address: 192.0.2.2, routers: [{name: r, address: 192.0.2.9, asn: 65000}]}
services:
  - {name: atm, vips: [10.255.0.10/32], keep_connections: true, check: {type: interface, device: lo}}
  - {name: pos, vips: [10.255.0.20/32], order: [a], check: {type: interface, device: lo}}
`

func pairModel(t *testing.T) *model.Model {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(pair), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "a", model.Extra{Lacking: true})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func summary(findings []control.Finding) (lines []string) {
	for _, f := range findings {
		lines = append(lines, string(f.Severity)+" "+f.Code+" "+f.Node)
	}
	return lines
}

func TestKernelVersionsForForwarding(t *testing.T) {
	const saved = "table inet filter {\n}\ntable ip rhid-forward {\n}\n"
	for name, c := range map[string]struct {
		version  []int
		firewall string
		want     []string
	}{
		"current":          {[]int{6, 12}, "flush ruleset\n", nil},
		"old":              {[]int{4, 19}, "", []string{"warning kernel a"}},
		"flush before 6.9": {[]int{6, 1}, "#!/usr/sbin/nft -f\nflush ruleset\n", []string{"warning firewall-reload a"}},
		"saved before 6.9": {[]int{6, 1}, saved, nil},
		"saved since 6.9":  {[]int{6, 12}, saved, []string{"warning firewall-reload a"}},
	} {
		r := report{node: "a"}
		judgeForwardingKernel(&r, true, "release", c.version, c.firewall)
		if diff := cmp.Diff(c.want, summary(r.public())); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}

func TestClusterFindings(t *testing.T) {
	cfg := pairModel(t).Config
	status := &control.Status{
		Node: "a", Version: "1.1",
		Alarms: []control.Alarm{
			{Code: control.AlarmNeighbourDown, Node: "b", What: "r"},
			{Code: control.AlarmForwarding, What: "a" + control.ForwardingNotice, Cause: alarm.CauseNotice},
			{Code: control.AlarmNeighbourDown, What: "r", Drill: true},
		},
		Cluster: &control.Cluster{Nodes: []control.Node{
			{Name: "a", Liveness: "alive", Version: "1.1"}, {Name: "b", Liveness: "alive", Version: "1.0", ConfigDiffers: "bgp.hold differs"},
			{Name: "c", Liveness: "left"}, {Name: "d", Liveness: "alive", Version: "1.1"},
		}},
	}
	d := control.Diagnosis{Findings: Cluster(status, cfg, nil)}
	Conclude(&d)
	want := []string{
		"problem neighbour-down b", "problem " + control.AlarmDigestDiffers + " b", "problem node-absent c",
		"warning forwarding a", "warning version-differs b",
	}
	if diff := cmp.Diff(want, summary(d.Findings)); diff != "" || d.OK {
		t.Errorf("OK is %v\n%s", d.OK, diff)
	}
}

func TestConfigurationFindings(t *testing.T) {
	cfg := pairModel(t).Config
	cfg.Written.Warnings = nil
	d := control.Diagnosis{Findings: Configuration(cfg, "a", "rhid.yaml")}
	Conclude(&d)
	want := []string{"warning no-failover a", "info recovery-time a", "info recovery-time a"}
	if diff := cmp.Diff(want, summary(d.Findings)); diff != "" || !d.OK {
		t.Errorf("OK is %v\n%s%+v", d.OK, diff, d.Findings)
	}
}

func TestEstimateNeedsWorkingProbes(t *testing.T) {
	cfg := pairModel(t).Config
	const promise = "after a host becomes unreachable, clients of atm wait up to 2.5s, detected by probes, after cluster.loss_time"
	for state, want := range map[control.PathState]string{
		"":                  promise + ", if the routers forward them; only a running daemon can tell",
		control.PathReached: promise,
		control.PathUnverified: "without working path probes, after a host becomes unreachable, " +
			"clients of atm wait up to 9.5s, detected by the BGP hold time",
	} {
		d := control.Diagnosis{Running: state != "", Findings: Configuration(cfg, "a", "rhid.yaml")}
		if d.Running {
			atm := control.Service{Name: "atm", Holders: []control.Holder{{Node: "a"}}, Paths: control.Paths{{State: state}}}
			status := &control.Status{Node: "a", Cluster: &control.Cluster{}, Services: []control.Service{atm}}
			d.Findings = append(d.Findings, Cluster(status, cfg, nil)...)
		}
		Conclude(&d)
		var got []string
		for _, f := range d.Findings {
			if f.Code == "recovery-time" && strings.Contains(f.Evidence, "host becomes unreachable") {
				got = append(got, f.Evidence)
			}
		}
		if diff := cmp.Diff([]string{want}, got); diff != "" {
			t.Errorf("paths %q:\n%s", state, diff)
		}
	}
}

func TestSYNProxyFinding(t *testing.T) {
	h := Host{Model: pairModel(t)}
	h.Model.Services[0].Conf.Ports = []int{443}
	source := &expr.Payload{Base: expr.PayloadBaseNetworkHeader, Offset: 12, Len: 4}
	found := []string{"warning synproxy a"}
	for name, c := range map[string]struct {
		rules [][]expr.Any
		want  []string
	}{
		"none":                    {[][]expr.Any{{&expr.Notrack{}}}, nil},
		"nftables":                {[][]expr.Any{{source}, {&expr.Notrack{}}, {&expr.SynProxy{}}}, found},
		"a named object":          {[][]expr.Any{{&expr.Objref{Type: int(nftables.ObjTypeSynProxy)}}}, found},
		"iptables":                {[][]expr.Any{{&expr.Target{Name: "SYNPROXY"}}}, found},
		"some sources are exempt": {[][]expr.Any{{source, &expr.Notrack{}}, {&expr.SynProxy{}}}, nil},
	} {
		var f firewall
		for _, rule := range c.rules {
			f.note(&nftables.Table{Name: "filter"}, &nftables.Rule{Exprs: rule})
		}
		r := report{node: "a"}
		h.checkSYNProxy(&r, f)
		if diff := cmp.Diff(c.want, summary(r.public())); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}

func TestQuotedTextIsOneWordForTheShell(t *testing.T) {
	for _, word := range []string{"", "plain", "two words", "it's", "a;b", "a$HOME-b", "a`id`b", "a\nb", "*", "~"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '[%s]' "+Quote(word)).Output()
		if string(out) != "["+word+"]" {
			t.Errorf("%q became %q: %v", word, out, err)
		}
	}
}

func TestFaultComesBeforeAnOrderlyStop(t *testing.T) {
	d := control.Diagnosis{Findings: []control.Finding{
		{Severity: control.SeverityProblem, Code: control.FindingNodeAbsent, Node: "a", ID: "stop"},
		{Severity: control.SeverityWarning, Code: control.AlarmFewHolders, Node: "a", Alarm: "few", Follows: "stop"},
		{Severity: control.SeverityProblem, Code: control.AlarmSteppedDown, Node: "b", Alarm: "fault"},
	}}
	Conclude(&d)
	if first := d.Findings[0]; first.Code != control.AlarmSteppedDown {
		t.Errorf("doctor begins with %+v", first)
	}
}
