package services

import (
	"strings"
	"testing"
)

// parseView builds a node's view for service "s" from a short notation. The first letter is the fitness: u
// unknown, d out, k stuck, l drained, t trial, r ready.
//
// Then comes its own state: + announces and has converged, = is exported, ~ is not exported yet, * is active only
// because it started first, c has had no session yet, & has just started, $ announces as a last resort, : has rank
// 1, @ resumes, y is settling, p offers its proxy, n has no proxy. A digit is its term.
//
// Last come its peers' observations: ! heartbeat lost, ? routers have its route, x routers lost its route, % its
// route is in doubt, ^ overdue.
func parseView(text string) View {
	st := State{
		Fitness: map[byte]Fitness{'u': Unknown, 'd': Out, 'k': Stuck, 'l': Drained, 't': Trial, 'r': Ready}[text[0]],
		Code:    CodeHealthy, Evidence: "said so",
	}
	if st.Fitness < Ready {
		st.Reason.Code = map[Fitness]Code{Unknown: CodeNotChecked, Out: CodePoolDown, Stuck: CodeNoRouter,
			Drained: CodeStopping, Trial: CodeFailback}[st.Fitness]
	}
	v := View{Alive: true}
	for _, c := range text[1:] {
		switch c {
		case '+':
			st.Announcing = true
			st.Exported = true
			st.Converged = true
		case '=':
			st.Announcing = true
			st.Exported = true
		case '~':
			st.Announcing = true
		case '*':
			st.Young = true
		case ':':
			st.Rank = 1
		case '@':
			st.Resumes = true
		case '$':
			st.Keeps = true
		case 'p':
			st.OffersProxy = true
		case 'n':
			st.LacksProxy = true
		case 'y':
			st.Settling = true
		case 'c':
			st.Connecting = true
		case '&':
			v.Fresh = true
		case '!':
			v.Alive = false
			v.Lost = true
		case '?':
			st.Witness = SeesRoute
		case 'x':
			st.Witness = RouteGone
		case '%':
			st.Witness = RouteDoubtful
		case '^':
			st.Overdue = true
		default:
			st.Term = uint64(c - '0') //nolint:gosec // a digit
		}
	}
	v.Services = map[string]State{"s": st}
	return v
}

// rule is one row of the tables below.
type rule struct {
	name  string
	nodes string // "a1=r+ a2=r", in takeover order
	self  string
	set   []func(*Inputs, *Service)
	want  string // the elected nodes by rank, the verdict and its reason
}

func (r rule) run(t *testing.T) {
	if got := brief(r.decide()); got != r.want {
		t.Errorf("got %s, want %s", got, r.want)
	}
}

func (r rule) decide() Decision { return Decide(r.inputs()).Decisions[0] }

func (r rule) inputs() Inputs {
	in := Inputs{Self: r.self, Views: map[string]View{}, Certainty: Settled, Budget: -1}
	s := Service{Name: "s", Announcers: 1}
	for f := range strings.FieldsSeq(r.nodes) {
		name, says, _ := strings.Cut(f, "=")
		in.Nodes = append(in.Nodes, Node{Name: name, Site: strings.ToUpper(name[:1])})
		in.Views[name] = parseView(says)
		s.Order = append(s.Order, name)
	}
	for _, set := range r.set {
		set(&in, &s)
	}
	in.Services = []Service{s}
	return in
}

// A setting adjusts a row's inputs.
type setting = func(*Inputs, *Service)

func with(s ...setting) []setting { return s }

func never(_ *Inputs, s *Service)     { s.Sticky = true }
func keep(_ *Inputs, s *Service)      { s.KeepDown = true }
func perSite(_ *Inputs, s *Service)   { s.PerSite = true }
func quorum(in *Inputs, _ *Service)   { in.Quorum = true }
func settling(in *Inputs, _ *Service) { in.Certainty = Settling }

func covered(in *Inputs, _ *Service) { in.Covered = map[string]bool{"s": true} }

func waited(in *Inputs, _ *Service) {
	st := in.Views[in.Self].Services["s"]
	st.Waited = true
	in.Views[in.Self].Services["s"] = st
}

func announcers(n int) setting { return func(_ *Inputs, s *Service) { s.Announcers = n } }
func budget(n int) setting     { return func(in *Inputs, _ *Service) { in.Budget = n } }
func order(names ...string) setting {
	return func(_ *Inputs, s *Service) { s.Order = names }
}

