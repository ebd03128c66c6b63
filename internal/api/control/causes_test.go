package control

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLeadingAlarms(t *testing.T) {
	// Each alarm is CODE|WHAT|NODE|INVOLVED NODES, as node b has it. The service is web.
	for name, c := range map[string]struct{ alarms, leading []string }{
		"the other host of a pair is silent": {
			[]string{"isolated|b||", "no-standby|web||a", "route-gone|web@a||", "node-dead|a||", "udp-lost|a||"},
			[]string{"warning node-dead a"},
		},
		"this node is cut off": {
			[]string{"node-dead|a||", "neighbour-down|tor||", "bfd-down|tor||", "isolated|b||", "cannot-serve|web@b||"},
			[]string{"warning isolated b"},
		},
		"this host has lost its address": {
			[]string{"node-dead|a||", "udp-lost|a||", "isolated|b||", "neighbour-down|tor||", "host|node-address||", "no-standby|web||a"},
			[]string{"warning host node-address"},
		},
		"a peer has lost one router of two": {
			[]string{"wanted-not-actual|10.255.0.1/32 bgp|a|", "neighbour-down|tor|a|"}, []string{"warning neighbour-down tor on a"},
		},
		"a port is dead at the active node": {
			[]string{"vip-unreachable|web||", "clients-failing|web@a||", "stepped-down|web@a||", "route-gone|web@a||"},
			[]string{"critical clients-failing web@a"},
		},
		"and after the move": {[]string{"no-standby|web||a", "stepped-down|web@a||"}, []string{"warning stepped-down web@a"}},
		"an outage is never under a warning": {
			[]string{"node-dead|a||", "no-holder|web||a", "cannot-serve|web@b||"},
			[]string{"warning node-dead a", "critical no-holder web"},
		},
		"a dead node that is no standby": {
			[]string{"node-dead|a||", "no-standby|web||c"}, []string{"warning node-dead a", "warning no-standby web"},
		},
		"a dead peer's tunnel": {[]string{"node-dead|a||", "forwarding|a||"}, []string{"warning node-dead a"}},
		"two faults": {
			[]string{"node-dead|a||", "cannot-serve|web@c||"}, []string{"warning node-dead a", "warning cannot-serve web@c"},
		},
	} {
		var alarms []Alarm
		for _, text := range c.alarms {
			f := strings.Split(text, "|")
			alarms = append(alarms, Alarm{Code: f[0], What: f[1], Node: f[2], InvolvedNodes: strings.Fields(f[3])})
			if strings.HasPrefix(f[1], "web") || strings.Contains(f[1], "/") {
				alarms[len(alarms)-1].Service = "web"
			}
		}
		for i := range alarms {
			alarms[i].Upgrade()
		}
		LinkAlarms(alarms, "b")
		var leading []string
		for _, a := range alarms {
			if a.Follows == "" {
				leading = append(leading, a.Severity+" "+a.ID())
			}
		}
		if diff := cmp.Diff(c.leading, leading); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
}
