package routerconf

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
)

// tenant returns a cluster with the default name. Its nodes are lb1, lb2 and so on, at 10.1.0.N1, 10.1.0.N2 and so on.
func tenant(t *testing.T, number int, vip string, nodes ...int) *config.Config {
	t.Helper()
	text := "cluster: {insecure: true}\nbgp: {asn: 65010}\nbmp: {listen: \"0.0.0.0:11019\"}\n" +
		"sites: [{name: a, routers: [{name: tor, asn: 65000, address: 10.1.0.254, families: [ipv4], bfd: {}}]}]\n" +
		"services: [{name: s, vips: [" + vip + "], check: {type: interface, device: lo}}]\nnodes:\n"
	for _, n := range nodes {
		text += fmt.Sprintf("  - {name: lb%d, site: a, address: 10.1.0.%d%[1]d}\n", n, number)
	}
	return mustParse(t, text)
}

func idOfText(t *testing.T, text string) string {
	t.Helper()
	match := sessionDescription.FindStringSubmatch(text)
	if len(match) < 2 || match[1] == "" {
		t.Fatalf("no session has a cluster's ID:\n%s", text)
	}
	return match[1]
}

func TestClustersShareARouter(t *testing.T) {
	// Every cluster gives these the same content, and none deletes them.
	shared := regexp.MustCompile(`RHID-GSHUT|route-(map|policy) RHID-IN |group RHID(-IBGP)? `)
	names := regexp.MustCompile(`RHID\S*|rhid_?\w+`)
	for _, vendor := range Vendors() {
		t.Run(vendor, func(t *testing.T) {
			o := Options{For: vendor, Via: config.ViaBGP}
			first := mustWrite(t, tenant(t, 1, "10.255.1.1/32", 1, 2, 3), o)
			if vendor == BIRD { // the protocols' names need it
				o.Current = first
			}
			other := mustWrite(t, tenant(t, 2, "10.255.2.1/32", 1, 2, 3), o)

			o.Current = other + first
			changed := tenant(t, 1, "10.255.1.2/32", 2, 3)
			text := mustWrite(t, changed, o)
			if idOfText(t, text) != idOfText(t, first) {
				t.Errorf("the ID has gone with the first node:\n%s", text)
			}
			o.Removals = true
			removals := withoutComments(mustWrite(t, changed, o))
			if vendor != BIRD && !strings.Contains(removals, " 10.1.0.11\n") {
				t.Errorf("the removed node stays:\n%s", removals)
			}
			ours := withoutComments(first+text) + removals
			for _, name := range names.FindAllString(shared.ReplaceAllString(withoutComments(other), ""), -1) {
				if slices.Contains(strings.Fields(ours), name) || regexp.MustCompile(`10\.1\.0\.2\d\b`).MatchString(ours) {
					t.Fatalf("the commands touch the other cluster's %s, or its sessions:\n%s", name, ours)
				}
			}
		})
	}
}

func TestNodeFromAnotherClusterDoesNotBringItsID(t *testing.T) {
	o := Options{For: FRR, Via: config.ViaBGP}
	donor := mustWrite(t, tenant(t, 1, "10.255.1.1/32", 1, 2), o)
	own := mustWrite(t, tenant(t, 2, "10.255.2.1/32", 3), o)
	grown := tenant(t, 2, "10.255.2.1/32", 1, 3)
	grown.Nodes[0].Address = tenant(t, 1, "10.255.1.1/32", 1).Nodes[0].Address
	o.Current = donor + own
	if got := idOfText(t, mustWrite(t, grown, o)); got != idOfText(t, own) {
		t.Errorf("the ID is %s, want %s", got, idOfText(t, own))
	}
}

func TestRemovalsDeleteNothingWithoutAnID(t *testing.T) {
	cfg := cluster{vips: vipPool[:1], nodes: []int{1}}.config(t)
	for _, vendor := range slices.DeleteFunc(Vendors(), func(vendor string) bool { return !IsHardware(vendor) }) {
		text := mustWrite(t, cfg, Options{For: vendor, Via: config.ViaBGP, Current: releasedText(t, vendor), Removals: true})
		if strings.TrimSpace(withoutComments(text)) != "" || !strings.Contains(text, " 10.1.0.3\n") {
			t.Errorf("%s: want only comments, with the session 10.1.0.3:\n%s", vendor, text)
		}
	}
}

const twoSites = `cluster: {insecure: true}
bgp: {asn: 65010}
sites:
  - {name: bj, allow: [10.255.1.0/24], routers: [{name: bj-a, asn: 65000, address: 10.1.0.1}, {name: bj-b, asn: 65000, address: 10.1.0.2}]}
  - {name: sh, allow: [10.255.2.0/24], routers: [{name: sh-a, asn: 65000, address: 10.2.0.1}]}
nodes: [{name: b1, site: bj, address: 10.1.0.11}, {name: s1, site: sh, address: 10.2.0.11}]
services:
  - {name: b, vips: [10.255.1.1/32], order: [b1], check: {type: interface, device: lo}}
  - {name: s, vips: [10.255.2.1/32], order: [s1], check: {type: interface, device: lo}}
`

