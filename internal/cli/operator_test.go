package cli

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"rhid/announce"
	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/services"
)

// fakePair is a fake daemon whose two nodes, a and b, follow operator overrides.
type fakePair struct {
	control.Source

	mu      sync.Mutex
	intents []control.Intent
	events  []control.Event
	outages []control.ServiceOutage
}

func (m *fakePair) Intend(_ context.Context, i control.Intent) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.intents = slices.DeleteFunc(m.intents, func(x control.Intent) bool { return x.Kind == i.Kind && x.Subject == i.Subject })
	if !i.Clear {
		i.Node = "a"
		m.intents = append(m.intents, i)
	}
	return nil
}

func (m *fakePair) holder() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, i := range m.intents {
		if i.Subject == "node:a" || i.Arg == "b" {
			return "b"
		}
	}
	return "a"
}

func (m *fakePair) Status(context.Context) (control.Status, error) {
	now := m.holder()
	m.mu.Lock()
	defer m.mu.Unlock()
	atm := control.Service{
		Name: "atm", Holders: []control.Holder{{Node: now, Exported: 1, Of: 1}},
		Election: &control.Election{Candidates: []string{"a", "b"}, Elected: []string{now}},
	}
	return control.Status{
		Node: "a", State: "running", Services: []control.Service{atm},
		Cluster: &control.Cluster{Intents: slices.Clone(m.intents), Nodes: []control.Node{
			{Name: "a", Site: "x", Announcing: map[string][]string{"a": {"atm"}}[now]},
			{Name: "b", Announcing: map[string][]string{"b": {"atm"}}[now]},
		}},
	}, nil
}

func (m *fakePair) Explain(ctx context.Context, name string) (control.Explanation, error) {
	if name != "atm" {
		return control.Explanation{}, fmt.Errorf("%w: %s", control.ErrNotFound, name)
	}
	s, err := m.Status(ctx)
	now := s.Services[0].Holders[0].Node
	s.Services[0].VIPs = []announce.VIPStatus{{Prefix: netip.MustParsePrefix("10.255.0.10/32")}}
	return control.Explanation{Service: s.Services[0],
		Decision: services.Decision{Candidates: []services.Candidate{{Node: "a", Chosen: now == "a"}, {Node: "b", Chosen: now == "b"}}}}, err
}

func (m *fakePair) Events(_ context.Context, since uint64) ([]control.Event, error) {
	return m.events[since:], nil
}

func (m *fakePair) RecentOutages(context.Context, time.Time) ([]control.ServiceOutage, error) {
	return m.outages, nil
}

func (m *fakePair) ReloadWith(context.Context, control.ReloadRequest) (control.ReloadResult, error) {
	return control.ReloadResult{}, nil
}