// withOverrides adds operator overrides, oldest first: "drain a1", "drain @A", "drain s", "drain s a1", "pin a1",
// "freeze", "failback".
func withOverrides(words ...string) setting {
	return func(in *Inputs, _ *Service) {
		for i, text := range words {
			f := strings.Fields(text)
			w := Intent{Clock: uint64(i + 1)} //nolint:gosec // a few words
			switch w.Kind = map[string]IntentKind{"drain": Drain, "pin": Pin, "freeze": Freeze, "failback": Failback}[f[0]]; {
			case w.Kind == Pin:
				w.Service = "s"
				w.Node = f[1]
			case len(f) == 1:
			case f[1][0] == '@':
				w.Site = f[1][1:]
			case f[1] == "s":
				w.Service = "s"
				w.Node = strings.Join(f[2:], "")
			default:
				w.Node = f[1]
			}
			in.Intents = append(in.Intents, w)
		}
	}
}

// blame sets the failure domain of every node's failed checks.
func blame(on Dependency) setting {
	return func(in *Inputs, _ *Service) {
		for name := range in.Views {
			st := in.Views[name].Services["s"]
			st.Depends = on
			in.Views[name].Services["s"] = st
		}
	}
}

func refused(in *Inputs, _ *Service) {
	in.Refused = "the key is wrong"
	in.Routed = map[string]string{"s": "a1"}
}

// rejected has peers reject the node a2.
func rejected(unsynced bool) setting {
	return func(in *Inputs, _ *Service) {
		in.Refused = "its key is not trusted"
		in.Unsynced = unsynced
		st := in.Views["a2"].Services["s"]
		st.Limit(Stuck, Reason{Code: CodeRefused, Evidence: in.Refused})
		in.Views["a2"].Services["s"] = st
	}
}

// isolated makes a2 the local node, with no reachable peer.
func isolated(in *Inputs, s *Service) {
	in.Certainty = Isolated
	in.Nodes = append(in.Nodes, Node{Name: "a2", Site: "A"})
	in.Views["a2"] = parseView("r")
	s.Order = append(s.Order, "a2")
}

