package clients

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
)

const lossTime = 2 * time.Second

var (
	address = netip.MustParsePrefix("10.255.0.10/32")
	service = &config.Service{VIPs: []netip.Prefix{address}, Ports: []int{8583, 443}, UDPPorts: []int{514}}
)

// period is a report that repeats for a time.
type period struct {
	length time.Duration
	port   clientwatch.PortReport
}

type counts = clientwatch.PortReport

const once = clientwatch.Interval

// report has probes arriving at every port.
func report(port clientwatch.Port, seen counts, connections bool) clientwatch.Report {
	return clientwatch.Report{
		Packets: true, Connections: connections, Ports: map[clientwatch.Port]counts{port: seen},
		Senders: map[clientwatch.Port]clientwatch.Senders{{Number: 8583}: clientwatch.Probes, {Number: 443}: clientwatch.Probes},
	}
}

func watched(conf *config.Service, port clientwatch.Port, connections bool, periods ...period) (*Watch, *timing.Clock) {
	w := new(Watch)
	now := time.Unix(1e9, 0)
	w.Set(clientwatch.Packets, conf, now, lossTime)
	for _, p := range periods {
		for range p.length / clientwatch.Interval {
			now = now.Add(clientwatch.Interval)
			w.Observe(address, report(port, p.port, connections), now)
		}
	}
	return w, new(timing.At(now))
}

func TestVerdicts(t *testing.T) {
	busy := period{time.Minute, counts{Completed: 2}}
	failing := counts{Failed: 1, Ignored: true, Working: 6}
	answered := counts{Failed: 1, Working: 6}
	unseen := counts{Failed: 1, Direct: true, Working: 6}
	ignored := counts{Failed: 1, Ignored: true}
	full := counts{Failed: 1, Ignored: true, QueueFull: true}
	for name, tt := range map[string]struct {
		periods []period
		want    cluster.ClientVerdict
		seen    string
	}{
		"busy":                  {[]period{busy}, cluster.ClientsServed, "port 8583: 40 of 40 new connections completed in 2 s"},
		"served long ago":       {[]period{busy, {time.Hour, counts{}}}, cluster.ClientsServed, "port 8583: no new connection in 2 s"},
		"served beside a flood": {[]period{{time.Minute, counts{Completed: 1, Failed: 999}}}, cluster.ClientsServed, ""},
		"only old ones": {
			[]period{{time.Minute, counts{Working: 1}}}, cluster.ClientsUnknown, "port 8583: no new connection in 2 s; 1 old one works",
		},
		"new ones fail": {
			[]period{{1400 * time.Millisecond, failing}}, cluster.ClientsFailing,
			"port 8583: 0 of 14 new connections completed in 1.4 s; 6 old ones work",
		},
		"a blip":                     {[]period{busy, {1900 * time.Millisecond, failing}}, cluster.ClientsServed, ""},
		"longer than loss_time":      {[]period{busy, {lossTime, failing}}, cluster.ClientsFailing, ""},
		"failed long ago":            {[]period{{lossTime, failing}, {time.Hour, counts{}}}, cluster.ClientsFailing, ""},
		"repaired":                   {[]period{{lossTime, failing}, {once, counts{Completed: 1}}}, cluster.ClientsServed, ""},
		"a scanner that is answered": {[]period{{time.Minute, answered}}, cluster.ClientsUnknown, ""},
		"direct, one scan":           {[]period{{once, unseen}, {time.Minute, counts{}}}, cluster.ClientsUnknown, ""},
		"direct, two scans":          {[]period{{once, unseen}, {time.Minute, counts{}}, {once, unseen}}, cluster.ClientsUnknown, ""},
		"direct, a repeated SYN":     {[]period{{once, unseen}, {time.Second, counts{}}, {once, unseen}}, cluster.ClientsFailing, ""},
		"one refusal":                {[]period{{once, counts{Refused: 1}}}, cluster.ClientsFailing, ""},
		"the listener is back": {
			[]period{{once, counts{Refused: 1, Listener: clientwatch.NoListener}}, {once, counts{Listener: clientwatch.Listens}}},
			cluster.ClientsUnknown, "",
		},
		"one lost packet":      {[]period{{3 * once, counts{Stalled: 1}}, {time.Minute, counts{}}}, cluster.ClientsUnknown, ""},
		"one terminal of many": {[]period{{time.Minute, counts{Stalled: 1, Working: 1}}}, cluster.ClientsUnknown, ""},
		"an ignored SYN":       {[]period{{once, ignored}}, cluster.ClientsFailing, ""},
		"an ignored terminal":  {[]period{{once, counts{Stalled: 1, Ignored: true}}}, cluster.ClientsFailing, ""},
		"an ignored SYN, late": {[]period{{once, counts{Working: 1}}, {time.Hour, counts{}}, {once, ignored}}, cluster.ClientsFailing, ""},
		"ignored, and full":    {[]period{{once, full}}, cluster.ClientsOverloaded, ""},
		"terminals retransmit": {
			[]period{{time.Second, counts{Stalled: 6}}}, cluster.ClientsFailing, "port 8583: no new connection in 1 s; 6 old ones get no answer",
		},
		"a slow server":          {[]period{{time.Minute, counts{Waiting: 6}}}, cluster.ClientsUnknown, ""},
		"full, with quiet ones":  {[]period{{lossTime, full}}, cluster.ClientsOverloaded, ""},
		"full, because it hangs": {[]period{{lossTime, counts{Failed: 1, Waiting: 6, QueueFull: true}}}, cluster.ClientsFailing, ""},
		"full": {
			[]period{{lossTime, counts{Failed: 1, Ignored: true, Working: 6, Waiting: 90, QueueFull: true}}}, cluster.ClientsOverloaded,
			"port 8583: 0 of 20 new connections completed in 2 s; 6 old ones work; the accept queue is full",
		},
		"full no more": {[]period{{lossTime, full}, {time.Minute, counts{}}}, cluster.ClientsUnknown, ""},
		"full, then dropped": {
			[]period{{lossTime, full}, {2 * lossTime, ignored}}, cluster.ClientsFailing, "",
		},
	} {
		w, clock := watched(service, clientwatch.Port{Number: 8583}, true, tt.periods...)
		got := w.evidence(Loss{VIP: address, Ports: []uint16{8583}}, clock.Now)[0]
		if got.Verdict != tt.want || (tt.seen != "" && got.String() != tt.seen) {
			t.Errorf("%s: %s (%s), want %s (%s)", name, got.Verdict, got, tt.want, tt.seen)
		}
	}
}

