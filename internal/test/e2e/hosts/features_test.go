package hosts

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"rhid/internal/config"
)

// This file chooses the labs that try the features which touch the kernel in pairs. It needs no root.

// features is a set of features. One lab runs one set.
type features uint

const (
	withKeep features = 1 << iota
	withStandbyProbes
	withOSPF
	withIPv6
	withBindAlways
	withBindNever
	withShift
	withShadow
	withVRF
	withIPVS

	allFeatures = withIPVS<<1 - 1

	// kernelFeatures need the modules of a distribution's kernel.
	kernelFeatures = withVRF | withIPVS
	// maskingFeatures change how a host takes a VIP's packets, which can hide a fault between two other features.
	maskingFeatures = withBindAlways | withBindNever | withIPVS
	// productionFeatures are the first lab, which CI runs.
	productionFeatures = withKeep | withStandbyProbes | withIPv6
)

// featureSeed chooses among the equally good sets of labs.
const featureSeed = 1

func (f features) has(all features) bool { return f&all == all }

// split returns each feature as a set of its own.
func (f features) split() (singles []features) {
	for one := features(1); one <= f; one <<= 1 {
		if f.has(one) {
			singles = append(singles, one)
		}
	}
	return singles
}

func (f features) String() string {
	names := map[features]string{
		withKeep: "keep_connections", withStandbyProbes: "standby_probes", withOSPF: "ospf", withIPv6: "ipv6", withBindAlways: "bind_always",
		withBindNever: "bind_never", withShift: "shift", withShadow: "shadow", withVRF: "vrf", withIPVS: "ipvs",
	}
	var list []string
	for _, one := range f.split() {
		list = append(list, names[one])
	}
	return strings.Join(list, ",")
}

// text returns a piece of the configuration if the set has a feature.
func (f features) text(feature features, piece string) string {
	if f.has(feature) {
		return piece
	}
	return ""
}

// config returns the file of both nodes. The services atm and pos differ only in their VIPs.
// A ramp is the file's form of a traffic shift. Shadow mode and IPVS have no keys.
func (f features) config() string {
	routers := `, routers: [
    {name: r4, address: 10.1.0.254, asn: 65000, source: 10.1.0.N, families: [ipv4]},
    {name: r6, address: "fd00:1::fe", asn: 65000, source: "fd00:1::N", families: [ipv6]}]`
	if f.has(withOSPF) {
		routers = ""
	}
	node := "  - {name: lbN, site: a, address: 10.9.9.N" + routers + "}\n"
	service := `  - name: %s
    vips: [10.255.0.%[2]d/32` + f.text(withIPv6, `, "fd00:255::%[2]d/128"`) + `]
    ports: [9100]
    order: [lb1, lb2]
    check: {type: interface, device: lo}
    failback: {delay: 1s` + f.text(withShift, ", ramp: 10s") + "}\n" +
		f.text(withKeep, "    keep_connections: true\n") +
		f.text(withOSPF, "    via: [kernel]\n")
	standbyProbes := cmp.Or(f.text(withStandbyProbes, ", standby_probes: true"), ", standby_probes: false")
	return "cluster: {name: hosts, key_file: /tmp/gossip.key" + standbyProbes + "}\n" +
		f.text(withOSPF, "kernel: {readback: {from: [frr]}, next_hop: tier, tier_devices: [tier0, tier1, tier2]}\n") +
		f.text(withBindAlways, "vip: {bind: always}\n") +
		f.text(withBindNever, "vip: {bind: never}\n") +
		f.text(withVRF, "vrf: blue\n") +
		"bgp: {asn: 65010}\nsites: [{name: a}]\n" +
		"nodes:\n" + strings.ReplaceAll(node, "N", "1") + strings.ReplaceAll(node, "N", "2") +
		"services:\n" + fmt.Sprintf(service, "atm", 10) + fmt.Sprintf(service, "pos", 11)
}

// isAllowed reports whether `rhid config check` accepts the features together.
func (f features) isAllowed() bool {
	_, err := config.Parse("rhid.yaml", []byte(f.config()), nil)
	return err == nil
}

// allPairs returns every set of two features.
func allPairs() (pairs []features) {
	for set := range allFeatures + 1 {
		if len(set.split()) == 2 {
			pairs = append(pairs, set)
		}
	}
	return pairs
}