func TestCurrentSelectsOneRouter(t *testing.T) {
	cfg := mustParse(t, twoSites)
	for _, vendor := range Vendors() {
		texts := map[string]string{}
		for _, name := range []string{"bj-b", "sh-a"} {
			texts[name] = mustWrite(t, cfg, Options{For: vendor, Via: config.ViaBGP, Routers: []string{name}, RouterWide: true})
			got := mustWrite(t, cfg, Options{For: vendor, Via: config.ViaBGP, Current: texts[name], RouterWide: true})
			if diff := cmp.Diff(withoutComments(texts[name]), withoutComments(got)); diff != "" {
				t.Errorf("%s, %s (-want +got):\n%s", vendor, name, diff)
			}
		}
		for want, o := range map[string]Options{
			"from router sh-a, not from bj-a": {Routers: []string{"bj-a"}, Current: texts["sh-a"]},
			"is in AS 65000":                  {Current: strings.ReplaceAll(texts["sh-a"], "65000", "65001")},
		} {
			o.For = vendor
			o.Via = config.ViaBGP
			if _, err := Write(cfg, o); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: error %v, want %q", vendor, err, want)
			}
		}
	}
	all := mustWrite(t, cfg, Options{For: FRR, Via: config.ViaBGP})
	if _, err := Write(cfg, Options{For: FRR, Via: config.ViaBGP, Current: all}); err == nil || !strings.HasPrefix(all, "! WARNING") {
		t.Errorf("the texts of both sites are taken for one router's: %v\n%s", err, all)
	}
}

func TestCurrentSelectsOneOSPFHost(t *testing.T) {
	cfg := linkConfig(t, "")
	for _, vendor := range []string{FRR, BIRD} {
		o := linkOptions(vendor, SideBoth, "", "")
		o.Current = mustWrite(t, cfg, linkOptions(vendor, SideHost, "a2", ""))
		if text := mustWrite(t, cfg, o); strings.Count(text, "On host") != 1 || !strings.Contains(text, "On host a2") {
			t.Errorf("%s: want only the text of a2:\n%s", vendor, text)
		}
		o.Node = "b1"
		if _, err := Write(cfg, o); err == nil || !strings.Contains(err.Error(), "router ID of a2") {
			t.Errorf("%s: another host's file gives the error %v", vendor, err)
		}
	}
}

func TestCurrentThatIsNotUnderstoodIsRefused(t *testing.T) {
	cfg := tenant(t, 1, "10.255.1.1/32", 1, 2)
	for _, vendor := range Vendors() {
		good := mustWrite(t, cfg, Options{For: vendor, Via: config.ViaBGP})
		middle := strings.LastIndex(good[:strings.LastIndex(good, "rhid on")], "\n") + 1
		before := func(prefix string) string { return strings.ReplaceAll(good, "\n", "\n"+prefix) }
		bad := map[string]string{
			before("[2026-03-01 12:00:00.123] "):                 "timestamp",
			before("Mar  1 12:00:00 "):                           "timestamp",
			before("log> "):                                      "",
			good[:middle] + " --More-- \n" + good[middle:]:       "pager",
			good[:middle] + "  ---- More ----" + good[middle:]:   "pager",
			good[:middle] + "---(more 45%)---\n" + good[middle:]: "pager",
			good[:middle] + "\x1b[42D" + good[middle:]:           "control characters",
			good[:middle]: "cut off",
		}
		for _, other := range Vendors() {
			if other != vendor {
				bad[mustWrite(t, cfg, Options{For: other, Via: config.ViaBGP})] = "use --for " + other
			}
		}
		for file, want := range bad {
			_, err := Write(cfg, Options{For: vendor, Via: config.ViaBGP, Current: file, Removals: true})
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: error %v, want %q", vendor, err, want)
			}
		}
		for _, ending := range []string{"\r\n", "\r", " \n\n"} {
			o := Options{For: vendor, Via: config.ViaBGP, Current: strings.ReplaceAll(good, "\n", ending), Removals: true}
			if text := mustWrite(t, tenant(t, 1, "10.255.1.1/32", 1), o); vendor != BIRD && !strings.Contains(text, "no longer has") {
				t.Errorf("%s, lines that end with %q:\n%s", vendor, ending, text)
			}
		}
	}
}

const junosBraces = `{master:0}
admin@tor> show configuration | no-more
## Last commit: 2026-03-01 12:00:00 UTC by admin
routing-options {
    autonomous-system 65000;
}
protocols {
    bgp {
        /* the load balancers {
           of both teams */
        group RHID {
            neighbor 10.1.0.11 {
                description "cluster @@: rhid on lb1";
                authentication-key "$9$a;b{c#"; ## SECRET-DATA
            }
            inactive: neighbor 10.1.0.12 {
                description "cluster @@: rhid on lb2";
            }
        }
    }
}
`

func TestJunosDefaultForm(t *testing.T) {
	running := strings.ReplaceAll(junosBraces, "@@", string(newClusterID("rhid", "")))
	o := Options{For: Junos, Via: config.ViaBGP, Current: running, Removals: true}
	cfg := tenant(t, 1, "10.255.1.1/32", 1)
	if got := strings.TrimSpace(withoutComments(mustWrite(t, cfg, o))); got != "delete protocols bgp group RHID neighbor 10.1.0.12" {
		t.Errorf("the removals are %q", got)
	}
	o.Current = strings.TrimSuffix(running, "}\n")
	if _, err := Write(cfg, o); err == nil || !strings.Contains(err.Error(), "cut off") {
		t.Errorf("without the last brace: error %v", err)
	}
}

// FuzzJunosSetCommands checks that the conversion keeps the numbers of the lines.
func FuzzJunosSetCommands(f *testing.F) {
	f.Add(junosBraces)
	f.Fuzz(func(t *testing.T, text string) {
		lines := splitLines(text)
		if commands, err := junosSetCommands(lines); err == nil && len(commands) != len(lines) {
			t.Errorf("%d lines became %d", len(lines), len(commands))
		}
	})
}
