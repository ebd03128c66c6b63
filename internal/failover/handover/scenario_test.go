package handover

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/failover/rank"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func TestClassify(t *testing.T) {
	for _, tt := range []struct {
		verdict       services.Verdict
		canServe      bool
		want          string
		needsEvidence bool
	}{
		{services.Undecided, true, "undecided", false},
		{services.Announce, false, "elected", false},
		{services.Hold, true, "outranked", true},
		{services.Withdraw, true, "replaced", true},
		{services.Hold, false, "failing", true},
		{services.Withdraw, false, "failed", false},
	} {
		if got := Classify(tt.verdict, tt.canServe); got.String() != tt.want || got.NeedsEvidence() != tt.needsEvidence {
			t.Errorf("%+v: %s, needs evidence: %t", tt, got, got.NeedsEvidence())
		}
	}
}

func TestAction(t *testing.T) {
	const reachesSelf = "path probes of 10.255.0.10/32 still reach self"
	hold := func(code services.Code, evidence string) Action {
		return Action{Verdict: services.Hold, Rank: rank.NotElected, Reason: services.Reason{Code: code, Evidence: evidence}}
	}
	backup := hold(services.CodeBackup, "the active node does not answer the probes of 10.255.0.10/32")
	blocked := hold(services.CodeHandoverBlocked, "probes of 10.255.0.10/32 reach no other healthy node")
	draining := func(a Action) Action { a.Draining = true; return a }
	outranking := func(a Action, n int) Action { a.Rank, a.Outranks = rank.AboveOtherBackups, n; return a }
	drained := func(in *Input) { in.Own.Drained = true }
	marked := func(in *Input) { in.Proposed.Draining = true }
	outranks := func(n int) func(*Input) { return func(in *Input) { in.Evidence.Replacement.Outranks = n } }
	kept := func(in *Input) {
		in.Proposed = Action{Degraded: true, Reason: services.Reason{Evidence: "kept"}}
		in.Own.Reason.Evidence = "down"
		in.Evidence.HealthyRouteSince = start
		in.Settings.DrainTime = 0
	}
	for name, tt := range map[string]struct {
		from State
		in   *Input
		want Action
	}{
		"proof is missing": {
			Active, input(), hold(services.CodeHandover, "waiting until traffic is shown to reach the next node: "+reachesSelf),
		},
		"proof has begun": {
			Active, input(proven), hold(services.CodeHandover, "path probes reach the next node; waiting for the routers to converge (drain_time)"),
		},
		"a peer depends on it": {
			Active, input(proven, func(in *Input) { in.Evidence.Dependents = []string{"b1"} }),
			hold(services.CodeHandover, "waiting until traffic is shown to reach the next node: path probes from b1 still reach self"),
		},
		"the election marks it":        {Active, input(result(Outranked), marked), draining(hold("", ""))},
		"the election marks a drain":   {Active, input(result(Outranked), drained), hold("", "")},
		"blocked":                      {Blocked, input(outranks(1)), blocked},
		"blocked and drained":          {Blocked, input(drained), draining(blocked)},
		"backup":                       {Backup, input(), backup},
		"drained backup":               {Backup, input(drained), draining(backup)},
		"backup that replaces another": {Backup, input(drained, outranks(1)), outranking(backup, 1)},
		"a failing node gives up": {
			AwaitingSuccessor, input(down, kept),
			Action{Verdict: services.Withdraw, Rank: rank.Withdrawn, Reason: services.Reason{Evidence: "down"}},
		},
	} {
		_, got, _ := Next(reach(t, tt.from), tt.in, start.Add(time.Hour))
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// Each case holds its inputs for a minute each, and ends at the first change of state.
func TestScenarios(t *testing.T) {
	noRoute := func(code services.Code) func(*Input) {
		return func(in *Input) { in.Own = Own{Fitness: services.Stuck, Reason: services.Reason{Code: code}} }
	}
	notInRouters := func(in *Input) { in.Own.InRouters = false }
	inRouters := func(in *Input) { in.Own.InRouters = true }
	unaccepted := func(in *Input) { in.Evidence.Successors.Accepted = false }
	refused := func(in *Input) { in.Evidence.Successors.Refused = true }
	late := func(in *Input) { in.Evidence.Successors.MayBeLate = true }
	newRoute := func(in *Input) { in.Evidence.Successors.Routes = "peer 2" }
	slow := func(in *Input) { in.Settings.ConvergenceTime = time.Hour }
	noSuccessor := func(in *Input) { in.Evidence.Successors = Successors{} }
	steppedDown := func(in *Input) { in.Own.Reason.Code = services.CodeSteppedDown }
	for name, tt := range map[string]struct {
		from   State
		inputs []*Input
		want   State
	}{
		"stepped down without a successor":     {Active, []*Input{input(result(Outranked), steppedDown, noSuccessor)}, AwaitingSuccessor},
		"traffic arrives without a session":    {AwaitingProof, []*Input{input(noRoute(services.CodeNoRouter))}, Blocked},
		"no router has it, and none sends any": {AwaitingProof, []*Input{input(notInRouters, probes(VIP{Verifiable: true}))}, Guarded},
		"stuck, and no router has its route":   {Blocked, []*Input{input(lost, noRoute(services.CodeRefused))}, Standby},
		"stuck, but a router has its route":    {Blocked, []*Input{input(lost, noRoute(services.CodeRefused), inRouters)}, Blocked},
		"cut off, but able to export":          {Blocked, []*Input{input(lost, noRoute(services.CodeCutOff))}, Blocked},
		"a backup ignores a suspicion":         {Backup, []*Input{input(lost, noRoute(services.CodeRefused))}, Backup},
		"an operator insists despite refusal":  {Blocked, []*Input{input(request, refused)}, Guarded},
		"a request without any probes":         {Blocked, []*Input{input(request, unprobed)}, Standby},
		"a request during the proof":           {Blocked, []*Input{input(request, proven)}, Standby},
		"a request from before a new route":    {Blocked, []*Input{input(request, newRoute, slow)}, Blocked},
		"a reload leaves no VIP":               {Backup, []*Input{input(func(in *Input) { in.Evidence.VIPs = nil })}, Standby},
		"the successor's route gets worse":     {Blocked, []*Input{input(unaccepted)}, Blocked},
		"… and is accepted again":              {Blocked, []*Input{input(unaccepted), input()}, Guarded},
		"the cold-start VIP is answered":       {ColdStartBackup, []*Input{input(probes(VIP{Answered: true}))}, Standby},
	} {
		m := reach(t, tt.from)
		now := start.Add(time.Hour)
		for _, in := range tt.inputs {
			for end := now.Add(time.Minute); m.State == tt.from && now.Before(end); now = now.Add(time.Second) {
				m, _, _ = Next(m, in, now)
			}
		}
		if m.State != tt.want {
			t.Errorf("%s: %s, want %s", name, m.State, tt.want)
		}
	}
	t.Run("a backup is tested once if the successor's route may have been late", func(t *testing.T) {
		m, _, _ := Next(Machine{}, input(loss, late), start)
		if m, _ = run(m, input(), start, State.IsGuarded); m.State != BackupGuarded || m.GuardedVIPs() != 1 {
			t.Errorf("%s with %d guarded VIPs", m.State, m.GuardedVIPs())
		}
	})
}

func TestGuardIsUndoneOnlyForAPeerThatDependedOnIt(t *testing.T) {
	for lostAt, want := range map[string]State{"dependent": Blocked, "other": Standby} {
		before := input(func(in *Input) { in.Evidence.Dependents = []string{"dependent"} })
		m, _ := run(reach(t, AwaitingProof), before, start.Add(time.Hour), State.IsGuarded)
		after := input(probes(VIP{Verifiable: true, AtHealthyPeers: true, LostAt: []string{lostAt}}))
		if m, _, _ = Next(m, after, m.Since.Add(timing.GuardGrace)); m.State != want {
			t.Errorf("lost at %s: %s, want %s", lostAt, m.State, want)
		}
	}
}

func TestGuardWaitsLongerJustAfterThatOfAPeer(t *testing.T) {
	for pause, want := range map[time.Duration]State{50 * time.Millisecond: Guarded, 2 * timing.GuardGrace: Blocked} {
		now := start.Add(time.Hour)
		m, _, _ := Next(reach(t, Blocked), input(func(in *Input) { in.PeerIsGuarded = true }), now)
		m, _, _ = Next(m, input(), now.Add(time.Second))
		if m, _, _ = Next(m, input(request), now.Add(time.Second+pause)); m.State != Guarded {
			t.Fatalf("after a request, it is %s", m.State)
		}
		if m, _, _ = Next(m, input(lost), m.Since.Add(timing.GuardGrace)); m.State != want {
			t.Errorf("%v after the peer's withdrawal: %s, want %s", pause, m.State, want)
		}
	}
}

func TestFullGuardQueueIsRetried(t *testing.T) {
	now := start.Add(time.Hour)
	m, _, due := Next(reach(t, Blocked), input(request, func(in *Input) { in.Settings.FreeGuards = 0 }), now)
	if m.State != Blocked || due.Sub(now) != timing.GuardQueueRetry {
		t.Errorf("%s for %v", m.State, due.Sub(now))
	}
}

func TestColdStartBackupEndsAtOnceWithoutItsVIP(t *testing.T) {
	moved := input(func(in *Input) { in.Evidence.VIPs[0].Prefix = netip.MustParsePrefix("10.255.0.11/32") })
	if m, _, _ := Next(reach(t, ColdStartBackup), moved, start.Add(time.Hour)); m.State != Standby {
		t.Errorf("it is %s", m.State)
	}
}
