package cli

import (
	"bytes"
	"context"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/operate/doctor"
	"rhid/services"
)

// scriptedCluster answers each status request with the next status, and then repeats the last.
type scriptedCluster struct {
	control.Source

	statuses []control.Status
	requests atomic.Int32
}

func (s *scriptedCluster) Status(context.Context) (control.Status, error) {
	return s.statuses[min(int(s.requests.Add(1)), len(s.statuses))-1], nil
}

// webAt returns the status of a pair whose service is active on a node. Its path probes pass, and its service probes are lost.
func webAt(node string, basis control.Basis, steppedDown ...string) control.Status {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	web := control.Service{
		Name: "web", State: control.StateUp, Delivery: control.DeliveryServed, Summary: string(basis),
		Holders:  []control.Holder{{Node: node}}, // no router can be observed
		Election: &control.Election{Candidates: []string{"a", "b"}, Elected: []string{node}},
		Paths:    control.Paths{{VIP: vip, State: control.PathReached, Nodes: []string{node}, Port: 443}},
	}
	switch basis {
	case control.BasisClientsFail:
		web.State = control.StateDown
		web.Delivery = control.DeliveryFailed
	case control.BasisProbesUnanswered:
		web.State = control.StateUnverified
		web.Delivery = control.DeliveryUnverified
	default:
	}
	web.Evidence = []control.Evidence{{VIP: vip, Port: 443, State: web.State, Basis: basis, Nodes: []string{node}, Detail: string(basis)}}
	status := control.Status{Services: []control.Service{web}, Cluster: &control.Cluster{}}
	for _, other := range steppedDown {
		status.Alarms = append(status.Alarms,
			control.Alarm{
				Code: control.AlarmSteppedDown, What: "web@" + other, Service: "web", Detail: "last resort",
				AffectedNode: other,
			})
	}
	return status
}