// TestRules covers the election rules. a1 and a2 are in site A, b1 and b2 in site B.
func TestRules(t *testing.T) {
	for _, tt := range []rule{
		{"the main node fails, the next of the site takes over", "a1=d a2=r b1=r", "a2", nil, "[a2:0] announce chosen"},
		{"the site fails, the other site takes over", "a1=d a2=d b1=r", "b1", nil, "[b1:0] announce chosen"},
		{"a node that is out never waits", "a1=d+ a2=r", "a1", nil, "[a2:0] withdraw pool-down"},

		{"a rejected node takes nothing over", "a2=r b1=r+", "a2", []setting{rejected(false)}, "[b1:0] withdraw gossip-refused"},
		{"… unless no peer can serve", "a2=r b1=d", "a2", []setting{rejected(false)}, "[a2:0] announce chosen"},
		{"… and it knows what is drained", "a2=r b1=d", "a2", []setting{rejected(true)}, "[a2:0] withdraw gossip-refused"},

		{"make before break: the holder waits for the returning main node", "a1=r a2=r+", "a2", nil, "[a1:0] hold handover"},
		{"… also while that has announced and is not exported yet", "a1=r~ a2=r+", "a2", nil, "[a1:0] hold handover"},
		{"… and until every router leads there", "a1=r= a2=r+", "a2", nil, "[a1:0] hold handover"},
		{"… and leaves then", "a1=r+ a2=r+", "a2", nil, "[a1:0] withdraw better-node"},
		{"two are to take over: the holder waits for both", "a1=r+ a2=r~ b1=r+", "b1", with(announcers(2)), "[a1:0 a2:1] hold handover"},
		{"a second one that is stuck is not waited for", "a1=r+ a2=k~ b1=t+", "b1", with(announcers(2)), "[a1:0 b1:1] announce chosen"},

		{"one whose route does not get out is passed over", "a1=r~^ a2=r b1=r+", "b1", nil, "[a2:0] hold handover"},
		{"… or the holder is chosen again", "a1=r~^ a2=r+", "a2", nil, "[a2:0] announce chosen"},
		{"… and it leaves itself when the holder is there", "a1=k~ a2=r+", "a1", nil, "[a2:0] withdraw no-router"},
		{"a healthy node on trial comes before one without a router", "a1=k+ a2=t", "a2", nil, "[a2:0] announce chosen"},
		{"… and that one stays until the other is exported", "a1=k+ a2=t~", "a1", nil, "[a2:0] hold handover"},
		{"nobody has a router: the holder goes on", "a1=k a2=k+", "a2", nil, "[a2:0] announce chosen"},

		{"two without a router: who was in the routers last waits for the earlier", "a1=k~1 a2=k+2", "a2", nil, "[a1:0] hold handover"},

		{"the returning main node is only on trial", "a1=t a2=r+", "a2", nil, "[a2:0] announce chosen"},
		{"all on trial: nothing is gained by moving", "a1=t a2=t+", "a2", nil, "[a2:0] announce chosen"},
		{"failback never: a healthy holder keeps it", "a1=r a2=r+", "a2", with(never), "[a2:0] announce chosen"},
		{"failback never: after a cold start the order counts, not who came up first", "a1=r* a2=r+*", "a2", with(never), "[a1:0] hold handover"},
		{"failback never: … also one that only gossip lost", "a1=r a2=r+!?", "a1", with(never), "[a2:0] withdraw better-node"},
		{"failback never: an unhealthy holder does not", "a1=r a2=d+", "a1", with(never), "[a1:0] announce chosen"},
		{"failback never: after a partition the earlier holder keeps it", "a1=r+5 a2=r+4", "a2", with(never), "[a2:0] announce chosen"},
		{"two holders that are on trial: the earlier one", "a1=t+5 a2=t+4", "a1", nil, "[a2:0] withdraw failback-hold"},
		{"two announcers: a node that comes back is second", "a1=t+ a2=r+", "a1", with(announcers(2)), "[a2:0 a1:1] announce chosen"},
		{"a holder that the order no longer names stays until another is exported", "a1=r a2=r b1=r+", "b1",
			with(order("a1", "a2")), "[a1:0] hold handover"},
		{"… also when that is on trial", "a1=t+ b1=r+", "b1", with(order("a1"), waited), "[a1:0] withdraw not-in-order"},
		{"… and serves while nobody else can", "a1=d b1=r+", "b1", with(order("a1")), "[b1:0] announce chosen"},
		{"… and others see it, too", "a1=d b1=r+", "a1", with(order("a1")), "[b1:0] withdraw pool-down"},

		{"pinned goes first", "a1=r+ a2=r", "a2", with(withOverrides("pin a2")), "[a2:0] announce pinned"},
		{"pinned to a node that is out changes nothing", "a1=r+ a2=d", "a1", with(withOverrides("pin a2")), "[a1:0] announce chosen"},
		{"a pin never darkens: pinned to a node whose route does not get out", "a1=r+ a2=r~^", "a1",
			with(withOverrides("pin a2")), "[a1:0] announce chosen"},
		{"a drained node holds until the next leads every router", "a1=r+ a2=r=", "a1", with(withOverrides("drain a1")), "[a2:0] hold handover"},
		{"… and for drain_time", "a1=r+ a2=r+", "a1", with(withOverrides("drain a1")), "[a2:0] hold drained"},
		{"… and then leaves", "a1=r+ a2=r+", "a1", with(withOverrides("drain a1"), waited), "[a2:0] withdraw drained"},
		{"a drained node serves when nobody else can", "a1=r+ a2=d", "a1", with(withOverrides("drain a1")), "[a1:0] announce chosen"},
		{"… also when the other has no router", "a1=k a2=r+", "a2", with(withOverrides("drain a2")), "[a2:0] announce chosen"},
		{"drained on one node only", "a1=r+ a2=r", "a2", with(withOverrides("drain s a1")), "[a2:0] announce chosen"},
		{"a drained site goes to the other", "a1=r+ a2=r b1=r", "b1", with(withOverrides("drain @A")), "[b1:0] announce chosen"},
		{"a drained node leaves where all announce, too", "a1=r+ a2=r+ b1=r+", "a2", with(announcers(0), withOverrides("drain a2"), waited),
			"[a1:0 b1:1] withdraw drained"},
		{"… and where no more are left than should announce", "a1=r+ a2=r+", "a2",
			with(announcers(2), withOverrides("drain a2"), waited), "[a1:0] withdraw drained"},
		{"… and a whole site where the other serves", "a1=r+ a2=r b1=r+ b2=r", "a1",
			with(perSite, withOverrides("drain @A"), waited), "[b1:0] withdraw drained"},
		{"… but not before that is exported", "a1=r+ a2=r b1=r~ b2=r", "a1", with(perSite, withOverrides("drain @A")), "[b1:0] hold handover"},
		{"… and stays where it does not", "a1=r+ a2=r b1=d b2=d", "a1", with(perSite, withOverrides("drain @A")), "[a1:0] announce chosen"},
		{"a daemon that is being stopped hands over", "a1=l+ a2=t", "a1", nil, "[a2:0] hold handover"},
		{"… also to one that an operator drains", "a1=l+ a2=r", "a2", with(withOverrides("drain a2")), "[a2:0] announce chosen"},
		{"… although it is pinned and frozen", "a1=l+ a2=r+", "a1", with(withOverrides("pin a1", "freeze"), waited), "[a2:0] withdraw stopping"},
		{"a drained service leaves everywhere, after drain_time", "a1=r+ a2=r", "a1", with(withOverrides("drain s")), "[] hold drained"},
		{"… and is then withdrawn", "a1=r+ a2=r", "a1", with(withOverrides("drain s"), waited), "[] withdraw drained"},
		{"… also one that all_down keeps", "a1=d+ a2=d", "a1", with(keep, withOverrides("drain s")), "[] withdraw pool-down"},
		{"… or that the brake holds", "a1=d+ a2=d", "a1", with(budget(0), withOverrides("drain s")), "[] withdraw pool-down"},
		{"… and a pin does not bring it back", "a1=r a2=r", "a1", with(withOverrides("drain s", "pin a1")), "[] withdraw drained"},

		{"frozen: nothing that serves is displaced", "a1=r a2=t+", "a2", with(withOverrides("freeze")), "[a2:0] announce chosen"},
		{"frozen: a failure still moves", "a1=r a2=d+", "a1", with(withOverrides("freeze")), "[a1:0] announce chosen"},
		{"frozen: lost routers still move it", "a1=t a2=k+", "a1", with(withOverrides("freeze")), "[a1:0] announce chosen"},
		{"frozen: a second that is fitter stays second", "a1=t+ a2=r+:", "a2",
			with(announcers(2), withOverrides("freeze")), "[a1:0 a2:1] announce chosen"},
		{"the later word wins: drained after a freeze", "a1=r+ a2=r", "a2", with(withOverrides("freeze", "drain a1")), "[a2:0] announce chosen"},
		{"… frozen after a drain", "a1=r+ a2=r", "a1", with(withOverrides("drain a1", "freeze")), "[a1:0] announce chosen"},
		{"… drained after a pin", "a1=r+ a2=r", "a2", with(withOverrides("pin a1", "drain a1")), "[a2:0] announce chosen"},
		{"… pinned after a drain", "a1=r a2=r+", "a1", with(withOverrides("drain a1", "pin a1")), "[a1:0] announce pinned"},
		{"… pinned after a freeze", "a1=r a2=r+", "a1", with(withOverrides("freeze", "pin a1")), "[a1:0] announce pinned"},
		{"… frozen after a pin", "a1=r a2=r+", "a2", with(withOverrides("pin a1", "freeze")), "[a2:0] announce chosen"},
		{"… the last of two pins", "a1=r a2=r", "a2", with(withOverrides("pin a1", "pin a2")), "[a2:0] announce pinned"},
		{"… failback after a freeze", "a1=r a2=r+", "a1", with(withOverrides("freeze", "failback")), "[a1:0] announce chosen"},

		{"all out: withdraw", "a1=d+ a2=d", "a1", nil, "[] withdraw pool-down"},
		{"all out: keep", "a1=d+ a2=d", "a1", with(keep), "[] announce kept-down"},
		{"all out: keep, but not a second one", "a1=d+$ a2=d+", "a2", with(keep), "[] withdraw better-node"},
		{"… which goes on until the first says that it does", "a1=d+ a2=d+", "a2", with(keep), "[] hold kept-down"},
		{"… and is in the routers for long enough", "a1=d=$ a2=d+:", "a2", with(keep), "[] hold kept-down"},
		{"… and of two that do, one", "a1=d+$ a2=d+$", "a2", with(keep), "[] withdraw better-node"},
		{"… not the one that only says so", "a1=d~$ a2=d+", "a2", with(keep), "[] announce kept-down"},
		{"keep: a holder that is out goes on until the next leads every router", "a1=d+ a2=r=", "a1", with(keep), "[a2:0] hold handover"},
		{"keep: … and for drain_time, for that may be about to find out the same", "a1=d+ a2=r+", "a1", with(keep), "[a2:0] hold handover"},
		{"keep: … and then leaves", "a1=d+ a2=r+", "a1", with(keep, waited), "[a2:0] withdraw pool-down"},
		{"keep: the holder whose route is in the routers goes on", "a1=d~ a2=d+", "a2", with(keep), "[] announce kept-down"},
		{"… not one whose route every router lost", "a1=d+x a2=d+:", "a2", with(keep), "[] announce kept-down"},
		{"keep: the last holder goes on after its restart", "a1=d a2=d3@", "a2", with(keep), "[] announce kept-down"},
		{"… where nobody has taken over", "a1=d+4 a2=d3@", "a2", with(keep), "[] withdraw better-node"},
		{"… and nobody held it later", "a1=d4@ a2=d3@", "a2", with(keep), "[] withdraw better-node"},
		{"… and only what is kept", "a1=d a2=d3@", "a2", nil, "[] withdraw pool-down"},
		{"… and not what somebody can serve", "a1=r a2=d3@", "a2", with(keep, budget(0), blame(DependsShared)), "[a1:0] withdraw pool-down"},
		{"… nor what an operator drained", "a1=d a2=d3@", "a2", with(keep, withOverrides("drain s")), "[] withdraw pool-down"},
		{"the brake does not count a node that only resumes", "a1=d3@ a2=d~", "a2", with(budget(0), blameOf("a2", DependsShared)),
			"[] announce brake"},
		{"keep: a node that never announced is not kept", "a1=d a2=d", "a2", with(keep), "[] withdraw pool-down"},
		{"all out from the start: nobody to keep it", "a1=d a2=d", "a1", with(keep), "[] withdraw pool-down"},

		{"the brake holds what fails everywhere", "a1=d+ a2=d", "a1", with(budget(0)), "[] announce brake"},
		{"the brake holds the last holder only", "a1=d+ a2=d~", "a2", with(budget(0)), "[] withdraw better-node"},
		{"… and none that leaves for a reason of its own", "a1=d+ a2=d+", "a2",
			with(budget(0), blameOf("a1", DependsLocal)), "[] announce brake"},
		{"… and nobody begins to announce for it", "a1=d a2=d", "a1", with(budget(0)), "[] withdraw pool-down"},
		{"with a brake: what fails here only waits for the next", "a1=d+ a2=r", "a1", with(budget(1)), "[a2:0] hold handover"},
		{"the brake never holds what fails here only", "a1=d+ a2=r+", "a1", with(budget(0)), "[a2:0] withdraw pool-down"},
		{"the brake never holds what is marked local, though it fails everywhere", "a1=d+ a2=d", "a1",
			with(blame(DependsLocal), budget(0)), "[] withdraw pool-down"},
		{"… nor does that wait for the next", "a1=d+ a2=r", "a1", with(blame(DependsLocal), budget(1)), "[a2:0] withdraw pool-down"},
		{"the brake holds what is marked shared, though others can serve still", "a1=d+ a2=r+", "a1",
			with(blame(DependsShared), budget(0)), "[a2:0] hold brake"},
		{"… and lets it leave within the budget", "a1=d+ a2=r+", "a1", with(blame(DependsShared), budget(1)), "[a2:0] withdraw pool-down"},
		{"… and always without a brake", "a1=d+ a2=r+", "a1", with(blame(DependsShared)), "[a2:0] withdraw pool-down"},

		{"settling: nothing new is announced", "a1=r a2=r", "a1", with(settling), "[a1:0] undecided settling"},
		{"settling: what is announced stays", "a1=r+ a2=r", "a1", with(settling), "[a1:0] announce chosen"},
		{"isolated: anycast tolerates two holders", "a1=r!", "a2", with(isolated), "[a2:0] announce chosen"},
		{"isolated with quorum: a minority takes over nothing new", "a1=r!", "a2", with(isolated, quorum), "[a2:0] withdraw no-quorum"},
		{"a majority takes over", "a1=r! a2=r b1=r", "a2", with(quorum), "[a2:0] announce chosen"},
		{"a node with a wrong key takes over nothing that the routers show", "a1=r!", "a2", with(isolated, refused),
			"[a2:0] withdraw gossip-refused"},
		{"… but what they do not show", "a1=r!", "a2",
			with(isolated, refused, func(in *Inputs, _ *Service) { in.Routed = nil }), "[a2:0] announce chosen"},
		{"cold start: the second waits for the first to finish checking", "a1=u& a2=r&", "a2", nil, "[a2:0] undecided settling"},
		{"… and to establish its first session", "a1=kc&~ a2=r&", "a2", nil, "[a2:0] undecided settling"},
		{"… and to learn whether its hold-down applies", "a1=ty& a2=r&", "a2", nil, "[a2:0] undecided settling"},
		{"… not for a session that was lost", "a1=k&~ a2=r&", "a2", nil, "[a2:0] announce chosen"},
		{"… but only for that", "a1=t& a2=r&", "a2", nil, "[a2:0] announce chosen"},
		{"… and not for one that is behind it", "a1=r& a2=u&", "a1", nil, "[a1:0] announce chosen"},
		{"… and not once it has settled", "a1=u& a2=r", "a2", nil, "[a2:0] announce chosen"},
		{"a restart of the first: the second does not wait", "a1=u a2=r&", "a2", nil, "[a2:0] announce chosen"},

		{"gossip lost the holder, the routers see it: nothing moves", "a1=r+!? a2=r", "a2", nil, "[a1:0] withdraw better-node"},
		{"gossip lost the holder, the routers abstain: it moves", "a1=r+! a2=r", "a2", nil, "[a2:0] announce chosen"},
		{"the routers lost the holder's route: it moves at once", "a1=r+x a2=t", "a2", nil, "[a2:0] announce chosen"},
		{"the route is doubtful: who took over stays behind it", "a1=r+% a2=r+", "a2", nil, "[a1:0] hold handover"},
		{"… and takes nothing over that it does not announce", "a1=r+% a2=r", "a2", nil, "[a1:0] withdraw better-node"},
		{"the routers never had the route of a node that does not announce", "a1=rx a2=r", "a1", nil, "[a1:0] announce chosen"},

		{"per site: each has its own holder", "a1=r+ a2=r b1=r b2=r", "b1", with(perSite), "[a1:0 b1:0] announce chosen"},
		{"per site: a handover waits for no other site", "a1=r+ a2=r+ b1=r~", "a2", with(perSite), "[a1:0 b1:0] withdraw better-node"},
		{"DNS cover releases only the drained node", "a1=r+ a2=r+", "a1", with(covered, withOverrides("drain a2")), "[a1:0] announce chosen"},
		{"… even as the last one", "a1=r+", "a1", with(covered, withOverrides("drain a1")), "[] withdraw drained"},
		{"per site: a site without a healthy node has none", "a1=r+ a2=r b1=d+ b2=d", "b1", with(perSite), "[a1:0] withdraw pool-down"},
	} {
		t.Run(tt.name, tt.run)
	}
}

