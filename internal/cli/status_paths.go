package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
)

// printPaths shows which node each site reaches for each VIP, unreachable VIPs first.
// Without list, VIPs are only counted if they are many or have no probe result.
func printPaths(p page, all []control.Service, list bool) {
	var unreachable, others [][]string
	total := 0
	unverified := 0
	for i := range all {
		for _, paths := range all[i].Paths.ByVIP() {
			total++
			verified := verifiedText(&all[i], paths)
			row := []string{paths[0].VIP.String(), all[i].Name, verified, pathsText(paths)}
			fails := slices.ContainsFunc(all[i].Failures(), func(e control.Evidence) bool { return e.VIP == paths[0].VIP })
			if paths.Has(control.PathUnreachable) || (fails && len(all[i].Holders) > 0) {
				unreachable = append(unreachable, row)
				continue
			}
			if verified == notVerified {
				unverified++
			}
			if list || paths.Has(control.PathReached) || verified != notVerified {
				others = append(others, row)
			}
		}
	}
	if total == 0 {
		if list && len(all) > 0 {
			p.say("VIP paths are unverified: the daemon reports no path probes")
			fmt.Fprintln(p)
		}
		return
	}
	rows := unreachable
	if list || total <= maxListedRows {
		rows = append(rows, others...)
	}
	tableIfAny(p, "VIP SERVICE VERIFIED SITE-REACHES", rows)
	if len(rows) < total {
		p.say("%d of %d VIPs reached from every site, %d unverified: rhid status paths", total-len(unreachable)-unverified, total, unverified)
	}
	fmt.Fprintln(p)
}

const notVerified = "no"

// verifiedText says how far the evidence confirms one VIP of a service: "service" if service probes from every site
// connect to every port, "clients" if every port is shown to work and clients have shown some, and otherwise "route" or "no".
func verifiedText(s *control.Service, paths control.Paths) string {
	evidence := slices.DeleteFunc(slices.Clone(s.Evidence), func(e control.Evidence) bool { return e.VIP != paths[0].VIP })
	byClients := func(e control.Evidence) bool {
		return e.Basis == control.BasisClients || e.Basis == control.BasisDatagrams
	}
	byServiceProbes := !slices.ContainsFunc(evidence, func(e control.Evidence) bool { return e.Basis != control.BasisServiceProbe })
	switch {
	case len(evidence) == 0, slices.ContainsFunc(evidence, func(e control.Evidence) bool { return e.Fails() }):
		return notVerified
	case byServiceProbes:
		return string(control.ServiceVerified)
	case s.Delivered() == control.DeliveryServed && slices.ContainsFunc(evidence, byClients):
		return "clients"
	case paths.Verification() == control.Unverified:
		return notVerified
	default:
		return string(control.RouteVerified)
	}
}

// printEvidence shows what the state of a service rests on, for each VIP and site.
func printEvidence(p page, s *control.Service) {
	var rows [][]string
	for _, e := range s.Evidence {
		vip := "-"
		if e.VIP.IsValid() {
			vip = e.VIP.String()
		}
		row := []string{vip, cmp.Or(e.Site, "-"), string(e.State), e.Detail}
		if len(rows) == 0 || !slices.Equal(rows[len(rows)-1], row) { // what holds for the whole VIP is the same for each port
			rows = append(rows, row)
		}
	}
	tableOrSummary(p, "VIP FROM-SITE STATE EVIDENCE", rows, true, "")
}

func pathsText(paths control.Paths) string {
	texts := make([]string, len(paths))
	for i, path := range paths {
		text := strings.Join(path.Nodes, ", ")
		if path.State != control.PathReached {
			text = string(path.State) + prefixed(" from ", strings.Join(path.UnreachableFrom, ", ")) + prefixed(", else ", text)
		}
		if path.Port != 0 {
			text += fmt.Sprintf(" (no service probe connects to port %d)", path.Port)
		}
		if path.Site != "" {
			text = path.Site + ": " + text
		}
		texts[i] = text
	}
	return strings.Join(texts, "; ")
}

// printHandovers shows why nodes that are not elected keep their routes.
func printHandovers(p page, all []control.Service, list bool, now time.Time) {
	var rows [][]string
	for i := range all {
		for _, h := range all[i].Handovers {
			rows = append(rows, []string{h.State, all[i].Name, h.Node, age(h.Since, now), h.Detail})
		}
	}
	summary := fmt.Sprintf("%d handovers are unfinished: rhid status paths", len(rows))
	tableOrSummary(p, "HANDOVER SERVICE NODE SINCE WHY", rows, list, summary)
}

// tableOrSummary prints a section if it has rows. Unless list is set, it prints the summary instead of many rows.
func tableOrSummary(p page, header string, rows [][]string, list bool, summary string) {
	if len(rows) == 0 {
		return
	}
	if list || len(rows) <= maxListedRows {
		table(p, header, rows)
	} else {
		p.say("%s", summary)
	}
	fmt.Fprintln(p)
}

// printClients shows what the nodes see of their clients. A node watches its clients only while probes are lost.
func printClients(p page, all []control.Service, list bool) {
	var rows [][]string
	for i := range all {
		for _, c := range all[i].Clients {
			rows = append(rows, []string{c.VIP.String(), all[i].Name, c.Node, c.Verdict, c.Seen})
		}
	}
	if len(rows) == 0 {
		return
	}
	shown := rows
	if !list {
		shown = rows[:min(len(rows), maxListedRows)]
	}
	table(p, "VIP SERVICE NODE CLIENTS SEEN", shown)
	if len(shown) < len(rows) {
		p.say("and %d more: rhid status paths", len(rows)-len(shown))
	}
	fmt.Fprintln(p)
}