func TestTerminalsThatBackedOffBeforeTheWatch(t *testing.T) {
	unanswered := counts{Unanswered: 6, Listener: clientwatch.Listens}
	for name, tt := range map[string]struct {
		periods []period
		stalled int
		want    cluster.ClientVerdict
	}{
		"their data is ignored":       {[]period{{time.Second, unanswered}}, 6, cluster.ClientsFailing},
		"only for a moment":           {[]period{{once, unanswered}}, 6, cluster.ClientsUnknown},
		"one stray segment":           {[]period{{time.Second, counts{Unanswered: 1, Listener: clientwatch.Listens}}}, 0, cluster.ClientsUnknown},
		"replies may bypass the host": {[]period{{time.Second, counts{Unanswered: 6}}}, 0, cluster.ClientsUnknown},
		"a terminal has worked":       {[]period{{once, counts{Working: 1}}, {time.Second, unanswered}}, 0, cluster.ClientsUnknown},
	} {
		w, clock := watched(service, clientwatch.Port{Number: 8583}, true, tt.periods...)
		got := w.evidence(Loss{VIP: address, Ports: []uint16{8583}}, clock.Now)[0]
		if got.Verdict != tt.want || got.Stalled != tt.stalled {
			t.Errorf("%s: %s (%s), want %s with %d stalled connections", name, got.Verdict, got, tt.want, tt.stalled)
		}
	}
}

func TestUnlistedPortMayIgnoreAClient(t *testing.T) {
	w, clock := watched(&config.Service{VIPs: service.VIPs}, clientwatch.Port{}, true, period{once, counts{Failed: 1, Ignored: true}})
	if got := w.evidence(Loss{VIP: address}, clock.Now)[0]; got.Verdict != cluster.ClientsUnknown {
		t.Errorf("%s (%s), want unknown", got.Verdict, got)
	}
}

// A rule set may lose the line of one address family or one port, and keep the others.
func TestConnectionsSpeakOnlyForTheirOwnPort(t *testing.T) {
	second := netip.MustParsePrefix("2001:db8::10/128")
	conf := &config.Service{VIPs: []netip.Prefix{address, second}, Ports: service.Ports}
	served := target{address, clientwatch.Port{Number: 8583}}
	for failing, moves := range map[target]bool{served: false, {second, served.port}: true, {address, clientwatch.Port{Number: 443}}: true} {
		w, clock := watched(conf, served.port, true)
		in := Situation{Announcing: true, Suspected: conf.VIPs, Settled: true}
		for _, vip := range conf.VIPs {
			in.Losses = append(in.Losses, Loss{VIP: vip, Ports: []uint16{8583, 443}, Confirmed: true})
		}
		w.Decide(clock, &in)
		w.Observe(served.vip, report(served.port, counts{Completed: 1}, true), clock.Now)
		clock.Now = clock.Now.Add(time.Minute)
		w.Observe(failing.vip, report(failing.port, counts{Failed: 1, Ignored: true}, true), clock.Now)
		if got := w.Decide(clock, &in); (len(got.Failed) > 0) != moves {
			t.Errorf("an attempt at %v is dropped: %+v, want a move: %t", failing, got, moves)
		}
	}
}

