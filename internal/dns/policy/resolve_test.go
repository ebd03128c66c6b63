package policy

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rhid/internal/dns/clients"
)

const mainName, backupName = "ebank.bank.example.", "retry.bank.example."

// twoSites returns a table with two sites and two ISPs, and its main name.
func twoSites() (Table, *Name) {
	names := []Name{{Name: "EBank", TTL: 30, Sites: map[string]Health{}}, {Name: "retry", TTL: 5, BackupOf: "ebank"}}
	for i, link := range []string{"bj-telecom", "bj-unicom", "sh-telecom", "sh-unicom"} {
		site, isp, _ := strings.Cut(link, "-")
		names[0].Answers = append(names[0].Answers, Answer{netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), site, isp, link, 40 - 10*i})
	}
	return Table{
		Regions: map[string][]string{"North": {"bj", "sh"}, "south": {"sh", "bj"}},
		Links:   map[string]Health{}, Zones: []Zone{{Zone: "bank.example", Names: names}},
	}, &names[0]
}

func compile(t testing.TB, table Table) *Policy {
	t.Helper()
	p, err := Compile(table)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func parseClients(t testing.TB, text string) *clients.Map {
	t.Helper()
	path := filepath.Join(t.TempDir(), "clients.csv")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	m, err := clients.Load([]clients.Source{{Path: path}}, clients.Names{})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestRulesForNorthernTelecomClient(t *testing.T) {
	type states = map[string]State
	ispFirst := func(n *Name) { n.Prefer = []Criterion{PreferISP, PreferRegion} }
	pin := func(n *Name) {
		n.Pin = "sh"
		n.Trickle = 100
	}
	shift := func(n *Name) { n.Shift = &Shift{To: "sh", Percent: 100} }
	shed := func(n *Name) { n.Sites["bj"] = Health{State: Busy, Shed: 100} }
	trickle := func(n *Name) { n.Trickle = 100 }
	active := func(n *Name) { n.Active = "sh" }
	for _, c := range []struct {
		name         string
		states       states // of sites and links
		edit         func(*Name)
		main, backup string
	}{
		{"healthy", nil, nil, "bj-telecom region-isp", "sh-telecom backup"},
		{"link down", states{"bj-telecom": Down}, nil, "bj-unicom link-down", "sh-telecom backup"},
		{"link down, ISP first", states{"bj-telecom": Down}, ispFirst, "sh-telecom link-down", "bj-unicom backup"},
		{"ISP down", states{"bj-telecom": Down, "sh-telecom": Down}, ispFirst, "bj-unicom link-down", "sh-unicom backup"},
		{"site's links down", states{"bj-telecom": Down, "bj-unicom": Down}, nil, "sh-telecom link-down", "sh-unicom no-backup"},
		{"site down", states{"bj": Down}, nil, "sh-telecom site-down", "sh-unicom no-backup"},
		{"one answer left", states{"bj": Down, "sh-telecom": Down}, nil, "sh-unicom site-down", "sh-unicom no-backup"},
		{"hold-down", states{"bj": HoldDown}, nil, "sh-telecom hold-down", "bj-telecom backup"},
		{"link in hold-down", states{"bj-telecom": HoldDown}, nil, "bj-unicom hold-down", "sh-telecom backup"},
		{"drained", states{"bj": Drained}, nil, "sh-telecom drained", "sh-unicom no-backup"},
		{"hold-down beats drained", states{"bj": Drained, "sh": HoldDown}, nil, "sh-telecom drained", "sh-unicom no-backup"},
		{"drained beats down", states{"bj": Down, "sh": Drained}, nil, "sh-telecom site-down", "sh-unicom no-backup"},
		{"all down", states{"bj": Down, "sh": Down}, nil, "bj-telecom all-down", "sh-telecom all-down"},
		{"low score", nil, func(n *Name) { n.Sites["sh"] = Health{Score: 100} }, "bj-telecom region-isp", "sh-telecom backup"},
		{"shed", nil, shed, "sh-telecom shed", "bj-telecom backup"},
		{"nowhere to shed", states{"sh": Down}, shed, "bj-telecom region-isp", "bj-unicom no-backup"},
		{"trickle", nil, trickle, "sh-telecom trickle", "bj-telecom backup"},
		{"no trickle to a drained site", states{"sh": Drained}, trickle, "bj-telecom region-isp", "bj-unicom no-backup"},
		{"pin beats hold-down and trickle", states{"sh": HoldDown}, pin, "sh-telecom pinned", "bj-telecom backup"},
		{"pinned site down", states{"sh": Down}, pin, "bj-telecom region-isp", "bj-unicom no-backup"},
		{"shift", nil, shift, "sh-telecom shift", "bj-telecom backup"},
		{"shift target down", states{"sh": Down}, shift, "bj-telecom region-isp", "bj-unicom no-backup"},
		{"active site", nil, active, "sh-telecom active", "bj-telecom backup"},
		{"active site down", states{"sh": Down}, active, "bj-telecom site-down", "bj-unicom no-backup"},
		{"weight 0", nil, func(n *Name) { n.Answers[0].Weight = 0 }, "bj-unicom region", "sh-telecom backup"},
	} {
		table, name := twoSites()
		for key, state := range c.states {
			table.Links[key] = Health{State: state}
			name.Sites[key] = Health{State: state}
		}
		if c.edit != nil {
			c.edit(name)
		}
		for fqdn, want := range map[string]string{mainName: c.main, backupName: c.backup} {
			r, _ := compile(t, table).Resolve(fqdn, IPv4, network(0), parseClients(t, "10.0.0.0/8,north,telecom"))
			if got := r.Link + " " + r.Reason.String(); got != want || r.Scope > 8 {
				t.Errorf("%s, %s: got %s /%d, want %s for the whole /8", c.name, fqdn, got, r.Scope, want)
			}
		}
	}
}

func TestFamiliesAndScopes(t *testing.T) {
	table, name := twoSites()
	p := compile(t, table)
	if _, ok := p.Resolve(mainName, IPv6, network(0), nil); ok || p.names[mainName].pools == nil || p.names["other."].pools != nil {
		t.Error("a missing family must be distinct from a missing name")
	}
	name.Answers = append(name.Answers, Answer{Address: netip.MustParseAddr("2001:db8::1"), Site: "bj"})
	p = compile(t, table)
	for client, scope := range map[string]int{"10.0.0.1": 24, "2001:db8::9": 47, "::ffff:10.0.0.1": 120} {
		if r, _ := p.Resolve(backupName, IPv4, netip.MustParseAddr(client), nil); r.Scope != scope || !r.Address.Is4() || r.TTL != 5 {
			t.Errorf("A for %s: %+v", client, r)
		}
		if r, _ := p.Resolve(mainName, IPv6, netip.MustParseAddr(client), nil); r.Scope != 0 || !r.Address.Is6() || r.TTL != 30 {
			t.Errorf("AAAA for %s: %+v", client, r)
		}
	}
}

func TestCompileRejectsInvalidTables(t *testing.T) {
	for want, edit := range map[string]func(*Name){
		"defined twice":      func(n *Name) { n.Name = "RETRY" },
		"its own answers":    func(n *Name) { n.BackupOf = "retry" },
		"needs answers":      func(n *Name) { n.Answers = nil },
		"more than 64":       func(n *Name) { n.Answers = slices.Repeat(n.Answers, 17) },
		"has no address":     func(n *Name) { n.Answers[0] = Answer{} },
		"weight -1":          func(n *Name) { n.Answers[0].Weight = -1 },
		"cannot prefer":      func(n *Name) { n.Prefer = []Criterion{"distance"} },
		"unknown site state": func(n *Name) { n.Sites["bj"] = Health{State: "odd"} },
	} {
		table, name := twoSites()
		edit(name)
		if _, err := Compile(table); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestResolveDoesNotAllocate(t *testing.T) {
	table, name := twoSites()
	name.Trickle = 10
	name.Sites["bj"] = Health{Shed: 30}
	table.Links["sh-unicom"] = Health{State: Down}
	p := compile(t, table)
	locations := parseClients(t, "10.0.0.0/18,north")
	if n := testing.AllocsPerRun(100, func() {
		for i := range 128 {
			p.Resolve(backupName, IPv4, network(i), locations)
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func Benchmark1000Names(b *testing.B) {
	table, name := twoSites()
	for i := range 998 {
		table.Zones[0].Names = append(table.Zones[0].Names, Name{Name: fmt.Sprint("name", i), Answers: name.Answers})
	}
	var rows []byte
	for i := range networks {
		rows = fmt.Appendf(rows, "%s/24,%s\n", network(i), []string{"north,telecom", "south,unicom", "north,mobile"}[i%3])
	}
	p := compile(b, table)
	locations := parseClients(b, string(rows))
	b.Run("Compile", func(b *testing.B) {
		for b.Loop() {
			compile(b, table)
		}
	})
	b.Run("Resolve", func(b *testing.B) {
		for i := 0; b.Loop(); i = (i + 7919) % networks {
			p.Resolve(mainName, IPv4, network(i), locations)
		}
	})
}
