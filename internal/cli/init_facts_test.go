package cli

import (
	"fmt"
	"strings"
	"testing"

	"rhid/internal/config"
)

// These are the parts of a file that is written by hand. Each key is a fact of the network, or must agree with the routers.
// Add no other key: if `rhid init` needs one for safety, then that key has the wrong default.
const (
	factsOfCluster = `
cluster: {key_file: /var/lib/rhid/gossip.keys}
allow: [10.255.0.0/24]
nodes:
  - {name: b1, site: bj, address: 10.1.0.11}
  - {name: b2, site: bj, address: 10.1.0.12}
`
	factsOfSecondSite = `  - {name: s1, site: sh, address: 10.2.0.11}
`
	factsOfBFD    = "bfd: {interval: 300ms, multiplier: 3}"
	factsOfRouter = "routers: [{address: %s, asn: 65000, password_file: /etc/rhid/bgp.password, " + factsOfBFD + "}]"
	factsOfOSPF   = `
kernel:
  readback: {from: [%s]}
  ospf: {area: 0, area_type: normal, network: broadcast, interface: eth1, router_interface: lan, router_vendor: frr,
    dead_interval: 4s, password_file: /etc/rhid/ospf.password, ospf6_key: %t, ` + factsOfBFD + `}
`
	// The tiers must be those of the route-map in the hosts' FRR, and witness_hold must match the routers' BFD.
	factsOfFRR = "  next_hop: tier\n  takeover_tier: true\n  tiers: %s\n  witness_hold: 400ms\n"

	haproxyCheck = "{type: haproxy, socket: /run/haproxy-rhid.sock, backend: web}"
)

// handWrittenCluster is a cluster, described by the flags of `rhid init` and by a file without services.
type handWrittenCluster struct {
	flags, file string
	serviceKeys string // the protocol, and the takeover order
}

func handWrittenClusters() map[string]handWrittenCluster {
	const (
		oneSite  = "--node bj:b1=10.1.0.11,b2=10.1.0.12 "
		twoSites = oneSite + "--node sh:s1=10.2.0.11 "
		bgp      = "--asn 65010 --router-asn 65000 --router bj=10.1.0.1"
		ospf     = "--interface eth1 --router-interface lan --ospf "
	)
	beijing := fmt.Sprintf("bgp: {asn: 65010}\nsites:\n  - {name: bj, "+factsOfRouter+"}\n", "10.1.0.1")
	shanghai := fmt.Sprintf("  - {name: sh, "+factsOfRouter+"}\n", "10.2.0.1")
	oneArea := factsOfCluster + "sites: [{name: bj}]"
	twoAreas := factsOfCluster + factsOfSecondSite + "sites: [{name: bj}, {name: sh}]"
	bird := fmt.Sprintf(factsOfOSPF, "bird", false) // BIRD and FRR 8.4 have no OSPFv3 authentication in common.
	frr := func(tiers string) string { return fmt.Sprintf(factsOfOSPF+factsOfFRR, "frr", true, tiers) }
	const (
		pair      = "order: [b1, b2]"
		trio      = "order: [b1, b2, s1]"
		viaKernel = ", via: [kernel]"
	)
	return map[string]handWrittenCluster{
		"BGP, one site":   {oneSite + bgp, factsOfCluster + beijing, pair},
		"BGP, two sites":  {twoSites + bgp + ",sh=10.2.0.1", factsOfCluster + factsOfSecondSite + beijing + shanghai, trio},
		"BIRD, one site":  {oneSite + ospf + "bird", oneArea + bird, pair + viaKernel},
		"BIRD, two sites": {twoSites + ospf + "bird", twoAreas + bird, trio + viaKernel},
		"FRR, one site":   {oneSite + ospf + "frr", oneArea + frr("[5, 10, 130, 250]"), pair + viaKernel},
		"FRR, two sites":  {twoSites + ospf + "frr", twoAreas + frr("[5, 10, 90, 170, 250]"), trio + viaKernel},
	}
}

func TestFileWithOnlyFactsEqualsThatOfInit(t *testing.T) {
	services := map[string]struct {
		flags, keys string
		safeValues  []string
	}{
		"haproxy": {
			"--port 8080 --haproxy 10.9.1.1:9000", "ports: [8080], check: " + haproxyCheck,
			[]string{"watch_servers: true", "watch_maxconn: true", "watch_exit: true"},
		},
		"tcp": {"--port 8080", `ports: [8080], check: {type: tcp, address: "self:8080"}`, []string{"watch_backlog: true"}},
		"udp": {"--port 514/udp", `udp_ports: [514], check: {type: udp, address: "self:514", send: "\n", silence: ok}`, nil},
	}
	for name, cluster := range handWrittenClusters() {
		for check, service := range services {
			t.Run(name+", "+check, func(t *testing.T) {
				_, _, files := initFiles(t, cluster.flags+" --vip 10.255.0.10 "+service.flags)
				byHand := fmt.Sprintf("%sservices: [{name: web, vips: [10.255.0.10/32], %s, %s}]\n", cluster.file, cluster.serviceKeys, service.keys)
				resolved := parseWithoutWarning(t, byHand)
				if diff := config.Diff(resolved, parseWithoutWarning(t, files["rhid.yaml"])); len(diff) > 0 {
					t.Errorf("rhid init writes more than facts (by hand -> rhid init):\n%s", strings.Join(diff, "\n"))
				}
				for _, value := range append(service.safeValues, "all_down: keep", "standby_probes: true", "confirm_removals: true") {
					if !strings.Contains(config.Text(resolved), value) {
						t.Errorf("the files do not resolve to %s", value)
					}
				}
			})
		}
	}
}

func parseWithoutWarning(t *testing.T, text string) *config.Config {
	t.Helper()
	cfg, err := config.Parse("rhid.yaml", []byte(text), nil)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if len(cfg.Written.Warnings) > 0 {
		t.Errorf("%v\n%s", cfg.Written.Warnings, text)
	}
	return cfg
}
