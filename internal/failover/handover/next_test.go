package handover

import (
	"flag"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/failover/rank"
	"rhid/services"
)

var update = flag.Bool("update", false, "write the transition table into the manual")

const architecturePage = "../../../maintainers/architecture.md"

var (
	start     = time.Unix(1e9, 0)
	vip       = netip.MustParsePrefix("10.255.0.10/32")
	allStates = []State{Standby, Active, AwaitingSuccessor, AwaitingProof, Guarded, Blocked, Backup, BackupGuarded, ColdStartBackup}
)

// input is for a healthy node that has been replaced, and that its own probes still reach.
func input(changes ...func(*Input)) *Input {
	in := &Input{
		Election: Replaced, Proposed: Action{Verdict: services.Withdraw},
		Own:      Own{Name: "self", Fitness: services.Ready, InRouters: true, MayBackUp: true},
		Settings: Settings{DrainTime: 2 * time.Second, ConvergenceTime: 35 * time.Second, FreeGuards: 1},
		Evidence: Evidence{
			VIPs:       []VIP{{Prefix: vip, Verifiable: true, Answered: true, ReachesSelf: true}},
			Successors: Successors{Fingerprint: Fingerprint{Routes: "peer 1", Accepted: true}}, Propagation: time.Second,
		},
	}
	for _, change := range changes {
		change(in)
	}
	return in
}

func result(e Election) func(*Input) { return func(in *Input) { in.Election = e } }

func probes(v VIP) func(*Input) {
	return func(in *Input) { v.Prefix = vip; in.Evidence.VIPs = []VIP{v} }
}

var (
	proven   = probes(VIP{Verifiable: true, Answered: true, AtHealthyPeers: true})
	unprobed = probes(VIP{})
	lost     = probes(VIP{Verifiable: true, Lost: true})
)

func loss(in *Input) { lost(in); in.Evidence.Loss.VIP = vip }
func coldStartLoss(in *Input) {
	probes(VIP{Lost: true})(in)
	in.Evidence.Loss = Loss{VIP: vip, ColdStart: true}
}
func down(in *Input) {
	in.Election = Failing
	in.Own.Fitness = services.Out
}
func request(in *Input) {
	in.Requests = Requests{Move: start.Add(time.Hour), Withdrawal: start.Add(time.Hour)}
}

// run holds an input, and returns the states that follow. It calls Next only at the deadlines that Next returns.
func run(m Machine, in *Input, now time.Time, until func(State) bool) (Machine, []State) {
	var states []State
	for limit := now.Add(time.Hour); !now.IsZero() && now.Before(limit); {
		old := m.State
		if m, _, now = Next(m, in, now); m.State != old {
			if states = append(states, m.State); until(m.State) {
				break
			}
			now = m.Since.Add(time.Millisecond) // the engine follows up on a change of state
			if m.Since.IsZero() {
				break
			}
		}
	}
	return m, states
}

// reach returns a machine that has come to a state by real transitions, an hour after start.
func reach(t *testing.T, want State) Machine {
	t.Helper()
	path := map[State][]*Input{
		Active:            {input(result(Elected))},
		AwaitingSuccessor: {input(result(Elected)), input(result(Outranked))},
		AwaitingProof:     {input(result(Elected)), input()},
		Guarded:           {input(result(Elected)), input()},
		Blocked:           {input(result(Elected)), input(lost)},
		Backup:            {input(loss), input()},
		BackupGuarded:     {input(loss), input(func(in *Input) { in.Evidence.Successors.Routes = "peer 2" })},
		ColdStartBackup:   {input(coldStartLoss)},
	}[want]
	var m Machine
	for _, in := range path {
		m, _ = run(m, in, start, func(s State) bool { return s == want })
	}
	if m.State != want {
		t.Fatalf("the way to %s ends in %s", want, m.State)
	}
	// Reset the state's timers, so that a row shows what follows from its input alone.
	now := start.Add(time.Hour)
	for _, at := range []*time.Time{&m.Since, &m.DemotedAt, &m.successorsSince} {
		if !at.IsZero() {
			*at = now
		}
	}
	return m
}

