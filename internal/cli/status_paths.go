package cli

import (
	"fmt"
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
			row := []string{paths[0].VIP.String(), all[i].Name, verifiedText(paths), pathsText(paths)}
			if paths.Has(control.PathUnreachable) {
				unreachable = append(unreachable, row)
				continue
			}
			if paths.Verification() == control.Unverified {
				unverified++
			}
			if list || paths.Has(control.PathReached) || paths.Verification() != control.Unverified {
				others = append(others, row)
			}
		}
	}
	if total == 0 { // an older daemon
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

func verifiedText(paths control.Paths) string {
	if v := paths.Verification(); v != control.Unverified {
		return string(v)
	}
	return "no"
}

func pathsText(paths control.Paths) string {
	texts := make([]string, len(paths))
	for i, path := range paths {
		text := strings.Join(path.Nodes, ", ")
		if path.State != control.PathReached {
			text = string(path.State) + prefixed(" from ", strings.Join(path.UnreachableFrom, ", ")) + prefixed(", else ", text)
		}
		if path.Port != 0 {
			text += fmt.Sprintf(" (port %d does not accept connections)", path.Port)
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