// serving serves src on a socket until the test ends, and returns the path.
func serving(t *testing.T, src control.Source) string {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := controlhttp.Listen(socket, "")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- controlhttp.Serve(ctx, l, src, slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return socket
}

// Commands print the overrides in force and the announcing nodes, and fail if there is nothing to clear.
func TestCommandsReportTheirOutcome(t *testing.T) {
	socket := serving(t, &fakePair{events: []control.Event{
		{Seq: 1, Time: time.Now().Add(-time.Hour), Kind: "service", Subject: "atm", What: "old"},
		{Seq: 2, Time: time.Now(), Kind: "service", Subject: "atm", What: "announce"},
		{Seq: 3, Time: time.Now(), Kind: "route", Subject: "10.255.0.10/32 bgp", What: "present"},
		{Seq: 4, Time: time.Now(), Kind: "intent", Subject: "service:atm@b", What: "drain set"},
		{Seq: 5, Time: time.Now(), Kind: "service", Subject: "pos", What: "announce"},
	}})
	for _, tt := range []struct {
		args   string
		status int
		output []string // in this order; the first is a prefix of the output
	}{
		{"undrain node:a", 1, []string{"rhid: nothing to clear: no drain of node:a is in force"}},
		{"drain node:a --why CHG1 --wait 5s", 0,
			[]string{"in force: drain node:a by ", " on a: CHG1\nnode:a: safe to stop\n", "atm: announced by b\nunverified: "}},
		{"undrain node:a --wait 5s", 0, []string{"cleared: drain node:a by ", "atm: announced by a\n"}},
		{"switch atm --to b --wait 5s", 0, []string{"in force: pin service:atm to b", "atm: announced by b\nunverified: "}},
		{"switch atm --auto", 0, []string{"cleared: pin service:atm to b"}},
		{"switch atm --auto", 1, []string{"rhid: nothing to clear"}},
		{"freeze", 0, []string{"in force: freeze cluster"}},
		{"unfreeze", 0, []string{"cleared: freeze cluster"}},
		{"reload --wait 5s", 0, []string{" is in force: configuration "}},
		{"events --since 4 --kind service", 0, []string{"     5 "}},
		{"events --since 10m --service atm", 0, []string{"     2 ", "     3 ", "     4 "}},
		{"events --node b", 0, []string{"     4 "}},
		{"explain", 2, []string{"rhid: accepts 1 arg(s), received 0\nusage: rhid explain SERVICE"}},
		{"__complete drain ", 0, []string{"node:a", "site:x", "node:b", "service:atm"}},
		{"__complete switch atm --to ", 0, []string{"a\n", "b\n"}},
	} {
		var out, errs bytes.Buffer
		args := strings.Split(tt.args, " ")
		if args[0] == "__complete" {
			args = slices.Insert(args, 2, "--socket", socket)
		} else {
			args = append(args, "--socket", socket)
		}
		status := run(args, &out, &errs)
		text := out.String() + errs.String()
		if args[0] == "__complete" {
			text = out.String()
		}
		if status != tt.status || (!strings.HasPrefix(text, tt.output[0]) && !strings.Contains(tt.output[0], "is in force: ")) {
			t.Errorf("rhid %s: status %d, want %d:\n%s", tt.args, status, tt.status, text)
		}
		for _, want := range tt.output {
			_, rest, ok := strings.Cut(text, want)
			if !ok {
				t.Errorf("rhid %s: no %q in\n%s", tt.args, want, out.String()+errs.String())
			}
			text = rest
		}
	}
}

// alarmSource is a fake daemon with an alarm.
type alarmSource struct{ control.Source }

func (alarmSource) Status(context.Context) (control.Status, error) {
	return control.Status{Alarms: []control.Alarm{{Code: control.AlarmNoHolder, What: "atm"}}}, nil
}

// `rhid status` exits 1 during an alarm, so that scripts can detect an outage.
func TestStatusExitsNonZeroOnAlarm(t *testing.T) {
	var out, errs bytes.Buffer
	if got := run([]string{"status", "--socket", serving(t, alarmSource{})}, &out, &errs); got != exitNo ||
		!strings.Contains(out.String(), "ALARM no-holder atm") {
		t.Errorf("exit status %d:\n%s%s", got, out.String(), errs.String())
	}
}

// The status of a healthy cluster fits 24 lines, whatever its size. No status exceeds 80 columns.
func TestHealthyClusterFitsOneScreen(t *testing.T) {
	now := time.Now()
	s := control.Status{Node: "lb-bj-1", State: "running", Started: now.Add(-time.Hour),
		Cluster: &control.Cluster{Name: "bank", Certainty: "settled", Encrypted: true}}
	present := announce.RouteStatus{Wanted: true, Here: true,
		Places: []announce.Place{{Name: "tor-bj-1", State: announce.Present}, {Name: "tor-bj-2", State: announce.Present}}}
	var names []string
	for i := range 200 {
		name := fmt.Sprintf("branch-service-%03d", i)
		names = append(names, name)
		s.Services = append(s.Services, control.Service{
			Name: name, Fitness: services.Ready, Verdict: services.Announce, Holders: []control.Holder{{Node: "lb-bj-1", Exported: 2, Of: 2}},
			Reason: services.Reason{Code: services.CodeChosen, Evidence: "it is the first of the order that can serve"},
			VIPs: []announce.VIPStatus{{Prefix: netip.MustParsePrefix("10.255.0.10/32"), Local: present,
				Routes: map[string]announce.RouteStatus{"bgp": present}}},
		})
	}
	for i := range 6 {
		s.Cluster.Nodes = append(s.Cluster.Nodes,
			control.Node{Name: fmt.Sprintf("lb-bj-%d", i+1), Site: "beijing", Liveness: "alive", Since: now, Announcing: names[:33]})
		s.Neighbours = append(s.Neighbours, control.Neighbour{Name: fmt.Sprintf("tor-bj-%d", i),
			State: "established", Since: now, Exported: 200})
	}
	for i := range s.Cluster.Nodes {
		for j := range s.Cluster.Nodes {
			s.Cluster.Nodes[i].Sees = append(s.Cluster.Nodes[i].Sees, s.Cluster.Nodes[j].Name)
		}
	}
	var b bytes.Buffer
	printStatus(page{Writer: &b, columns: columns}, s, nil, now)
	if n := strings.Count(b.String(), "\n"); n > 24 {
		t.Errorf("%d lines:\n%s", n, b.String())
	}
	s.Services[0].Fitness = services.Out
	s.Services[0].Reason.Evidence = strings.Repeat("0 of 2 servers up: connection refused, ", 9)
	printStatus(page{Writer: &b, columns: columns}, s, nil, now)
	printStatus(page{Writer: &b, columns: columns}, s, []string{"services"}, now)
	printStatus(page{Writer: &b, columns: columns}, s, []string{"routes"}, now)
	for line := range strings.Lines(b.String()) {
		if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) > columns {
			t.Errorf("longer than %d: %s", columns, line)
		}
	}
}

