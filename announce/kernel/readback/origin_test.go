package readback

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// In the files *-origins.txt, the host is in the normal area 10. In *-origins-nssa.txt, it is in the NSSA 20.
// The border router 1.1.1.1 joins both to area 0, which has the router 2.2.2.2. The router 5.5.5.5 is in the NSSA, and the others
// are in area 10. The router 4.4.4.4 has been cut off, and its LSAs are still there.

func findRecorded(t *testing.T, finder *OriginFinder, r *recording, prefix netip.Prefix) string {
	t.Helper()
	find := findInOspf6d
	if r.isBIRD {
		find = findInBIRD
	} else if prefix.Addr().Is4() {
		find = finder.findInOspfd
	}
	found := Origins{}
	if err := find(r.dial(t), []netip.Prefix{prefix}, found); err != nil {
		t.Fatalf("%s: %v, after %q", prefix, err, r.asked)
	}
	var words []string
	for _, origin := range found[prefix] {
		words = append(words, [...]string{"", "intra", "inter", "E1", "E2"}[origin.Type], origin.Router.String())
		if origin.Type == External2 {
			words = append(words, fmt.Sprint(origin.Metric))
		}
	}
	return strings.Join(words, " ")
}

func TestOriginsInRecordedDaemons(t *testing.T) {
	for daemon, own := range map[string]string{"frr-8.4": "11", "frr-10.7": "12", "bird-2.0": "13", "bird-3.4": "14"} {
		normal, nssa := readRecording(t, daemon+"-origins"), readRecording(t, daemon+"-origins-nssa")
		for _, tt := range []struct {
			name     string
			from     *recording
			prefixes string
			want     string
		}{
			{"a loopback in the area", normal, "10.255.0.1/32 fd00:255::1/128", "intra 3.3.3.3"},
			{"a loopback in area 0", normal, "10.255.0.2/32 fd00:255::2/128", "inter 1.1.1.1"},
			{"type 5 with a type 1 metric", normal, "10.255.0.3/32 fd00:255::3/128", "E1 3.3.3.3"},
			{"type 5 with a type 2 metric", normal, "10.255.0.4/32 fd00:255::4/128", "E2 2.2.2.2 30"},
			{"an unreachable router's loopback", normal, "10.255.0.5/32 fd00:255::5/128", ""},
			{"an unreachable router's type 5", normal, "10.255.0.6/32 fd00:255::6/128", ""},
			{"a translated type 7", normal, "10.255.0.7/32 fd00:255::7/128", "E1 1.1.1.1"},
			{"a flushed type 5", normal, "10.255.0.8/32 fd00:255::8/128", ""},
			{"beside the host's own route", normal, "10.255.0." + own + "/32 fd00:255::" + own + "/128", "E2 2.2.2.2 30"},
			{"a covering prefix with the same address", normal, "10.255.1.0/32 fd00:255:1::/128", ""},
			{"a block whose LSA has the host bits set", normal, "10.255.4.0/28", "E1 6.6.6.6"},
			{"a loopback in area 0, from an NSSA", nssa, "10.255.0.2/32 fd00:255::2/128", "inter 1.1.1.1"},
			{"type 7", nssa, "10.255.0.7/32 fd00:255::7/128", "E1 5.5.5.5"},
		} {
			for prefix := range strings.FieldsSeq(tt.prefixes) {
				if got := findRecorded(t, new(OriginFinder), tt.from, netip.MustParsePrefix(prefix)); got != tt.want {
					t.Errorf("%s, %s, %s: got %q, want %q", daemon, tt.name, prefix, got, tt.want)
				}
			}
		}
	}
}

func TestOspfdShowsTheForwardingAddress(t *testing.T) {
	prefix := netip.MustParsePrefix("10.255.0.7/32")
	for name, database := range map[string]string{"frr-8.4-origins": "external", "frr-10.7-origins-nssa": "nssa-external"} {
		got := parsePrefixLSAs(readRecording(t, name).replies["show ip ospf database "+database+" 10.255.0.7"], prefix)
		if len(got) != 1 || got[0].ForwardTo != netip.MustParseAddr("10.20.0.5") {
			t.Errorf("%s: got %+v, want the forwarding address 10.20.0.5", name, got)
		}
	}
}

// At rest, no query returns anything that grows with the number of routes.
func TestOspfdIsAskedForRouterLSAsOnlyAfterAChange(t *testing.T) {
	r := readRecording(t, "frr-10.7-origins")
	var finder OriginFinder
	ask := func() []string {
		r.asked = nil
		findRecorded(t, &finder, r, netip.MustParsePrefix("10.255.0.3/32"))
		return r.asked
	}
	ask()
	want := []string{
		"show ip ospf", "show ip ospf database summary 10.255.0.3", "show ip ospf database external 10.255.0.3",
		"show ip ospf border-routers",
	}
	if diff := cmp.Diff(want, ask()); diff != "" {
		t.Errorf("at rest (-want +got):\n%s", diff)
	}
	summary := r.replies["show ip ospf"]
	r.replies["show ip ospf"] = strings.Replace(summary, lsaCounts(summary, "router")[0], "8. Checksum Sum 0x00000001", 1)
	if asked := ask(); !slices.Contains(asked, "show ip ospf database router") {
		t.Errorf("after a router LSA has changed, only these were asked: %q", asked)
	}
}

func FuzzOrigins(f *testing.F) {
	f.Add("10.255.0.4/32 unicast [o 13:55:59.722] * E2 (150/20/30) [2.2.2.2]\n\tvia 10.10.0.1 on e10")
	f.Add("Destination: 10.255.0.4/32\nPath Type: External-2\nLS Origin: AS-External Id: 0.0.0.1 Adv: 2.2.2.2\nMetric: 20 (30)")
	f.Add("LS age: 1\nAdvertising Router: 1.1.1.1\nNetwork Mask: /32\nMetric Type: 1\nMetric: 20\nForward Address: 10.20.0.5")
	f.Add("Number of NSSA LSA 1.\nLS age: 1\nAdvertising Router: 3.3.3.3\n(Link ID) Net: 10.255.0.1\nNetwork Mask: 255.255.255.255")
	f.Fuzz(func(t *testing.T, text string) {
		prefix := netip.MustParsePrefix("10.255.0.4/32")
		origins := append(parseOspf6dRoutes(text, prefix), parsePrefixLSAs(text, prefix)...)
		if origin, ok := parseBIRDRoute(strings.Split(text, "\n")); ok {
			origins = append(origins, origin)
		}
		for _, origin := range origins {
			if origin.Type == 0 || !origin.Router.Is4() {
				t.Errorf("incomplete origin %+v", origin)
			}
		}
		for link := range parseStubLinks(text) {
			if !link.IsValid() {
				t.Errorf("stub link %v", link)
			}
		}
		populatedDatabases(text)
	})
}
