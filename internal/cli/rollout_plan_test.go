package cli

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"rhid/internal/config"
	"rhid/internal/operate/rollout"
	"rhid/internal/operate/setup/routerconf"
)

const routedFile = `cluster: {insecure: true}
bgp: {asn: 65010}
allow: [10.255.0.0/24, 10.254.0.20/32]
sites: [{name: s, routers: [{address: 10.1.0.1, asn: 65000, bfd: {interval: 300ms}}]}]
nodes:
  - {name: a, site: s, address: 10.1.0.11}
  - {name: b, site: s, address: 10.1.0.12}
checks: {up: {type: interface, device: lo}}
services:
  - {name: web, vips: [10.255.0.10/32], check: up}
  - {name: pos, vips: [10.254.0.20/32], check: up}
`

func compareRoutersOfFiles(t *testing.T, running, next, vendor string) routerChanges {
	t.Helper()
	parse := func(text string) *config.Config {
		cfg, err := config.Parse("rhid.yaml", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		return cfg
	}
	return compareRouters(parse(running), parse(next), vendor)
}

// routerNotice returns the notice without the difference of the texts, with each heading cut to its first words.
func routerNotice(t *testing.T, running, next, vendor string) (lines []string) {
	t.Helper()
	var out strings.Builder
	compareRoutersOfFiles(t, running, next, vendor).printAll(page{Writer: &out})
	notice, _, _ := strings.Cut(out.String(), "rhid config router")
	for line := range strings.Lines(notice) {
		words := strings.Fields(strings.TrimPrefix(line, "  router 10.1.0.1:"))
		if !strings.HasPrefix(line, " ") {
			words = words[:min(len(words), 3)]
		}
		lines = append(lines, strings.Join(words, " "))
	}
	return lines
}

func TestRouterNoticeGivesTheOrder(t *testing.T) {
	const first, together, last = "The routers need", "These must match", "Only after the"
	const both, anyTime = "The new configuration", "The routers' configuration"
	const pos, nodeB = "  - {name: pos, vips: [10.254.0.20/32], check: up}\n", "  - {name: b, site: s, address: 10.1.0.12}\n"
	for name, c := range map[string]struct{ edits, want, undone []string }{
		"a VIP within the range": {edits: []string{"10.255.0.10/32", "10.255.0.10/32, 10.255.0.11/32"}},
		"a health check":         {edits: []string{"device: lo", "device: eth0"}},
		"a wider range": {
			edits: []string{"10.255.0.0/24", "10.255.0.0/16"},
			want:  []string{anyTime}, undone: []string{last, "narrow 10.255.0.0/16"},
		},
		"a retired service": {
			edits: []string{pos, "", ", 10.254.0.20/32", ""},
			want:  []string{last, "stop permitting 10.254.0.20/32"}, undone: []string{first, "permit 10.254.0.20/32"},
		},
		"another VIP": {
			edits:  []string{"0.20/32", "0.30/32"},
			want:   []string{first, "permit 10.254.0.30/32", last, "stop permitting 10.254.0.20/32", both},
			undone: []string{first, "permit 10.254.0.20/32", last, "stop permitting 10.254.0.30/32", both},
		},
		"a node less": {
			edits: []string{nodeB, ""},
			want:  []string{last, "remove the session with 10.1.0.12"}, undone: []string{first, "add the session with 10.1.0.12"},
		},
		"no BFD": {
			edits:  []string{", bfd: {interval: 300ms}", ""},
			want:   []string{last, "remove BFD with 10.1.0.11", "remove BFD with 10.1.0.12"},
			undone: []string{first, "add BFD with 10.1.0.11", "add BFD with 10.1.0.12"},
		},
		"a timer": {edits: []string{"asn: 65010", "asn: 65010, hold: 30s"}, want: []string{anyTime}, undone: []string{anyTime}},
		"an AS number": {
			edits:  []string{"10.1.0.12}", "10.1.0.12, asn: 65011}"},
			want:   []string{together, "change the settings of the session with 10.1.0.12"},
			undone: []string{together, "change the settings of the session with 10.1.0.12"},
		},
	} {
		edited := strings.NewReplacer(c.edits...).Replace(routedFile)
		for _, vendor := range routerconf.Vendors() {
			if diff := cmp.Diff(c.want, routerNotice(t, routedFile, edited, vendor)); diff != "" {
				t.Errorf("%s, for %s: %s", name, vendor, diff)
			}
			if diff := cmp.Diff(c.undone, routerNotice(t, edited, routedFile, vendor)); diff != "" {
				t.Errorf("%s undone, for %s: %s", name, vendor, diff)
			}
		}
	}
}

func TestRouterNoticeCoversTheOSPFLink(t *testing.T) {
	const link = "the routing daemon of a and its routers: "
	running := strings.ReplaceAll(routedFile, "check: up}", "check: up, via: [kernel], order: [a]}")
	for addition, want := range map[string][]string{
		"  - {name: new, vips: [10.255.0.11/32], check: up, via: [kernel], order: [a]}\n": nil,

		"kernel: {ospf: {bfd: {}}}\n":            {"OSPF needs these", link + "add BFD"},
		"kernel: {ospf: {dead_interval: 40s}}\n": {"These must match", link + "change the settings of their OSPF link"},
	} {
		if diff := cmp.Diff(want, routerNotice(t, running, running+addition, routerconf.Huawei)); diff != "" {
			t.Errorf("%s%s", addition, diff)
		}
	}
}

func TestRouterNoticeShowsTheLinesOfAStatedLink(t *testing.T) {
	unstated := strings.ReplaceAll(routedFile, "check: up}", "check: up, via: [kernel], order: [a]}")
	inArea := func(area string) *config.Config {
		link := "kernel: {ospf: {interface: ens3, router_interface: Vlanif10, router_vendor: huawei, area: " + area + "}}\n"
		if area == "" {
			link = ""
		}
		cfg, err := config.Parse("rhid.yaml", []byte(unstated+link), nil)
		if err != nil {
			t.Fatal(err)
		}
		return cfg
	}
	for running, wants := range map[string][]string{
		"10": {"These must match", "- ip ospf area 10\n", "+ ip ospf area 20\n", "+ ospf enable 1 area 0.0.0.20\n"},
		"":   {"unless the file only states what it has already"},
	} {
		var out strings.Builder
		compareRouters(inArea(running), inArea("20"), "").printAll(page{Writer: &out})
		for _, want := range wants {
			if !strings.Contains(out.String(), want) {
				t.Errorf("from area %q: no %q in\n%s", running, want, &out)
			}
		}
	}
}

func TestRouterNoticeCoversKernelRoutes(t *testing.T) {
	running := strings.ReplaceAll(routedFile, "check: up}", "check: up, via: [kernel], order: [a]}")
	want := []string{
		"OSPF needs these", "the routing daemon of a: permit 10.254.0.30/32",
		"Only after the", "the routing daemon of a: stop permitting 10.254.0.20/32", "The new configuration",
	}
	for _, vendor := range []string{routerconf.FRR, routerconf.BIRD, routerconf.Cisco} {
		if diff := cmp.Diff(want, routerNotice(t, running, strings.ReplaceAll(running, "0.20/32", "0.30/32"), vendor)); diff != "" {
			t.Errorf("%s: %s", vendor, diff)
		}
	}
}

func TestRouterNoticeLeavesASharedLANAlone(t *testing.T) {
	one := strings.ReplaceAll(routedFile, "check: up}", "check: up, via: [kernel], order: [a]}")
	two := strings.ReplaceAll(one, "order: [a]", "order: [a, b]")
	for _, notice := range [][]string{routerNotice(t, one, two, routerconf.FRR), routerNotice(t, two, one, routerconf.FRR)} {
		if !strings.Contains(strings.Join(notice, "\n"), "their OSPF link; the routers stay as they are") {
			t.Errorf("got %q", notice)
		}
	}
}

func TestRolloutShowsOnlyWhatIsLeftToDoAtTheRouters(t *testing.T) {
	withoutB := strings.Replace(routedFile, "  - {name: b, site: s, address: 10.1.0.12}\n", "", 1)
	otherVIP := strings.ReplaceAll(routedFile, "0.20/32", "0.30/32")
	for name, c := range map[string]struct {
		running, next string
		isRolledBack  bool
		want          []string // the items before the steps, "steps", and the items after them
	}{
		"a node is added":          {withoutB, routedFile, false, []string{"steps"}},
		"the new node fails":       {withoutB, routedFile, true, []string{"steps", "add the session with 10.1.0.12"}},
		"a node is retired":        {routedFile, withoutB, false, []string{"steps", "remove the session with 10.1.0.12"}},
		"the retirement is undone": {routedFile, withoutB, true, []string{"steps"}},
		"another VIP":              {routedFile, otherVIP, false, []string{"permit 10.254.0.30/32", "steps", "stop permitting 10.254.0.20/32"}},
	} {
		const item = "  router 10.1.0.1: "
		var out strings.Builder
		p := page{Writer: &out, columns: columns}
		routers := compareRoutersOfFiles(t, c.running, c.next, "")
		routers.printDue(p)
		out.WriteString(item + "steps\n")
		routers.printRemaining(p, !c.isRolledBack, !c.isRolledBack)
		var got []string
		for line := range strings.Lines(out.String()) {
			if text, isItem := strings.CutPrefix(line, item); isItem {
				got = append(got, strings.TrimSpace(text))
			}
		}
		if diff := cmp.Diff(c.want, got); diff != "" || strings.Contains(out.String(), "@@") {
			t.Errorf("%s: %s\n%s", name, diff, &out)
		}
	}
}

func TestDryRunLeadsWithItsResult(t *testing.T) {
	const want = `dry run: 1 of 2 nodes would change, with 1 removal; no service would move; the
  routing changes too

REMOVES node b

Only after the rollout, because the nodes use these until then:
  router 10.1.0.1: remove the session with 10.1.0.12
rhid config router --for frr --via bgp prints the whole configuration. Give that
  command --current FILE, with what the router has now. After the rollout, its
  --removals prints what is left to delete.
-o wide shows the lines that change.

1. b: drain and stop
2. a: nothing to do
`
	plan := rollout.Plan{
		Losses: []string{"node b"}, Steps: []rollout.Step{{Node: "b", Action: "drain and stop"}, {Node: "a", Action: "nothing to do"}},
	}
	routers := compareRoutersOfFiles(t, routedFile, strings.Replace(routedFile, "  - {name: b, site: s, address: 10.1.0.12}\n", "", 1), "")
	var out strings.Builder
	cmd := new(cobra.Command)
	cmd.SetOut(&out)
	if err := reviewPlan(cmd, &plan, routers, true); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
