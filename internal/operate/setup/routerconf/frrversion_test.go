package routerconf

import (
	"strings"
	"testing"
)

func TestOSPF6SyntaxFollowsFRRVersion(t *testing.T) {
	isLegacyLine := map[string]bool{
		" interface eth1 area 0\n":                                  true,
		" interface eth2 area 0\n":                                  true,
		" set metric-type type-1\n":                                 true,
		" redistribute kernel route-map RHID-OSPF6\n":               true,
		" ipv6 ospf6 area 0\n":                                      false,
		" redistribute kernel metric-type 1 route-map RHID-OSPF6\n": false,
	}
	for version, legacy := range map[string]bool{"": false, "7.5": true, "7.5.1-22.el8": true, "8.0": true, "8.1": false, "10.0": false} {
		o := Options{For: FRR, Via: "kernel", HostInterface: "eth1", RouterInterface: "eth2", Area: "0", FRRVersion: version}
		text, err := Write(parse(t, ""), o)
		if err != nil {
			t.Fatal(err)
		}
		for line, legacyLine := range isLegacyLine {
			if got, want := strings.Contains(text, line), legacy == legacyLine; got != want {
				t.Errorf("version %q has %q: %v, want %v", version, line, got, want)
			}
		}
	}
}

func TestInvalidFRRVersion(t *testing.T) {
	for version, want := range map[string]string{"latest": "not a version", "-8.1": "not a version", "7.4": "7.5 or later"} {
		_, err := Write(parse(t, ""), Options{For: FRR, Via: "kernel", FRRVersion: version})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("version %q: error %v, want %q", version, err, want)
		}
	}
}