func TestOnlyTheClientsOfASuspectedVIPAnswerTheSuspicion(t *testing.T) {
	other := netip.MustParsePrefix("10.255.0.11/32")
	port := clientwatch.Port{Number: 8583}
	conf := &config.Service{VIPs: []netip.Prefix{address, other}, Ports: []int{8583}}
	for suspected, stays := range map[netip.Prefix]bool{address: true, other: false} {
		w, clock := watched(conf, port, true, period{lossTime, counts{Completed: 1}})
		w.Observe(other, report(port, counts{Refused: 1}, false), clock.Now)
		got := w.Decide(clock, &Situation{Losses: []Loss{{VIP: address}, {VIP: other}}, Suspected: []netip.Prefix{suspected}})
		if got.Stays != stays {
			t.Errorf("%s is suspected: %+v, want it to stay: %t", suspected, got, stays)
		}
	}
}

func TestSilentPort(t *testing.T) {
	const probes, clients, nobody = clientwatch.Probes, clientwatch.Clients, clientwatch.Senders(0)
	type phase struct {
		length  time.Duration
		senders clientwatch.Senders
		working int
	}
	port := clientwatch.Port{Number: 8583}
	for name, tt := range map[string]struct {
		active int // before the watch; -1 if it had no connection
		phases []phase
		cutOff bool
	}{
		"was busy":                      {6, []phase{{once, nobody, 0}}, true},
		"was busy, and still is":        {6, []phase{{once, clients, 0}, {time.Hour, nobody, 0}}, false},
		"was busy, and probes arrive":   {6, []phase{{time.Hour, probes, 0}}, false},
		"has no clients":                {-1, []phase{{time.Hour, nobody, 0}}, false},
		"was quiet":                     {1, []phase{{timing.ClientSilence - once, nobody, 0}}, false},
		"was quiet, and stays silent":   {1, []phase{{timing.ClientSilence, nobody, 0}}, true},
		"was quiet, and a client sends": {1, []phase{{5 * time.Second, nobody, 0}, {once, clients, 1}, {time.Hour, nobody, 0}}, false},
		"busy behind the host's filter": {0, []phase{{time.Minute, probes | clients, 6}, {lossTime, nobody, 0}}, true},
		"a router begins to drop only the probes": {
			0, []phase{{time.Minute, probes | clients, 6}, {timing.RecoveryNoticed + once, clients, 6}, {time.Hour, nobody, 0}}, false,
		},
		"a blip behind that filter": {0, []phase{{time.Minute, probes | clients, 6}, {lossTime - once, nobody, 0}}, false},
	} {
		w, clock := watched(service, port, true)
		active := map[clientwatch.Port]clientwatch.Established{port: {All: tt.active + 1, Active: tt.active}}
		for _, p := range tt.phases {
			for range p.length / once {
				clock.Now = clock.Now.Add(once)
				r := report(port, counts{Working: p.working}, true)
				r.Senders[port] = p.senders
				r.Before = active
				active = nil
				w.Observe(address, r, clock.Now)
			}
		}
		if got := w.evidence(Loss{VIP: address, Ports: []uint16{8583}}, clock.Now)[0]; (got.Verdict == cluster.ClientsCutOff) != tt.cutOff {
			t.Errorf("%s: %s, want cut off: %t", name, got.Verdict, tt.cutOff)
		}
	}
}

func TestPortOutsideTheSampleIsNotCutOff(t *testing.T) {
	port := clientwatch.Port{Number: 8583}
	for sampled, want := range map[bool]cluster.ClientVerdict{false: cluster.ClientsCutOff, true: cluster.ClientsUnknown} {
		w, clock := watched(service, port, true)
		r := report(port, counts{Sampled: sampled}, true)
		r.Senders[port] = 0
		r.Before = map[clientwatch.Port]clientwatch.Established{port: {All: 6, Active: 6}}
		w.Observe(address, r, clock.Now)
		if got := w.evidence(Loss{VIP: address, Ports: []uint16{8583}}, clock.Now)[0].Verdict; got != want {
			t.Errorf("sampled: %t; got %s, want %s", sampled, got, want)
		}
	}
}

