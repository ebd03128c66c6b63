package importer

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/sys/prose"
)

type writer struct{ bytes.Buffer }

func (w *writer) linef(format string, args ...any) { fmt.Fprintf(w, format+"\n", args...) }

func (w *writer) commentf(format string, args ...any) {
	w.wrap("# ", "#   ", fmt.Sprintf(format, args...))
}

func (w *writer) block(indent string, fs fields) {
	for _, f := range fs {
		w.linef("%s%s", indent, f)
	}
}

// write returns the configuration, and the same without its list of TODOs.
func (c *cluster) write(network string, result *Result) (text, withoutTodos []byte) {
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
	for _, warning := range result.Warnings {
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
	c.writeNotes(w, result)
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
	} else if len(first.udpPorts) == 0 {
		w.linef("    # ports: [443]  # the TCP ports that clients use (--port), for service probes")
	}
	if len(first.udpPorts) > 0 {
		w.linef("    udp_ports: [%s]", strings.Join(prose.Strings(first.udpPorts), ", "))
	}
	c.writeElection(w, s)
	s.writeCheck(w)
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

func (s *service) writeCheck(w *writer) {
	switch {
	case s.warnings != "":
		w.linef("    # A certificate's check raises the alarm certificate-expiring. It stands under any, so that it never moves the service.")
		w.linef("    check: {all: [%s, %s]}", strings.Join(s.checks, ", "), s.warnings)
	case len(s.checks) == 1:
		w.linef("    check: %s", s.checks[0])
	default:
		w.linef("    check: {all: [%s]}", strings.Join(s.checks, ", "))
	}
}
