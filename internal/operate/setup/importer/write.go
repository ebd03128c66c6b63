package importer

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/sys/prose"
)

type writer struct{ bytes.Buffer }

func (w *writer) linef(format string, args ...any) { fmt.Fprintf(w, format+"\n", args...) }

func (w *writer) commentf(format string, args ...any) {
	w.linef("# %s", comment(fmt.Sprintf(format, args...)))
}

func (w *writer) block(indent string, fs fields) {
	for _, f := range fs {
		w.linef("%s%s", indent, f)
	}
}

// write returns the configuration, and the same without its list of TODOs.
func (c *cluster) write(network string, warnings []string) (text, withoutTodos []byte) {
	w := new(writer)
	w.commentf("Imported from %s. Use the same file on every node, and read the notes at its end.", c.format)
	for i, h := range c.hosts {
		if h.source != nil {
			w.commentf("Node %d: %s", i+1, strings.Join(h.source.files, ", "))
		}
	}
	for _, proxy := range c.proxies {
		w.commentf("HAProxy: %s", strings.Join(proxy.source.files, ", "))
	}
	for _, warning := range warnings {
		w.commentf("%s", warning)
	}
	c.writeTodos(w)
	start := w.Len()
	w.linef("\n# rhid rollout installs the keys from the files beside this one; rhid import --dir creates them.\n%s", network)
	w.linef("\nchecks:")
	for _, check := range c.checks {
		w.linef("  %s:", scalar(check.name))
		w.block("    ", check.fields)
	}
	w.linef("\nservices:")
	for _, s := range c.services {
		c.writeService(w, s)
	}
	if c.notify != nil {
		w.linef("\nnotify:")
	}
	for _, n := range c.notify {
		w.linef("  - name: %s\n    services: [%s]\n    exec:", scalar(n.name), scalar(n.service))
		w.linef("      %s\n      keepalived: true", field{key: "command", values: n.command, isList: true})
	}
	c.writeNotes(w)
	return w.Bytes(), w.Bytes()[start:]
}

func (c *cluster) writeTodos(w *writer) {
	seen := map[string]bool{}
	var sources []*source
	for _, h := range c.hosts {
		if h.source != nil {
			sources = append(sources, h.source)
		}
	}
	for _, proxy := range c.proxies {
		sources = append(sources, proxy.source)
	}
	for _, s := range sources {
		for _, text := range s.todos {
			if len(seen) == 0 {
				w.linef("\n# These points can change which node serves, or leave a failure unnoticed.")
				w.linef("# The file is invalid until you have deleted this key.\nTODO:")
			}
			if !seen[text] {
				w.linef("  - %s", scalar(text))
			}
			seen[text] = true
		}
	}
}

func (c *cluster) writeService(w *writer, s *service) {
	first := s.instances[0]
	w.linef("  - name: %s", scalar(s.name))
	vips := field{key: "vips", values: prose.Strings(s.vips), isList: true}
	if len(s.vips) == 0 {
		vips.values = []string{todo(first.noVIPs)}
	}
	w.linef("    %s", vips)
	if slices.ContainsFunc(s.vips, func(p netip.Prefix) bool { return p.Bits() < 24 || (p.Addr().Is6() && p.Bits() < 48) }) {
		w.linef("    short_prefixes: true")
	}
	if c.options.UsesOSPF() {
		w.linef("    via: [kernel]")
	}
	if len(s.ports) > 0 {
		w.linef("    ports: [%s]", strings.Join(s.ports, ", "))
	} else {
		w.linef("    # ports: [443]  # the TCP ports that clients use (--port), for service probes")
	}
	c.writeElection(w, s)
	if len(s.checks) == 1 {
		w.linef("    check: %s", s.checks[0])
	} else {
		w.linef("    check: {all: [%s]}", strings.Join(s.checks, ", "))
	}
	switch {
	case first.down != nil:
		w.linef("    all_down: announce  # there is a route even if the check fails on every node")
	case first.withdraws && first.proxy == nil:
		w.linef("    all_down: withdraw  # as in %s; delete it to keep the last route if the check fails on every node", c.format)
	}
	if c.options.KeepConnections && len(s.ports) > 0 {
		w.linef("    keep_connections: true  # also between sites")
	}
	if first.bind != "" {
		w.linef("    vip: {bind: %s}", first.bind)
	}
	if !c.options.UsesOSPF() {
		writeBGPAttributes(w, first)
	} else if first.communities != nil || first.up.localPreference > 0 {
		first.at.notef("its communities and local preference are dropped, because OSPF has none")
	}
}