func TestWaitFailsUnlessTheCommandHasItsEffect(t *testing.T) {
	const (
		served, failing, unseen = control.BasisClients, control.BasisClientsFail, control.BasisProbesUnanswered
		verified                = "verified: 1 service, by served clients"
		undone                  = "web: the move to a has failed: last resort\n"
		fails                   = "web: 10.255.0.10/32: clients-fail"
	)
	failback := waiter{subject: "cluster", failback: true}
	reload := waiter{subject: "cluster"}
	drain := waiter{subject: "node:a", drain: true}
	stillBroken := webAt("b", served)
	stillBroken.Services[0].Roles = map[string]control.Role{"a": control.RoleFailed}
	handingOver := webAt("a", served)
	handingOver.Services[0].Handovers = []control.Handover{{Node: "a"}}
	withObstacle := func(node string, preferred bool) control.Status {
		status := webAt("b", served)
		reason := services.Reason{Code: services.CodeSteppedDown, Evidence: "broken"}
		status.Obstacles = []control.Obstacle{{Service: "web", Node: node, Reason: reason, Preferred: preferred}}
		return status
	}
	unable := withObstacle("a", true)
	const cannot = "a cannot take over web: broken; repair that, and run rhid failback"
	undrain := waiter{subject: "node:a", undrain: true}
	type script = []control.Status // the first is from before the command
	for name, tt := range map[string]struct {
		w      waiter
		script script
		limit  time.Duration
		result string // empty if the command fails
		stderr string
	}{
		"fail-back works": {failback, script{webAt("b", served, "a"), webAt("b", served, "a"), webAt("a", served)}, time.Minute, verified, ""},
		"fail-back is undone": {
			failback, script{webAt("b", served, "a"), webAt("b", served), webAt("b", served, "a")}, time.Minute, "", undone,
		},
		"fail-back before the failed node has withdrawn": {
			failback, script{webAt("a", served, "a"), webAt("a", failing), webAt("b", served, "a")}, time.Minute, "", undone,
		},
		"undrain during the handover is undone": {
			waiter{subject: "node:a"}, script{handingOver, webAt("b", served, "a")}, time.Minute, "", undone,
		},
		"fail-back is not heard":        {failback, script{webAt("b", served, "a"), webAt("b", served, "a")}, 0, "", "web: last resort\n"},
		"fail-back of what it can":      {failback, script{stillBroken, stillBroken}, 0, verified, ""},
		"undrain of an unable node":     {undrain, script{unable, unable}, 0, "", cannot + "\n"},
		"undrain waits for the node":    {undrain, script{unable, unable, webAt("b", served)}, time.Minute, verified, ""},
		"undrain beside an unable node": {undrain, script{unable, withObstacle("c", true)}, 0, verified, ""},
		"drain of an unable node":       {drain, script{unable, unable}, 0, verified, ""},
		"fail-back skips a node":        {failback, script{unable, unable}, 0, "unverified: " + cannot, ""},
		"fail-back needs no standby":    {failback, script{unable, withObstacle("c", false)}, 0, verified, ""},
		"fail-back to an unable node":   {waiter{subject: "service:web", failback: true}, script{unable, unable}, 0, "", cannot + "\n"},

		"undrain is undone":          {waiter{subject: "node:a"}, script{webAt("b", served), webAt("b", served, "a")}, time.Minute, "", undone},
		"reload is undone":           {reload, script{webAt("b", served), webAt("b", served, "a")}, time.Minute, "", undone},
		"reload after a step-down":   {reload, script{webAt("b", served, "a"), webAt("b", served, "a")}, 0, verified, ""},
		"reload breaks the service":  {reload, script{webAt("a", served), webAt("a", failing)}, 0, "", fails + "\n"},
		"reload in an outage":        {reload, script{webAt("a", failing), webAt("a", failing)}, 0, "unreachable: " + fails, ""},
		"undrain of a dead service":  {waiter{subject: "service:web"}, script{webAt("a", failing), webAt("a", failing)}, 0, "", fails + "\n"},
		"drain onto served clients":  {drain, script{webAt("a", served), webAt("b", unseen), webAt("b", served)}, time.Minute, verified, ""},
		"drain onto failing clients": {drain, script{webAt("a", served), webAt("b", failing)}, 0, "", fails + "\n"},
		"drain beside an outage":     {drain, script{webAt("b", served), webAt("b", failing)}, 0, "unreachable: " + fails, ""},
		"drain without a client": {
			drain, script{webAt("a", unseen), webAt("b", unseen)}, time.Minute, "unverified: web: probes-unanswered; check from a client", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var stderr bytes.Buffer
			cmd := new(cobra.Command)
			cmd.SetContext(t.Context())
			cmd.SetErr(&stderr)
			w := tt.w
			w.before = &tt.script[0]
			w.client = controlhttp.NewClient(serving(t, &scriptedCluster{statuses: tt.script[1:]}))
			got := ""
			if result, err := w.wait(cmd, tt.limit, "not done"); err == nil {
				got = result.String()
			}
			if got != tt.result || !strings.HasSuffix(stderr.String(), tt.stderr) {
				t.Errorf("got %q and stderr %q, want %q and %q", got, stderr.String(), tt.result, tt.stderr)
			}
		})
	}
}

func TestReportsFollowTheEvidence(t *testing.T) {
	for basis, want := range map[control.Basis]struct{ verified, finding string }{
		control.BasisClients:          {"clients", ""},
		control.BasisClientsFail:      {"no", "problem not-served"},
		control.BasisProbesUnanswered: {"route", "warning unverified"},
	} {
		status := webAt("a", basis)
		web := &status.Services[0]
		if got := verifiedText(web, web.Paths); got != want.verified {
			t.Errorf("%s: VERIFIED is %s, want %s", basis, got, want.verified)
		}
		var out strings.Builder
		printExplanation(page{Writer: &out}, control.Explanation{Service: *web}, time.Now())
		if !strings.Contains(out.String(), string(web.State)+"  ") || !strings.Contains(out.String(), "  "+string(basis)+"\n") {
			t.Errorf("%s: explain lacks the evidence:\n%s", basis, &out)
		}
		var findings []string
		for _, f := range doctor.Cluster(&status, new(config.Config), nil) {
			findings = append(findings, string(f.Severity)+" "+f.Code)
		}
		if got := strings.Join(findings, ", "); got != want.finding {
			t.Errorf("%s: doctor finds %q, want %q", basis, got, want.finding)
		}
	}
}