func blameOf(node string, on Dependency) setting {
	return func(in *Inputs, _ *Service) {
		st := in.Views[node].Services["s"]
		st.Depends = on
		in.Views[node].Services["s"] = st
	}
}

func TestAutoOrder(t *testing.T) {
	nodes := []Node{{Name: "a1", Site: "A"}, {Name: "a2", Site: "A"}, {Name: "a3", Site: "A"},
		{Name: "b1", Site: "B"}, {Name: "b2", Site: "B"}}
	mains := map[string]int{}
	for _, s := range []string{"atm", "pos", "counter", "esign", "loans", "cards", "fx", "mobile", "swift", "cheque"} {
		order := AutoOrder(s, "b2", nodes)
		if len(order) != 5 || order[0] != "b2" || order[1] != "b1" {
			t.Errorf("%s: %v does not begin with the main node and its site", s, order)
		}
		for _, main := range []string{"", "a1"} {
			order := AutoOrder(s, main, nodes)
			if order[0][0] != order[1][0] || (main != "" && order[0] != main) {
				t.Errorf("%s: %v leaves the site of its main node (%q) at once", s, order, main)
			}
		}
		mains[AutoOrder(s, "", nodes)[0]]++
		without := AutoOrder(s, "b2", append(append([]Node{}, nodes[:1]...), nodes[2:]...))
		var rest []string
		for _, n := range order {
			if n != "a2" {
				rest = append(rest, n)
			}
		}
		if strings.Join(without, " ") != strings.Join(rest, " ") {
			t.Errorf("%s: taking a2 away moved others: %v, before %v", s, without, order)
		}
	}
	if len(mains) < 4 {
		t.Errorf("ten services have their main nodes on %v", mains)
	}
}
