package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
)

// clusterOf returns the daemon's cluster, or an empty cluster if it has none.
func clusterOf(s *control.Status) *control.Cluster { return cmp.Or(s.Cluster, &control.Cluster{}) }

// printCluster prints the members, and their connectivity if some live nodes cannot see each other.
func printCluster(p page, s control.Status, now time.Time) {
	header := "NODE SITE STATE SINCE ANNOUNCES"
	if p.wide() {
		header = "NODE SITE STATE SINCE TAKEN-OVER ADDRESS VERSION CONFIG ANNOUNCES"
	}
	tableOf(p, header, s.Cluster.Nodes, func(n control.Node) []string {
		load := fmt.Sprint(n.Load)
		if n.Capacity > 0 {
			load += fmt.Sprintf(" of %d", n.Capacity)
		}
		if n.Name == s.Node {
			n.Since = s.Started
		}
		row := []string{n.Name, cmp.Or(n.Site, "-"), n.Liveness, age(n.Since, now)}
		if p.wide() {
			row = append(row, load, n.Address, cmp.Or(n.Version, "-"), cmp.Or(shortDigest(n.Digest), "-"))
		}
		announces := listOrDash(n.Announcing)
		if len(n.Announcing) > maxListedRows && !p.wide() {
			announces = fmt.Sprintf("%d services", len(n.Announcing))
		}
		return append(row, announces)
	})
	fmt.Fprintln(p)
	printMatrix(p, liveNodes(s.Cluster))
	if !s.Cluster.Encrypted && len(s.Cluster.Nodes) > 1 {
		p.say("Gossip is not encrypted: the cluster has no key.\n")
	}
}

func intentText(i *control.Intent) string {
	text := i.Kind + " " + i.Subject + prefixed(" to ", i.Target())
	if !i.Until.IsZero() {
		text += " until " + timestamp(i.Until)
	}
	return text + prefixed(" by ", i.Who) + prefixed(" on ", i.Node) + prefixed(": ", i.Why)
}

// prefixed returns prefix + text, or "" if text is empty.
func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

func liveNodes(c *control.Cluster) []control.Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n control.Node) bool { return n.Liveness != "alive" })
}

func printMatrix(w page, live []control.Node) {
	full := true
	header := []string{"SEES"}
	var rows [][]string
	for _, n := range live {
		header = append(header, n.Name)
		row := []string{n.Name}
		for _, other := range live {
			sees := n.Name == other.Name || slices.Contains(n.Sees, other.Name)
			full = full && sees
			row = append(row, yesNo(sees))
		}
		rows = append(rows, row)
	}
	if !full {
		table(w, strings.Join(header, " "), rows)
		fmt.Fprintln(w)
	}
}

func printLinks(w page, links []control.Link, now time.Time) {
	if len(links) == 0 {
		return
	}
	var rows [][]string
	for _, l := range links {
		effect := l.Effect
		if len(l.Backends) > 0 {
			effect += " (" + strings.Join(l.Backends, ", ") + ")"
		}
		for i, p := range l.Probes {
			row := []string{"", "", "", "", cmp.Or(p.Target, "-"), p.State.String(), p.Detail}
			if i == 0 {
				copy(row, []string{l.Name, effect, l.State.String(), age(l.Since, now)})
			}
			rows = append(rows, row)
		}
	}
	table(w, "LINK EFFECT STATE SINCE TARGET PROBES DETAIL", rows)
	fmt.Fprintln(w)
}

func printOverload(w page, s control.Status, now time.Time) {
	o := s.Overload
	if o == nil {
		return
	}
	words := map[string]string{"up": "not overloaded", "down": "OVERLOADED, accepts no more services"}
	state := cmp.Or(words[o.State.String()], "overload not known yet")
	fmt.Fprintf(w, "node %s: %s for %s: %s\n\n", s.Node, state, age(o.Since, now), o.Detail)
}
