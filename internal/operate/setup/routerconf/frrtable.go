package routerconf

import (
	"fmt"
	"slices"
)

// frrLastImportTable is the highest table that zebra follows. The command accepts 252 too.
const frrLastImportTable = 251

// checkFRRTable refuses the tables that FRR cannot redistribute into OSPF.
// import-table is for IPv4, and table-direct takes a table number in bgpd only.
func checkFRRTable(h host) error {
	if h.table == mainTable {
		return nil
	}
	if hasIPv6(h.families) {
		return fmt.Errorf("kernel.table is %d: FRR redistributes IPv6 VIPs from the main table only; remove kernel.table, or use BIRD", h.table)
	}
	if h.table > frrLastImportTable {
		return fmt.Errorf("kernel.table is %d: FRR imports tables 1 to %d only; choose one of them, or use BIRD", h.table, frrLastImportTable)
	}
	return checkFRRRankChanges(h)
}

// checkFRRRankChanges refuses configurations in which a change of rank would withdraw a VIP. rhid adds
// the new route and deletes the old one; zebra then deletes its only copy, unless the next hops differ.
func checkFRRRankChanges(h host) error {
	for _, s := range h.services {
		ranks := len(s.Order) + 1 // a draining node ranks behind all others
		if h.hasTakeoverTier {
			ranks++
		}
		tiers := slices.Sorted(slices.Values(h.tiers[:min(ranks, len(h.tiers))]))
		nextHops := len(slices.Compact(tiers))
		ranksShareNextHop := s.Metric.Step != 0 && nextHops < ranks
		if ranksShareNextHop || (nextHops > 1 && !importTableComparesNextHops(h.options.FRRVersion)) {
			return fmt.Errorf("kernel.table is %d: FRR would withdraw service %s when a node's rank changes; "+
				"use kernel.next_hop: tier with %d different tiers (needs --frr-version 7.5, or 10.3 or later), "+
				"or metric.step: 0 without tiers (equal costs), or the main table, or BIRD", h.table, s.Name, ranks)
		}
	}
	return nil
}

// frrImportTable makes zebra copy the VIPs into the main table, because ospfd sees no other table.
func frrImportTable(t *text, h host) {
	t.comment("zebra copies the VIPs of table %d into the main table.", h.table)
	t.comment("Print this configuration again before changing nodes, services, tiers or FRR's version: not all combinations work.")
	t.line("ip import-table %d route-map RHID-IMPORT\n!", h.table)
}
