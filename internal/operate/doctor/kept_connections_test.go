package doctor

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/sys/vrf"
)

// modelOnLAN returns a node of the pair. The replacements edit the pair's file.
func modelOnLAN(t *testing.T, node string, replacements ...string) *model.Model {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(strings.NewReplacer(replacements...).Replace(pair)), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, node, model.Extra{Lacking: true, LAN: netip.MustParsePrefix("192.0.2.0/24")})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

const asks = "keep_connections: true, "

func TestOneObstacleIsOneWarningForTheCluster(t *testing.T) {
	a := modelOnLAN(t, "a", asks, "")
	b := modelOnLAN(t, "b", asks, "")
	seen := func(m *model.Model, cause alarm.Cause, node string) []control.Finding {
		return Obstacles(m, []control.Alarm{{Code: control.AlarmForwarding, Cause: cause, AffectedNode: node, Detail: "why"}})
	}
	inRules := func(cause string) []control.Finding {
		r := report{node: "a"}
		r.obstacle(false, control.SeverityProblem, cause, "cure of the rules", "a rule")
		return r.public()
	}
	for name, tt := range map[string]struct {
		found       []control.Finding
		nodes, cure string
	}{
		"closed port":  {slices.Concat(seen(a, alarm.CauseTunnelSilent, "b"), seen(b, alarm.CauseTunnelSilent, "a")), "a b", "dport 4151 accept"},
		"older peer":   {seen(a, alarm.CausePeerWithoutTunnel, "b"), "b", "upgrade"},
		"kernel":       {slices.Concat(seen(a, alarm.CauseNoTunnel, "a"), seen(b, alarm.CauseNoTunnel, "b")), "a b", "Linux 5.10"},
		"output chain": {seen(b, alarm.CauseOutputChain, "b"), "b", `"rhid-forward"`},
		"reverse path": {slices.Concat(inRules("reverse-path"), seen(a, alarm.CauseReversePath, "a")), "a", "IPv6_rpfilter=no"},
		"DNAT":         {slices.Concat(seen(a, "", "a"), inRules(causeTranslatedVIP)), "a", "cure of the rules"},
	} {
		d := control.Diagnosis{Findings: Cluster(&control.Status{Node: "a"}, a.Config, tt.found)}
		Conclude(&d)
		if !d.OK || len(d.Findings) != 1 {
			t.Errorf("%s: want one finding that is no problem: %+v", name, d)
			continue
		}
		f := d.Findings[0]
		if f.Code != codeNotKept || strings.Join(f.AllNodes(), " ") != tt.nodes || !strings.Contains(f.Correction, tt.cure) {
			t.Errorf("%s: want the nodes %s and the cure %q: %+v", name, tt.nodes, tt.cure, f)
		}
	}
}

func TestHostChecksAreProblemsOnlyIfTheFileAsks(t *testing.T) {
	const refuses = "keep_connections: false, "
	for key, want := range map[string][]string{
		asks:    {"problem reverse-path a", "warning output-chain a", "warning no-keepalives a"},
		"":      {"warning connections-not-kept a", "warning connections-not-kept a", "info no-keepalives a"},
		refuses: nil,
	} {
		h := Host{Model: modelOnLAN(t, "a", asks, key, "10.255.0.10/32", `"fd00:255::10/128"`, "asn: 65000", `asn: 65000, next_hop6: "fd00::1"`)}
		r := report{node: "a"}
		h.checkFirewall(&r, firewall{strictIPv6: "firewalld", closedOutput: "filter"})
		h.reportMissingKeepalives(&r, map[netip.Addr]bool{netip.MustParseAddr("192.0.2.1"): true})
		h.reportMissingKeepalives(&r, map[netip.Addr]bool{netip.MustParseAddr("fd00:255::10"): true})
		if diff := cmp.Diff(want, summary(r.public())); diff != "" {
			t.Errorf("%q:\n%s", key, diff)
		}
	}
}

func TestTunnelPortThatTheFileUses(t *testing.T) {
	const insecure, clash = "insecure: true", "insecure: true, port: 4151"
	for name, tt := range map[string]struct {
		edits []string
		want  []string
	}{
		"free":         {[]string{asks, ""}, nil},
		"taken":        {[]string{asks, "", insecure, clash}, []string{"warning connections-not-kept a"}},
		"switched off": {[]string{asks, "keep_connections: false, ", insecure, clash}, nil},
		"two sites": {[]string{
			asks, "", insecure, clash, "nodes:", "sites: [{name: x}, {name: y}]\nnodes:",
			"name: a,", "name: a, site: x,", "name: b,", "name: b, site: y,",
		}, nil},
	} {
		r := report{node: "a"}
		reportTakenTunnelPort(&r, modelOnLAN(t, "a", tt.edits...).Config)
		if diff := cmp.Diff(tt.want, summary(r.public())); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}

// Every host has the loopback device, and a listener may bind to it without privileges.
func TestListenerThatIsBoundToALink(t *testing.T) {
	onLoopback := net.ListenConfig{Control: vrf.Name("lo").Control}
	listener, err := onLoopback.Listen(t.Context(), "tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ports := fmt.Sprintf("ports: [%d], ", netip.MustParseAddrPort(listener.Addr().String()).Port())
	for key, want := range map[string]string{asks: "problem bound-listener a", "": "warning connections-not-kept a"} {
		h := Host{Model: modelOnLAN(t, "a", asks, key+ports)}
		h.Model.Services[0].Conf.VIPs = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
		r := report{node: "a"}
		h.checkBoundListeners(&r)
		if diff := cmp.Diff([]string{want}, summary(r.public())); diff != "" {
			t.Errorf("%q:\n%s", key, diff)
		}
		if forAlarm := h.BoundListeners(time.Second); (forAlarm != "") != (key == asks) {
			t.Errorf("%q: the alarm would say %q", key, forAlarm)
		}
	}
}