// classes are the inputs that Next tells apart.
var classes = []struct {
	name string
	in   *Input
}{
	{"undecided", input(result(Undecided))},
	{"elected", input(result(Elected))},
	{"failed", input(result(Failed))},
	{"failing; no healthy node announces", input(down)},
	{"failing; a healthy node announces", input(down, func(in *Input) { in.Evidence.HealthyRouteSince = start })},
	{"outranked: successors not exported", input(result(Outranked))},
	{"replaced; probes reach the successor", input(proven)},
	{"replaced; probes reach this node", input()},
	{"… and `unverified_handover: hold`", input(func(in *Input) { in.Settings.HoldUnverified = true })},
	{"… and no path to the successor", input(func(in *Input) { in.Evidence.Successors.Unroutable = true })},
	{"… and the routers refuse the successor's route", input(func(in *Input) { in.Evidence.Successors.Refused = true })},
	{"… and it has stepped down", input(func(in *Input) { in.Own.Useless = true })},
	{"… and another backup is about to replace it", input(request, func(in *Input) { in.Evidence.Replacement.Awaited = true })},
	{"… and the successor has just gone silent", input(func(in *Input) { in.Evidence.Successors.WentSilent = true })},
	{"… and routers may reject the successor's returning route", input(func(in *Input) { in.Evidence.Successors.MayBeRejected = true })},
	{"… and too many VIPs are guarded", input(func(in *Input) { in.Settings.FreeGuards = 0 })},
	{"… and the successor's route is new", input(func(in *Input) { in.Evidence.Successors.Routes = "peer 3" })},
	{"… and an operator asks", input(request)},
	{"… and the hint that elected it has expired", input(func(in *Input) { in.Evidence.Successors.HintExpired = true })},
	{"replaced; no router has its route", input(unprobed, func(in *Input) {
		in.Own = Own{Fitness: services.Stuck, Reason: services.Reason{Code: services.CodeNoRouter}}
	})},
	{"replaced; probes give no evidence", input(unprobed)},
	{"replaced; the VIP is lost", input(loss)},
	{"replaced; the VIP is silent since a cold start", input(coldStartLoss)},
}