func writeBGPAttributes(w *writer, first *instance) {
	if first.communities != nil {
		w.linef("    %s", field{key: "communities", values: first.communities, isList: true})
	}
	if first.up.localPreference > 0 {
		w.linef("    local_preference: %d", first.up.localPreference)
	}
}

func (c *cluster) writeElection(w *writer, s *service) {
	order := field{key: "order", isList: true}
	var priorities []int
	for _, h := range s.order {
		order.values = append(order.values, h.name)
	}
	for _, in := range s.instances {
		priorities = append(priorities, in.priority)
	}
	if c.format == Keepalived {
		w.linef("    %s  # by priority: %s", order, strings.Join(prose.Strings(priorities), ", "))
	} else {
		w.linef("    %s\n    announcers: all\n    metric: %s", order, s.metric)
	}
	if s.preferences != nil {
		w.linef("    preference:\n      nodes: %s", s.preferences)
	}
	if s.penalties != nil {
		w.linef("      penalties: %s", s.penalties)
	}
	first := s.instances[0]
	if first.failback != nil {
		w.linef("    failback: %s", first.failback)
	}
	if first.proxy == nil {
		w.linef("    damping: {penalty: 0}  # as in %s; delete it to hold a flapping node down", c.format)
	}
}

// notes collects the places of each distinct remark, in the order of the files.
type notes struct {
	remarks []string
	places  map[string][]string
}

// add records the reasons for a directive. It names the directive only by its keyword, because the arguments may be secrets.
func (n *notes) add(d *directive, reasons []string) {
	at := d.place.String()
	if !d.used && d.end > d.line {
		at += "-" + strconv.Itoa(d.end)
	}
	for _, reason := range reasons {
		remark := fmt.Sprintf("%.60s: %s", d.keyword(), reason)
		if n.places[remark] == nil {
			n.remarks = append(n.remarks, remark)
		}
		if places := n.places[remark]; len(places) == 0 || places[len(places)-1] != at {
			n.places[remark] = append(places, at)
		}
	}
}

// addSkipped adds a directive, and the parts of it that other files contribute.
func (n *notes) addSkipped(d, top *directive, parentFile string) {
	if d.file != parentFile {
		n.add(d, top.notes)
	}
	for _, child := range d.children {
		n.addSkipped(child, top, d.file)
	}
}

func (c *cluster) writeNotes(w *writer) {
	changed := &notes{places: map[string][]string{}}
	skipped := &notes{places: map[string][]string{}}
	var visit func([]*directive)
	visit = func(directives []*directive) {
		for _, d := range directives {
			if d.used {
				changed.add(d, d.notes)
				visit(d.children)
			} else {
				skipped.addSkipped(d, d, "")
			}
		}
	}
	for _, h := range c.hosts {
		visit(h.directives)
	}
	for _, proxy := range c.proxies {
		visit(proxy.remarks)
	}
	changed.write(w, "Translated with a difference:")
	skipped.write(w, "Not translated:")
}

func (n *notes) write(w *writer, heading string) {
	if n.remarks != nil {
		w.linef("\n# %s", heading)
	}
	for _, remark := range n.remarks {
		w.commentf("  %s: %s", strings.Join(n.places[remark], ", "), remark)
	}
}
