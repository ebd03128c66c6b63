package control

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestGroupAlarms(t *testing.T) {
	// Each alarm is CODE|WHAT|NODE|DETAIL, as node b has it.
	for name, c := range map[string]struct{ alarms, want []string }{
		"the same fault on four nodes": {
			[]string{
				"stepped-down|web@d||d is a last resort: 7 failed", "stepped-down|web@a||a is a last resort: 12 failed",
				"stepped-down|web@b||b is a last resort: 7 failed", "stepped-down|web@c||c is a last resort: 7 failed",
				"clients-failing|web@c||at c, 5 failed",
			},
			[]string{
				"clients-failing web@c: at c, 5 failed", "failed at a b c d",
				"- stepped-down web on a, b, c, d: a is a last resort: 12 failed; b is a last resort: 7 failed (likewise c, d)",
			},
		},
		"one router is lost by all, with the followers of each": {
			[]string{
				"neighbour-down|tor||refused", "neighbour-down|tor|a|refused", "bfd-down|tor||silent", "bfd-down|tor|a|silent",
				"neighbour-down|other|a|refused",
			},
			[]string{"neighbour-down tor on a, b: refused", "- bfd-down tor on a, b: silent", "neighbour-down other on a: refused"},
		},
		"different faults keep their details": {
			[]string{"cannot-serve|web@a||refused", "cannot-serve|web@b||timeout", "cannot-serve|web@c||refused"},
			[]string{"cannot-serve web on a, b, c: a: refused (likewise c); b: timeout"},
		},
		"different ports": {
			[]string{"standby-blocked|web@a||port 443: dropped", "standby-blocked|web@c||port 8583: dropped"},
			[]string{"standby-blocked web on a, c: a: port 443: dropped; c: port 8583: dropped"},
		},
		"different addresses and status codes": {
			[]string{"cannot-serve|web@a||10.0.0.1: 503", "cannot-serve|web@b||10.0.0.2: 503", "cannot-serve|web@c||10.0.0.1: 500"},
			[]string{"cannot-serve web on a, b, c: a: 10.0.0.1: 503; b: 10.0.0.2: 503; c: 10.0.0.1: 500"},
		},
		"each names another peer": {
			[]string{"cannot-serve|web@a||a misses c", "cannot-serve|web@b||b misses a", "cannot-serve|web@c||c misses a"},
			[]string{"cannot-serve web on a, b, c: a misses c; b misses a (likewise c)"},
		},
		"the nodes are the subject": {
			[]string{"node-dead|a||silent", "node-dead|c||silent", "overloaded|b||busy", "overloaded|d|d|busy"},
			[]string{"node-dead a, c: silent", "overloaded b, d: busy"},
		},
		"alarms about different peers stay apart": {
			[]string{"mtu|a||small", "mtu|a|c|small", "mtu|c||small"}, []string{"mtu a on b, c: small", "mtu c: small"},
		},
		"two alarms of one node stay apart": {
			[]string{"host|sysctl||one", "host|sysctl||two"}, []string{"host sysctl: one", "host sysctl: two"},
		},
	} {
		var alarms []Alarm
		for _, text := range c.alarms {
			f := strings.Split(text, "|")
			a := Alarm{Code: f[0], What: f[1], Node: f[2], Detail: f[3]}
			if strings.HasPrefix(a.What, "web") {
				a.Service = "web"
			}
			alarms = append(alarms, a)
		}
		for i := range alarms {
			alarms[i].Upgrade()
		}
		LinkAlarms(alarms, "b")
		var got []string
		for _, g := range GroupAlarms(alarms, "b") {
			got = append(got, g.Code+" "+g.Title()+": "+g.Details())
			if nodes := g.FailedNodes(); nodes != nil {
				got = append(got, "failed at "+strings.Join(nodes, " "))
			}
			for _, follower := range g.Followers {
				got = append(got, "- "+follower.Code+" "+follower.Title()+": "+follower.Details())
			}
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestGroupBeginsWithItsOldestMember(t *testing.T) {
	oldest := time.Unix(100, 0)
	groups := GroupAlarms([]Alarm{
		{Code: AlarmLinkDown, What: "wan", Node: "c", Since: oldest},
		{Code: AlarmLinkDown, What: "wan", Node: "a", Since: oldest.Add(time.Hour)},
		{Code: AlarmLinkDown, What: "wan"},
	}, "b")
	if len(groups) != 1 || !groups[0].Since.Equal(oldest) {
		t.Errorf("got %+v", groups)
	}
}

func TestAdviceBlamesSharedFaultOnlyAtSamePort(t *testing.T) {
	for name, c := range map[string]struct {
		earlier []int
		want    string
	}{
		"the same port":           {[]int{443, 8583}, "a fault that these nodes share"},
		"a peer names no port":    {nil, "a fault that these nodes share"},
		"another port has failed": {[]int{443}, "at different ports"},
	} {
		alarms := []Alarm{
			{Code: AlarmClientsFailing, What: "web@b", Service: "web", AffectedNode: "b", Ports: []int{8583}},
			{Code: AlarmSteppedDown, What: "web@a", Service: "web", AffectedNode: "a", Ports: c.earlier},
		}
		LinkAlarms(alarms, "b")
		if got := GroupAlarms(alarms, "b")[0].FullAdvice(); !strings.Contains(got, c.want) {
			t.Errorf("%s: the advice is %q, want one with %q", name, got, c.want)
		}
	}
}
