//go:build integration

package readback

import (
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/testfile"
)

const exportingFRR = `ip prefix-list RHID-VIPS seq 5 permit 10.1.0.100/32
ip prefix-list RHID-VIPS seq 10 permit 10.255.0.0/27 ge 32
route-map RHID-OSPF permit 10
 match ip address prefix-list RHID-VIPS
 match ip next-hop prefix-list RHID-TIER-1
exit
route-map RHID-OSPF deny 20
exit
router ospf
 redistribute kernel metric-type 1 route-map RHID-OSPF
`

// startOspfd returns when ospfd answers.
func startOspfd(t *testing.T, configuration string) Settings {
	t.Helper()
	dir, err := os.MkdirTemp("", "rhid-frr") // The user frr cannot enter the test's own directory.
	if err == nil {
		err = os.Chmod(dir, 0o777)
	}
	if err != nil {
		t.Fatal(err)
	}
	testfile.Write(t, dir+"/conf", configuration, 0o644)
	ospfd := exec.CommandContext(t.Context(), "/usr/lib/frr/ospfd", "-f", dir+"/conf", "-i", dir+"/pid", "-z", dir+"/zebra",
		"--vty_socket", dir, "-P", "0")
	if err := ospfd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { t.Log(ospfd.Wait(), os.RemoveAll(dir)) })
	s := Settings{From: []string{FRR}, FRRDirectory: dir}
	deadline := time.After(30 * time.Second)
	for tick := time.Tick(50 * time.Millisecond); Inspect(t.Context(), s, false)[0].Err != nil; {
		select {
		case <-tick:
		case <-deadline:
			t.Fatal("ospfd does not answer")
		}
	}
	return s
}

func TestFRRSaysWhichVIPsItWouldNotExport(t *testing.T) {
	third := netip.MustParsePrefix("10.1.0.102/32")
	vips := []netip.Prefix{netip.MustParsePrefix("10.1.0.100/32"), netip.MustParsePrefix("10.255.0.30/32"), third}
	for name, c := range map[string]struct {
		old, new string
		want     []Filtered
	}{
		"rhid's list":             {"", "", []Filtered{{third, "FRR's prefix list RHID-VIPS", true}}},
		"the operator's list":     {"RHID-VIPS", "OWN", []Filtered{{third, "FRR's prefix list OWN", false}}},
		"an entry without a list": {"deny 20", "permit 20", nil},
		"no route-map":            {"1 route-map RHID-OSPF", "1", nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := startOspfd(t, strings.ReplaceAll(exportingFRR, c.old, c.new))
			if got := FindFiltered(t.Context(), s, vips); !slices.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}
