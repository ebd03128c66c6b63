package search

import (
	"flag"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

var update = flag.Bool("update", false, "write the transition table to the architecture page")

const (
	architecturePage = "../../../maintainers/architecture.md"
	lossTime         = 2 * time.Second
)

var start = time.Unix(1e9, 0)

type state struct {
	role    Role
	machine Machine
}

func steppedDown(attempt cluster.Attempt) Machine {
	return Machine{StepDown: StepDown{Reason: "lost", At: start}, Attempt: attempt, seen: history{roundAt: start}}
}

var (
	triedOnce  = cluster.Attempt{Tried: true}
	stateNames = []string{"S", "B", "A", "FS", "FB", "D", "L", "U"}
	states     = map[string]state{
		"S": {role: Standby}, "B": {role: Backup}, "A": {role: Active},
		"FS": {Standby, Machine{Attempt: triedOnce, seen: history{roundAt: start}}},
		"FB": {Backup, Machine{Attempt: triedOnce, seen: history{roundAt: start}}},
		"D":  {Standby, steppedDown(cluster.Attempt{})},
		"L":  {Active, steppedDown(triedOnce)},
		"U": {Bystander, func() Machine {
			m := steppedDown(cluster.Attempt{Tried: true, Uncovers: true})
			m.seen.uncoveredAt = start
			return m
		}()},
	}
)

// A change turns one input into another.
type change func(*Input)

func input(changes ...change) *Input {
	in := &Input{LossTime: lossTime, SettledAt: start}
	for _, c := range changes {
		c(in)
	}
	return in
}

func served(in *Input) {
	in.Works = true
	in.Served = 2
	in.SiteServed = 1
}
func nobody(in *Input) {
	in.Dark = true
	in.DarkHere = true
	in.Fault = Fault{Reason: "lost"}
}
func onlyOthers(in *Input) { nobody(in); in.Served = 1 }
func certain(in *Input) {
	in.Fault.Arrived = true
	in.Fault.CertainAt = start
}
func reachedHere(in *Input) { in.Reached = true }
func unreached(in *Input) {
	in.Dark = true
	in.Served = 1
	in.SiteServed = 1
	in.Unreached = "unreached"
	in.ConvergedAt = start
}

func peer(p Peer) change { return func(in *Input) { in.Peers = append(in.Peers, p) } }

func failedPeer(ports int, earlier bool) change {
	return peer(Peer{Tried: true, Served: ports, SteppedDown: true, Earlier: earlier})
}

var (
	fitPeer = peer(Peer{Fit: true})
	classes = []struct {
		name string
		in   *Input
	}{
		{"every site is served", input(served, fitPeer)},
		{"… at this node", input(served, fitPeer, reachedHere)},
		{"nobody is served", input(nobody, fitPeer)},
		{"… and the packets get to this host", input(nobody, fitPeer, certain)},
		{"… and another node's attempt comes first", input(nobody, fitPeer, func(in *Input) { in.Ahead = 1 })},
		{"… and a silent node's route may remain", input(nobody, fitPeer, func(in *Input) { in.SettledAt = start.Add(10 * time.Second) })},
		{"… and every other node has failed", input(nobody, failedPeer(0, false))},
		{"… and one of them served more", input(nobody, failedPeer(1, false))},
		{"… and another is out of contact", input(nobody, failedPeer(0, false), func(in *Input) { in.Unheard = true })},
		{"only other sites are served", input(onlyOthers, fitPeer)},
		{"… and this site has an untried node", input(onlyOthers, peer(Peer{Fit: true, MayBackUp: true}))},
		{"… and a route from there may be hidden", input(onlyOthers, fitPeer, func(in *Input) { in.OtherRouteAt = start })},
		{"… and have their own election", input(onlyOthers, failedPeer(0, false), func(in *Input) { in.OtherScope = true })},
		{"another site is dark, and has no backup route", input(unreached, fitPeer)},
		{"its link or session returns", input(served, fitPeer, func(in *Input) { in.Repairs.Link++ })},
		{"an operator asks", input(served, fitPeer, func(in *Input) { in.Retry = true })},
	}
)

// describe names what a transition has done, or returns "".
func describe(old, next *Machine, action Action) string {
	switch {
	case !old.Idle() && old.Attempt.Next == "" && next.Idle():
		return "clear"
	case next.Attempt.Uncovers && !old.Attempt.Uncovers:
		return "uncover"
	case !next.Attempt.Uncovers && old.Attempt.Uncovers:
		return "return"
	case action.Failed && next.Serves:
		return "hand over"
	case action.Failed && next.SteppedDown():
		return "step down"
	case action.Withdraw:
		return "withdraw"
	case action.Failed:
		return "fail"
	case action.BackUp:
		return "back up"
	case old.SteppedDown() && !next.SteppedDown():
		return "retry"
	case next.Yields && !next.Attempt.Uncovers:
		return "yield"
	case next.Attempt.Round > old.Attempt.Round:
		return "next round"
	default:
		return ""
	}
}

// firstChange lets time pass until a transition does something, and returns what, when, and the machine afterwards.
func firstChange(from state, in *Input) (what string, after time.Duration, m Machine) {
	current := *in
	current.Role = from.role
	m = from.machine
	for now := start; !now.IsZero(); {
		next, action, deadline := Next(m, &current, now)
		if what = describe(&m, &next, action); what != "" {
			return what, now.Sub(start), next
		}
		m = next
		now = deadline
	}
	return "", 0, m
}

// TestTransitionTable tries every pair of state and input class, and compares the result with the manual.
func TestTransitionTable(t *testing.T) {
	const heading = "| evidence |"
	table := heading + " " + strings.Join(stateNames, " | ") + " |\n|" + strings.Repeat("---|", len(stateNames)+1) + "\n"
	for _, class := range classes {
		table += "| " + class.name + " |"
		for _, name := range stateNames {
			switch what, after, _ := firstChange(states[name], class.in); {
			case what == "":
				table += " · |"
			case after > 0:
				table += " " + what + ", " + after.String() + " |"
			default:
				table += " " + what + " |"
			}
		}
		table += "\n"
	}
	page, err := os.ReadFile(architecturePage)
	before, rest, found := strings.Cut(string(page), heading)
	documented, after, _ := strings.Cut(rest, "\n\n")
	if err != nil || !found {
		t.Fatalf("%s has no table of the search: %v", architecturePage, err)
	}
	if *update {
		if err := os.WriteFile(architecturePage, []byte(before+table+"\n"+after), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(heading+documented+"\n", table); diff != "" {
		t.Errorf("%s (-page +code); if the code is right, run this test with -update:\n%s", architecturePage, diff)
	}
}

func (s state) with(change func(*Machine)) state {
	change(&s.machine)
	return s
}

func TestFirstChange(t *testing.T) {
	type result struct {
		What  string
		After time.Duration
	}
	const round = timing.RoundBackoff
	inRound := func(n int) func(*Machine) { return func(m *Machine) { m.Attempt.Round = n } }
	linkWorked := func(m *Machine) { m.seen.linkWorkedAtFailure = true }
	arrived := func(m *Machine) { m.StepDown.Arrived = true }
	lackedListener := func(m *Machine) { m.seen.lackedListener = true }
	listenerReturns := func(in *Input) { in.Repairs.Listener++ }
	harmful := func(m *Machine) { m.backupDidHarm = true }
	serves := func(ports int) change {
		return func(in *Input) {
			in.Served = ports
			in.SiteServed = ports
		}
	}
	second := func(in *Input) { in.Place = 1 }
	delivered := func(in *Input) { in.Delivered = true }
	unheard := func(in *Input) {
		in.Unheard = true
		in.UnheardRuns = true
	}
	triedSitePeer := func(p Peer) change {
		p.Tried = true
		p.MayBackUp = true
		return peer(p)
	}
	for name, tt := range map[string]struct {
		from state
		in   *Input
		want result
	}{
		"the routes are changing": {states["A"], input(nobody, func(in *Input) { in.SettledAt = time.Time{} }), result{}},
		"a new route gets its time": {
			states["A"], input(nobody, func(in *Input) { in.Fault.CertainAt = start.Add(time.Second) }), result{"step down", time.Second},
		},
		"a handover waits for convergence": {
			states["A"], input(unreached, func(in *Input) { in.ConvergedAt = start.Add(time.Minute) }), result{"hand over", time.Minute + lossTime},
		},
		"a failed backup is judged again as the active node": {state{Active, states["FB"].machine}, input(nobody), result{"step down", 0}},
		"a node that has stepped down awaits its successor":  {state{Leaving, states["L"].machine}, input(nobody), result{"next round", round}},
		"a backup that cut others off goes": {
			states["B"], input(onlyOthers, func(in *Input) { in.Failing = 1 }), result{"withdraw", 0},
		},
		"… or its own site": {
			states["B"].with(func(m *Machine) { m.seen.beforeBackup.SiteServed = 1 }), input(onlyOthers), result{"withdraw", 0},
		},
		"… and does not return":          {states["FS"].with(harmful), input(onlyOthers), result{}},
		"… until nobody is served":       {states["FS"].with(harmful), input(nobody), result{"next round", round}},
		"no backup beside an active one": {states["FB"], input(onlyOthers, peer(Peer{ActiveHere: true})), result{"withdraw", 0}},
		"the better backup returns": {
			states["FB"], input(onlyOthers, triedSitePeer(Peer{Served: 2})), result{"withdraw", 0},
		},
		"of equal backups the first does": {states["FS"], input(onlyOthers, triedSitePeer(Peer{Earlier: true})), result{"next round", round}},
		"… unless one is there":           {states["FS"], input(onlyOthers, triedSitePeer(Peer{Announces: true})), result{"next round", round}},
		"… which stays": {
			states["FB"], input(onlyOthers, triedSitePeer(Peer{Served: 1, Earlier: true})), result{"next round", round},
		},
		"the first candidate is the last resort": {states["L"], input(nobody, failedPeer(0, true)), result{"yield", 0}},
		"a move that has changed nothing stays":  {states["L"], input(nobody, serves(1), failedPeer(1, true)), result{}},
		"the last resort waits for the next node": {
			states["L"], input(nobody, serves(1), failedPeer(2, true), peer(Peer{SteppedDown: true})), result{},
		},
		"all yield to the attempt without a route": {
			states["D"], input(served, peer(Peer{Uncovers: true})), result{"yield", 0},
		},
		"rounds back off":       {states["L"].with(inRound(2)), input(nobody), result{"next round", 4 * round}},
		"… up to a limit":       {states["L"].with(inRound(99)), input(nobody), result{"next round", timing.MaxRoundBackoff}},
		"… and differ by place": {states["L"], input(nobody, second), result{"next round", round + 2*lossTime}},
		"a peer's round is joined": {
			states["FS"], input(nobody, peer(Peer{Round: 1})), result{"next round", 0},
		},
		"earlier nodes retry first": {
			states["D"], input(nobody, peer(Peer{SteppedDown: true, Earlier: true})), result{"retry", timing.Turn},
		},
		"a later round moves no served client": {states["D"].with(inRound(1)), input(onlyOthers), result{"back up", 0}},
		"a partition's sides uncover in turn":  {states["L"], input(nobody, unheard, second), result{"uncover", 2 * lossTime}},
		"… later if the other may be off": {
			states["L"], input(nobody, func(in *Input) { in.Unheard = true }), result{"uncover", 5 * time.Second},
		},
		"… unless connections work": {
			states["L"], input(nobody, unheard, func(in *Input) { in.Connections = true }), result{},
		},
		"a lost route is proven by its own probes": {states["L"], input(served, delivered), result{"clear", lossTime}},
		"a firewall is not":                        {states["L"].with(arrived), input(served, delivered), result{}},
		"a standby may uncover again after an outage": {
			states["D"].with(func(m *Machine) { m.seen.uncoveredAt = start }), input(served, func(in *Input) { in.OtherScope = true }),
			result{"uncover", lossTime},
		},
		"… nor repaired by the network": {
			states["D"].with(arrived), input(served, func(in *Input) { in.Repairs.Session++ }), result{},
		},
		"a link that worked is not repaired by a flap": {
			states["D"].with(linkWorked), input(served, func(in *Input) { in.Repairs.Link++ }), result{},
		},
		"… but its router may be, by a new session": {
			states["D"].with(linkWorked), input(served, func(in *Input) { in.Repairs.Session++ }), result{"clear", 0},
		},
		"a proxy is repaired by its listener": {
			states["D"].with(arrived).with(lackedListener), input(served, listenerReturns), result{"clear", 0},
		},
		"… but a firewall is not": {states["D"].with(arrived), input(served, listenerReturns), result{}},
		"… unless the cause was lost in a restart": {
			state{Standby, Machine{StepDown: StepDown{Reason: "lost", Arrived: true}}}, input(served, listenerReturns), result{"clear", 0},
		},
		"a listener that is back gets its time": {
			states["A"], input(nobody, certain, func(in *Input) { in.ListenerReturnedAt = start }), result{"step down", timing.RecoveryNoticed},
		},
		"a firewall is repaired by the service": {
			states["D"].with(arrived), input(served, func(in *Input) { in.Repairs.Service++ }), result{"clear", 0},
		},
	} {
		what, after, _ := firstChange(tt.from, tt.in)
		if diff := cmp.Diff(tt.want, result{what, after}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestFailureThatFollowsCountsAgainstNone(t *testing.T) {
	lastResort := peer(Peer{Name: "b", Attempt: triedOnce, SteppedDown: true, Announces: true})
	betterLastResort := peer(Peer{Name: "b", Tried: true, Served: 1, SteppedDown: true, Announces: true})
	active := peer(Peer{Name: "b", Fit: true, Announces: true})
	lost := []cluster.ServicePort{{Port: 443}}
	losesPorts := peer(Peer{Name: "b", Fit: true, Announces: true, LostPorts: lost})
	filtered := peer(Peer{Name: "b", Fit: true, Announces: true, LostPorts: lost, ServesLostPorts: true})
	nextNode := peer(Peer{Name: "c", Fit: true, Announces: true})
	for name, tt := range map[string]struct {
		during *Input
		lasts  time.Duration
		after  *Input
		want   string
	}{
		"the last resort recovers":       {input(nobody, lastResort), 0, input(served, active), "clear"},
		"… and has yet to say so":        {input(nobody, lastResort), 0, input(served, lastResort), ""},
		"… from another fault":           {input(nobody, betterLastResort), 0, input(served, active), ""},
		"the next node ends the outage":  {input(nobody, lastResort, fitPeer), 0, input(served, nextNode), ""},
		"an unheard one does":            {input(nobody, failedPeer(0, true)), 0, input(served, fitPeer), ""},
		"probes return at the successor": {input(nobody, losesPorts), timing.LossNoticed, input(served, active), "clear"},
		"… as they do after any move":    {input(nobody, losesPorts), timing.LossNoticed - 1, input(served, active), ""},
		"… but had only been filtered":   {input(nobody, filtered), lossTime, input(served, active), ""},
	} {
		m, _, _ := Next(steppedDown(triedOnce), tt.during, start.Add(-tt.lasts))
		m, _, _ = Next(m, tt.during, start)
		m.Attempt.Next = ""
		if got, _, _ := firstChange(state{Standby, m}, tt.after); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestPartialFailureIsSearchedAgainOnlyOnNewEvidence(t *testing.T) {
	active := func(in *Input) { in.Role = Active }
	besideConnections := func(in *Input) { in.Connections = true }
	filtered := func(in *Input) { in.ProbesLost = true }
	partial := input(nobody, certain, active, filtered, besideConnections, fitPeer)
	for name, tt := range map[string]struct {
		pause     *Input
		lasts     time.Duration
		again     *Input
		stepsDown bool
	}{
		"nothing has changed":      {input(served, active, filtered), time.Minute, partial, false},
		"the probes have passed":   {input(served, active), time.Minute, partial, true},
		"it was long ago":          {input(served, active, filtered), timing.MaxRoundBackoff, partial, true},
		"an operator has asked":    {input(served, active, filtered, func(in *Input) { in.Retry = true }), time.Minute, partial, true},
		"the connections fail too": {input(served, active, filtered), time.Minute, input(nobody, certain, active, filtered, fitPeer), true},
	} {
		var m Machine
		now := start
		// hold applies an input at the beginning and at the end of a period.
		hold := func(in *Input, period time.Duration) {
			m, _, _ = Next(m, in, now)
			now = now.Add(period)
			m, _, _ = Next(m, in, now)
		}
		hold(input(nobody, certain, active, filtered, besideConnections, failedPeer(0, false)), time.Second)
		hold(input(served, active, filtered, reachedHere), lossTime)
		if m.SteppedDown() {
			t.Fatalf("%s: the last resort has not recovered", name)
		}
		hold(tt.pause, tt.lasts)
		hold(tt.again, 0)
		if m.SteppedDown() != tt.stepsDown {
			t.Errorf("%s: stepped down: %t, want %t", name, m.SteppedDown(), tt.stepsDown)
		}
	}
}

func TestTurnStartsAgainWhenTheQueueMoves(t *testing.T) {
	in := input(onlyOthers, func(in *Input) {
		in.Role = Standby
		in.Ahead = 3
	})
	m, _, _ := Next(Machine{}, in, start)
	in.Ahead = 1
	later := start.Add(time.Second)
	m, action, deadline := Next(m, in, later)
	want := later.Add(timing.Turn)
	if action.BackUp || !deadline.Equal(want) || m.Attempt.Next != cluster.StepBackup || !m.Attempt.NextAt.Equal(want) {
		t.Errorf("got %+v and %+v until %s, want a backup route at %s", m.Attempt, action, deadline, want)
	}
}

func TestRetryIsNotJudgedByTheEvidenceOfTheLastAttempt(t *testing.T) {
	for name, role := range map[string]Role{"it still hands over": Leaving, "it is the last resort": Active} {
		asked := input(nobody, certain, fitPeer, func(in *Input) {
			in.Role = role
			in.Retry = true
		})
		m, _, _ := Next(steppedDown(triedOnce), asked, start)
		if what, after, _ := firstChange(state{Active, m}, input(nobody, certain, fitPeer)); what != "step down" || after != lossTime {
			t.Errorf("%s: %q after %v, want a step-down after %v", name, what, after, lossTime)
		}
	}
}
