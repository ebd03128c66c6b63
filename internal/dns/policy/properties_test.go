package policy

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"rhid/internal/dns/clients"
)

const networks = 100_000

// network returns consecutive /24s, which a weak hash would spread badly.
func network(i int) netip.Addr {
	return netip.AddrFrom4([4]byte{byte(10 + i>>16), byte(i >> 8), byte(i)})
}

// chosenLinks resolves the main name for 100,000 networks, half of them IPv6.
func chosenLinks(t *testing.T, table Table) []string {
	p := compile(t, table)
	links := make([]string, networks)
	for i := range links {
		client := network(i)
		if i >= networks/2 {
			client = netip.AddrFrom16([16]byte{0x20, 1, 0xd, 0xb8, byte(i >> 8), byte(i)})
		}
		r, _ := p.Resolve(mainName, IPv4, client, nil)
		links[i] = r.Link
	}
	return links
}

func checkShare(t *testing.T, links []string, siteOrLink string, want float64) {
	t.Helper()
	var got float64
	for _, link := range links {
		if strings.HasPrefix(link, siteOrLink) {
			got += 100.0 / networks
		}
	}
	t.Logf("%s: %.2f%%, want %.2f%%", siteOrLink, got, want)
	if math.Abs(got-want) > 0.5 {
		t.Error("off by more than half a point")
	}
}

func TestNodesAgreeAndSharesMatchWeights(t *testing.T) {
	table, name := twoSites()
	links := chosenLinks(t, table)
	for _, answer := range name.Answers {
		checkShare(t, links, answer.Link, float64(answer.Weight))
	}
	other, name := twoSites()
	slices.Reverse(name.Answers)
	slices.Reverse(other.Zones[0].Names)
	if !slices.Equal(links, chosenLinks(t, throughJSON(t, other))) {
		t.Error("a table built in another order gives other answers")
	}
}

func TestHashesAreStableAcrossReleases(t *testing.T) {
	table, name := twoSites()
	name.Trickle = 1
	name.Sites["bj"] = Health{Shed: 25}
	name.Shift = &Shift{To: "sh", Percent: 10}
	if sum := crc32.ChecksumIEEE([]byte(strings.Join(chosenLinks(t, table), ""))); sum != 0x75e1848e {
		t.Errorf("checksum %#x: nodes would disagree during a rolling upgrade", sum)
	}
}

func TestChangeMovesOnlyItsShare(t *testing.T) {
	table, name := twoSites()
	added := Answer{Address: netip.MustParseAddr("192.0.2.9"), Site: "sh", Link: "sh-mobile", Weight: 50}
	before := chosenLinks(t, table)
	for _, step := range []struct {
		change   func()
		from, to string  // the only permitted move; one of them is set
		share    float64 // of that site or link afterwards
	}{
		{func() { name.Answers[0].Weight = 90 }, "", "bj-telecom", 60},
		{func() { name.Answers = append(name.Answers, added) }, "", "sh-mobile", 25},
		{func() { name.Sites["bj"] = Health{State: Busy, Shed: 25} }, "bj", "", 45},
		{func() { name.Sites["bj"] = Health{State: Busy, Shed: 50} }, "bj", "", 30},
		{func() { name.Sites["sh"] = Health{State: Busy, Shed: 50} }, "", "bj", 60},
		{func() { clear(name.Sites); table.Links["bj-unicom"] = Health{State: Down} }, "bj-unicom", "", 0},
		{func() { name.Active = "bj" }, "", "bj", 100},
		{func() { name.Trickle = 1 }, "", "sh", 1},
		{func() { name.Shift = &Shift{To: "sh", Percent: 10} }, "", "sh", 10.9},
		{func() { name.Shift.From = "bj" }, "", "bj", 90},
		{func() { name.Shift.Percent = 60 }, "", "sh", 60},
	} {
		step.change()
		after := chosenLinks(t, table)
		checkShare(t, after, step.from+step.to, step.share)
		for i := range after {
			if before[i] != after[i] && !(strings.HasPrefix(before[i], step.from) && strings.HasPrefix(after[i], step.to)) {
				t.Fatalf("network %d moved from %s to %s", i, before[i], after[i])
			}
		}
		before = after
	}
}

func throughJSON(t *testing.T, table Table) (decoded Table) {
	data, err := json.Marshal(table)
	if err == nil {
		err = json.Unmarshal(data, &decoded)
	}
	if err != nil {
		t.Fatal(err)
	}
	return decoded
}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

func randomTable(r *rand.Rand) (Table, *Name) {
	table, name := twoSites()
	health := func() Health {
		return Health{State: oneOf(r, Normal, Normal, Normal, Busy, HoldDown, Drained, Down), Shed: oneOf(r, 0, 0, 0, 0, 50, 100)}
	}
	name.Answers = nil
	for i := range oneOf(r, 1, 2, 3, 4, 4, 6, 8, MaxAnswers) {
		a := Answer{network(i), oneOf(r, "bj", "sh", "gz"), oneOf(r, "", "telecom", "unicom"), fmt.Sprint(i), r.IntN(4)}
		name.Answers = append(name.Answers, a)
		name.Sites[a.Site] = health()
		table.Links[a.Link] = health()
	}
	name.Prefer = oneOf(r, nil, []Criterion{PreferISP, PreferRegion}, []Criterion{PreferISP})
	name.Trickle = oneOf(r, 0.0, 0, 30)
	name.Active = oneOf(r, "", "", "bj")
	name.Pin = oneOf(r, "", "", "", "sh")
	name.Shift = oneOf(r, nil, nil, &Shift{To: "sh", From: oneOf(r, "", "bj"), Percent: oneOf(r, 0, 40, 100)})
	return table, name
}

// Clients are the 64 /26s of a /20, so nested prefixes are both longer and shorter than a hashed network.
func TestRandomTablesAgreeAvoidFailuresAndKeepTheirScope(t *testing.T) {
	client := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, byte(i / 4), byte(i * 64)}) }
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		table, name := randomTable(r)
		entries := make([]clients.Entry, r.IntN(8))
		for i := range entries {
			entries[i].Prefix = netip.PrefixFrom(client(r.IntN(64)), 20+r.IntN(7))
			entries[i].Region = oneOf(r, "", "north", "south")
			entries[i].ISP = oneOf(r, "", "telecom", "unicom")
		}
		locations, err := clients.New(entries)
		if err != nil {
			t.Fatal(err)
		}
		p := compile(t, table)
		slices.Reverse(name.Answers)
		peer := compile(t, throughJSON(t, table))
		works := func(a Answer) bool { return name.Sites[a.Site].State != Down && table.Links[a.Link].State != Down }
		for _, fqdn := range []string{mainName, backupName} {
			var results [64]Result
			for i := range results {
				results[i], _ = p.Resolve(fqdn, IPv4, client(i), locations)
			}
			for i, got := range results {
				if other, ok := peer.Resolve(fqdn, IPv4, client(i), locations); !ok || other != got {
					t.Fatalf("seed %d: %+v on one node, %+v on another", seed, got, other)
				}
				if !works(got.Answer) && slices.ContainsFunc(name.Answers, works) {
					t.Fatalf("seed %d: %+v is down, but another answer works", seed, got)
				}
				scope := netip.PrefixFrom(client(i), got.Scope)
				for j := range results {
					if results[j].Address != got.Address && scope.Contains(client(j)) {
						t.Fatalf("seed %d: scope %s includes %s, which gets another answer", seed, scope, client(j))
					}
				}
			}
		}
	}
}