func TestWatchOutlastsAReloadOnlyWithTheSameVIPsAndPorts(t *testing.T) {
	other := netip.MustParsePrefix("10.255.0.11/32")
	for name, tt := range map[string]struct {
		change func(*config.Service)
		want   bool
	}{
		"unchanged":    {func(*config.Service) {}, true},
		"another VIP":  {func(c *config.Service) { c.VIPs = []netip.Prefix{other} }, false},
		"a second VIP": {func(c *config.Service) { c.VIPs = []netip.Prefix{address, other} }, false},
		"fewer ports":  {func(c *config.Service) { c.UDPPorts = nil }, false},
	} {
		w, _ := watched(service, clientwatch.Port{}, true)
		conf := *service
		tt.change(&conf)
		if got := w.Covers(&conf); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func TestDecisions(t *testing.T) {
	tcp := clientwatch.Port{Number: 8583}
	udp := clientwatch.Port{Number: 514, UDP: true}
	other := clientwatch.Port{}
	noPorts := &config.Service{VIPs: service.VIPs}
	goes := Decision{Failed: service.VIPs}
	drops := Decision{Failed: service.VIPs, Dropped: true}
	dropped := counts{Failed: 1, Ignored: true}
	stays := Decision{Stays: true, Serves: true}
	for name, tt := range map[string]struct {
		conf        *config.Service
		port        clientwatch.Port
		seen        counts
		connections bool
		change      func(*Situation)
		want        Decision
	}{
		"failing":                   {service, tcp, dropped, true, nil, drops},
		"failing, and no suspicion": {service, tcp, dropped, true, func(s *Situation) { s.Suspected = nil }, drops},
		"failing UDP":               {service, udp, dropped, true, func(s *Situation) { s.Losses[0].Ports = []uint16{443} }, goes},
		"an unconfirmed loss":       {service, tcp, dropped, true, func(s *Situation) { s.Losses[0].Confirmed = false }, Decision{}},
		"a new route":               {service, tcp, dropped, true, func(s *Situation) { s.Settled = false }, Decision{}},
		"a flood at a working port": {service, tcp, counts{Failed: 999}, true, func(s *Situation) { s.Losses[0].Ports = []uint16{443} }, stays},
		"an unlisted port fails":    {service, other, dropped, true, nil, stays},
		"an unlisted port is used":  {service, other, counts{Completed: 1}, false, nil, stays},
		"no ports, and failing":     {noPorts, other, dropped, true, nil, drops},
		"no ports, and a scan":      {noPorts, other, counts{Refused: 1}, true, nil, stays},
		"served":                    {service, tcp, counts{Completed: 1}, false, nil, Decision{Stays: true, Serves: true, Proven: true}},
		"nothing to lose":           {service, tcp, counts{}, false, nil, Decision{}},
		"an idle member":            {service, tcp, counts{}, false, func(s *Situation) { s.SharesFlows = true }, stays},
		"closed everywhere": {
			service, tcp, counts{Refused: 1}, true, func(s *Situation) { s.Standbys.NoneListens = []uint16{8583} }, Decision{Stays: true},
		},
		"closed everywhere, and nothing to lose": {
			service, tcp, counts{Refused: 1}, false, func(s *Situation) { s.Standbys.NoneListens = []uint16{8583} }, goes,
		},
	} {
		w, clock := watched(tt.conf, tt.port, tt.connections, period{lossTime, tt.seen})
		in := Situation{Losses: []Loss{{VIP: address, Confirmed: true}}, Suspected: service.VIPs, Settled: true}
		if tt.change != nil {
			tt.change(&in)
		}
		got := w.Decide(clock, &in)
		if failed := len(got.Failed) > 0; failed && got.Arrived == strings.Contains(got.Seen, "no packet arrived") {
			t.Errorf("%s: arrived is %t, but it has seen %q", name, got.Arrived, got.Seen)
		}
		got.Seen = ""
		got.Arrived = false
		got.Connections = false
		got.OnlyNewConnections = false
		if diff := cmp.Diff(tt.want, got, cmp.Comparer(func(a, b netip.Prefix) bool { return a == b })); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// Thousands of VIPs may be watched, ten times a second.
func TestOnlyANewVerdictCostsAnElectionOrGossip(t *testing.T) {
	port := clientwatch.Port{Number: 8583}
	losses := []Loss{{VIP: address, Ports: []uint16{8583}, Confirmed: true}}
	w, clock := watched(service, port, true, period{lossTime, counts{Completed: 1}})
	var published Published
	elections := 0
	renewals := 0
	news := 0
	for i := range int(time.Minute / clientwatch.Interval) {
		clock = new(timing.At(clock.Now.Add(clientwatch.Interval)))
		if w.Observe(address, report(port, counts{Completed: 1 + i%7}, true), clock.Now) {
			elections++
		}
		before := published.renewedAt
		news += len(published.Update(clock, w, losses))
		if published.renewedAt != before {
			renewals++
		}
	}
	if elections != 0 || renewals != 2 || news != 2 {
		t.Errorf("%d elections, %d renewals and %d new verdicts in a minute; want 0, 2, and one for each of two ports", elections, renewals, news)
	}
}