func refusedPairs() []features { return slices.DeleteFunc(allPairs(), features.isAllowed) }

// combination is something that a lab must try: two features together, or one without another.
type combination struct{ on, off features }

// isTriedBy reports that a lab has the combination, and no third feature that could hide its faults.
func (c combination) isTriedBy(row features) bool {
	return row.has(c.on) && row&c.off == 0 && row&maskingFeatures&^c.on == 0
}

// combinations returns the allowed pairs of some features. Each of the ordinary features must also run without each other one,
// because a feature such as keep_connections can make up for another's fault.
func combinations(among features) map[combination]bool {
	refused := refusedPairs()
	all := map[combination]bool{}
	for _, one := range among.split() {
		for _, other := range (among &^ one).split() {
			if !slices.Contains(refused, one|other) {
				all[combination{on: one | other}] = true
			}
			if (one|other)&(maskingFeatures|kernelFeatures) == 0 {
				all[combination{on: one, off: other}] = true
			}
		}
	}
	return all
}

// coveringRows returns a small pairwise covering array that begins with some rows. It is the best of several greedy searches.
func coveringRows(seed uint64, among features, wanted map[combination]bool, first ...features) (best []features) {
	refused := refusedPairs()
	var candidates []features
	for row := range among + 1 {
		if among.has(row) && !slices.ContainsFunc(refused, row.has) {
			candidates = append(candidates, row)
		}
	}
	random := rand.New(rand.NewPCG(seed, 0))
	for range 20 {
		random.Shuffle(len(candidates), func(i, j int) { candidates[i], candidates[j] = candidates[j], candidates[i] })
		if rows := coverGreedily(candidates, slices.Collect(maps.Keys(wanted)), first); best == nil || len(rows) < len(best) {
			best = rows
		}
	}
	return best
}

// coverGreedily adds the candidate that tries the most open combinations, until no candidate tries any.
func coverGreedily(candidates []features, open []combination, first []features) []features {
	rows := slices.Clone(first)
	for {
		open = slices.DeleteFunc(open, func(c combination) bool { return slices.ContainsFunc(rows, c.isTriedBy) })
		var best features
		most := 0
		for _, row := range candidates {
			tried := 0
			for _, c := range open {
				if c.isTriedBy(row) {
					tried++
				}
			}
			if tried > most {
				best = row
				most = tried
			}
		}
		if most == 0 {
			return rows
		}
		rows = append(rows, best)
	}
}

// namespaceRows returns the labs that run under any kernel.
func namespaceRows(seed uint64) []features {
	const among = allFeatures &^ kernelFeatures
	return coveringRows(seed, among, combinations(among), productionFeatures)
}

// kernelRows returns the labs for the pairs with a VRF or IPVS.
func kernelRows(seed uint64) []features {
	wanted := combinations(allFeatures)
	maps.DeleteFunc(wanted, func(c combination, _ bool) bool { return c.on&kernelFeatures == 0 })
	return coveringRows(seed, allFeatures, wanted)
}

func TestRowsCoverEveryAllowedPair(t *testing.T) {
	plain := namespaceRows(featureSeed)
	rows := slices.Concat(plain, kernelRows(featureSeed))
	t.Logf("%d and %d rows: %v", len(plain), len(rows)-len(plain), rows)
	for _, row := range rows {
		if !row.isAllowed() {
			t.Errorf("rhid refuses the file of %s", row)
		}
	}
	// A mistake in the labs' file would otherwise pass for a pair that rhid refuses.
	refused := refusedPairs()
	if want := []features{withBindAlways | withBindNever, withOSPF | withShift}; !slices.Equal(refused, want) {
		t.Errorf("the refused pairs are %v, want %v", refused, want)
	}
	for _, pair := range allPairs() {
		mustRunIn := rows
		if pair&kernelFeatures == 0 {
			mustRunIn = plain
		}
		hasUnmasked := func(row features) bool { return row.has(pair) && pair.has(row&maskingFeatures) }
		if !slices.Contains(refused, pair) && !slices.ContainsFunc(mustRunIn, hasUnmasked) {
			t.Errorf("no lab tries %s", pair)
		}
	}
}