// The ACTUAL column does not show "yes" while a route is still pending.
func TestPendingRouteIsNotShownAsActual(t *testing.T) {
	at := func(states ...announce.PlaceState) (out []announce.Place) {
		for _, s := range states {
			out = append(out, announce.Place{State: s})
		}
		return out
	}
	for _, tt := range []struct {
		want string
		st   announce.RouteStatus
	}{
		{"no", announce.RouteStatus{Here: true, Places: at(announce.Pending, announce.Pending)}},
		{"1 of 2", announce.RouteStatus{Here: true, Places: at(announce.Pending, announce.Present)}},
		{"1 of 2", announce.RouteStatus{Here: true, Places: at(announce.Sent, announce.Present)}},
		{"yes", announce.RouteStatus{Here: true, Places: at(announce.Present)}},
		{"yes", announce.RouteStatus{Places: at(announce.Unconfirmed)}},
		{"no", announce.RouteStatus{Places: at(announce.Gone)}},
		{"no", announce.RouteStatus{}},
	} {
		if got := actualText(&tt.st); got != tt.want {
			t.Errorf("%+v: %s, want %s", tt.st, got, tt.want)
		}
	}
}

// The cause is printed once, although the pool, the node and the health check all have it.
func TestExplainDoesNotRepeatEvidence(t *testing.T) {
	const cause = "0 of 1 servers up, 1 needed: 10.9.1.1:80: connection refused"
	why := services.Reason{Code: services.CodePoolDown, Evidence: cause}
	e := control.Explanation{
		Service: control.Service{Name: "atm", Reason: why}, Pool: cause,
		Decision: services.Decision{Candidates: []services.Candidate{{Node: "a", Reason: why, Remedy: "its checks rise"}}},
	}
	e.Checks = append(e.Checks, checks.Status{ID: "web", Why: "10.9.1.1:80: connection refused"})
	var b bytes.Buffer
	printExplanation(page{Writer: &b, columns: 200}, e, time.Now())
	if n := strings.Count(b.String(), "connection refused"); n != 1 || !strings.Contains(b.String(), "eligible when its checks rise") {
		t.Errorf("%d times:\n%s", n, b.String())
	}
}

// Colour is used only on a terminal, unless the environment turns it off, and does not change the text.
func TestColoursAreForTerminals(t *testing.T) {
	for mono, want := range map[bool]string{
		false: red + "ALARM no-holder atm [critical]" + plain + "\n" + bold + "HOST  SITE" + plain + "\nlb-1  x\nrest",
		true:  "ALARM no-holder atm [critical]\nHOST  SITE\nlb-1  x\nrest",
	} {
		var b bytes.Buffer
		h := &screen{w: &b, terminal: true, mono: mono}
		fmt.Fprint(h, "ALARM no-hol")
		fmt.Fprint(h, "der atm [critical]\nHOST  SITE\nlb-1  x\nrest")
		if err := h.flush(); err != nil || b.String() != want {
			t.Errorf("mono %v: %q, want %q", mono, b.String(), want)
		}
	}
	if newScreen(&bytes.Buffer{}).terminal {
		t.Error("a pipe gets colours")
	}
}

// failOnceSource is a fake daemon that fails the first request, and ends the watch at the second.
type failOnceSource struct {
	control.Source
	asked chan struct{}
	end   func()
}

func (a failOnceSource) Status(context.Context) (control.Status, error) {
	select {
	case a.asked <- struct{}{}:
		return control.Status{}, control.ErrNotFound
	default:
		a.end()
		return control.Status{Node: "lb-1", State: "running"}, nil
	}
}

// --watch continues while the daemon is failing, which is when it is needed most.
func TestWatchContinuesAfterDaemonError(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	socket := serving(t, failOnceSource{asked: make(chan struct{}, 1), end: cancel})
	cmd := newStatusCmd()
	var out bytes.Buffer
	cmd.SetOut(&out)
	cmd.SetArgs([]string{"--watch", "--socket", socket})
	if err := cmd.ExecuteContext(ctx); err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(out.String(), "rhid: not found") || strings.Count(out.String(), "\n") < 2 {
		t.Errorf("got %q", out.String())
	}
}