// TestTransitionTable tries every pair of state and input class, and compares the result with the manual.
func TestTransitionTable(t *testing.T) {
	letters := map[State]string{
		Standby: "S", Active: "A", AwaitingSuccessor: "AS", AwaitingProof: "AP", Guarded: "G", Blocked: "BL",
		Backup: "B", BackupGuarded: "BG", ColdStartBackup: "CB",
	}
	table := "| input |"
	for _, s := range allStates {
		table += " " + letters[s] + " |"
	}
	table += "\n|" + strings.Repeat("---|", len(allStates)+1) + "\n"
	for _, class := range classes {
		table += "| " + class.name + " |"
		for _, from := range allStates {
			m := reach(t, from)
			now := start.Add(time.Hour)
			cell := "·"
			if _, states := run(m, class.in, now, func(State) bool { return true }); states != nil {
				if cell = letters[states[0]]; !changesAtOnce(t, m, class.in, now) {
					cell = "(" + cell + ")"
				}
			}
			table += " " + cell + " |"
		}
		table += "\n"
	}
	page, err := os.ReadFile(architecturePage)
	before, rest, found := strings.Cut(string(page), "| input |")
	documented, after, _ := strings.Cut(rest, "\n\n")
	if err != nil || !found {
		t.Fatalf("%s has no transition table: %v", architecturePage, err)
	}
	if *update {
		if err := os.WriteFile(architecturePage, []byte(before+table+"\n"+after), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff("| input |"+documented+"\n", table); diff != "" {
		t.Errorf("%s (-page +code); if the code is right, run this test with -update:\n%s", architecturePage, diff)
	}
}

// changesAtOnce also checks that the action follows from the next state.
func changesAtOnce(t *testing.T, m Machine, in *Input, now time.Time) bool {
	t.Helper()
	next, action, _ := Next(m, in, now)
	if action.Verdict != next.State.Verdict() || (action.Verdict == services.Hold && action.Rank != rank.NotElected) {
		t.Errorf("from %s to %s: the action is %+v", m.State, next.State, action)
	}
	return next.State != m.State
}

func TestStatesKeepTheirReleasedNames(t *testing.T) {
	var got []string
	for _, s := range allStates {
		got = append(got, fmt.Sprint(s, " ", s.Verdict(), " ", s.Published(), " ", s.IsBackup()))
	}
	want := []string{
		"standby withdraw  false", "active announce  false", "awaiting-successor hold awaiting-successor false",
		"awaiting-proof hold awaiting-proof false", "guarded withdraw guarded-withdrawal false", "blocked hold blocked false",
		"backup hold backup true", "backup-guarded withdraw guarded-withdrawal true", "cold-start-backup hold cold-start-backup true",
	}
	if diff := cmp.Diff(want, got); diff != "" || Standby.Published() != cluster.HandoverNone {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDeadlines(t *testing.T) {
	igp := func(in *Input) { in.Evidence.Successors.OverIGP = true }
	now := start.Add(time.Hour)
	brake := func(in *Input) {
		in.Proposed.Reason.Code = services.CodeBrake
		in.Evidence.HealthyRouteSince = start
	}
	slow := func(in *Input) {
		in.Settings.DrainTime = 8 * time.Second
		in.Settings.ConvergenceTime = 90 * time.Second
	}
	for name, tt := range map[string]struct {
		from State
		in   *Input
		want time.Duration // 0 for never
	}{
		"proof lasts for drain_time": {AwaitingProof, input(proven), 2 * time.Second},
		"BGP gets convergence_time":  {AwaitingProof, input(), 35 * time.Second},
		"an IGP gets drain_time":     {AwaitingProof, input(igp), 2 * time.Second},
		"an IGP that lacks the route": {
			AwaitingProof, input(igp, func(in *Input) { in.Evidence.Successors.Accepted = false }), 35 * time.Second,
		},
		"an IGP that delays the LSA": {
			AwaitingProof, input(igp, func(in *Input) { in.Evidence.Successors.LSADueAt = now.Add(5 * time.Second) }), 5 * time.Second,
		},
		"an IGP's second attempt": {
			Blocked, input(igp, func(in *Input) { in.Evidence.Successors.Routes = "new" }), 7 * time.Second,
		},
		"a second standby": {
			Standby, input(loss, func(in *Input) { in.Evidence.Loss.Position = 1 }), 500 * time.Millisecond,
		},
		"a standby that may not step in": {
			Standby, input(loss, func(in *Input) {
				in.Evidence.Loss.Position = 1
				in.Own.MayBackUp = false
			}), 0,
		},
		"a failed node that draws traffic":     {AwaitingSuccessor, input(down), time.Second},
		"a failed node that draws none":        {AwaitingSuccessor, input(down, unprobed), 2 * time.Second},
		"a braked node without proof":          {AwaitingSuccessor, input(down, unprobed, brake), 35 * time.Second},
		"a braked node whose route is no harm": {AwaitingSuccessor, input(down, proven, brake), 0},

		"a longer convergence_time": {AwaitingProof, input(slow), 90 * time.Second},
		"… at a braked node":        {AwaitingSuccessor, input(slow, down, unprobed, brake), 90 * time.Second},
		"a longer drain_time":       {AwaitingProof, input(slow, proven), 8 * time.Second},
		"… with an IGP":             {AwaitingProof, input(slow, igp), 8 * time.Second},
		"… at a failed node":        {AwaitingSuccessor, input(slow, down, unprobed), 8 * time.Second},
	} {
		want := time.Time{}
		if tt.want != 0 {
			want = now.Add(tt.want)
		}
		if next, _, got := Next(reach(t, tt.from), tt.in, now); next.State != tt.from || !got.Equal(want) {
			t.Errorf("%s: %s until %v, want %s for %v", name, next.State, got.Sub(now), tt.from, tt.want)
		}
	}
}
