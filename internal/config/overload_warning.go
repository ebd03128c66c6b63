package config

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/checks"
	"rhid/internal/config/strict"
)

// connectsOverTCP reports whether each probe of a check passes through its target's accept queue.
func (c *Check) connectsOverTCP() bool {
	typ, _ := TypeOf(c.Type)
	return c.NeedsTarget() == checks.TargetPort && !typ.Passive && !slices.Contains([]string{"udp", "dns", "radius"}, c.Type)
}

// ConnectsOnly reports whether a check passes as soon as it has a connection, without an answer from the server.
func (c *Check) ConnectsOnly() bool {
	o, ok := c.Options.(interface{ ConnectsOnly() bool })
	return ok && o.ConnectsOnly()
}

// losesRequestsUnderLoad reports whether a check awaits an answer from a server that watch_backlog cannot watch.
// That includes DNS over TCP.
func (c *Check) losesRequestsUnderLoad() bool {
	o, usesUDP := c.Options.(interface{ ExpectsUDPAnswer() bool })
	return c.Type == "dns" || (usesUDP && o.ExpectsUDPAnswer())
}

// overloadFault is the reason why a check fails on a node that has too many clients.
type overloadFault struct {
	at         strict.Path
	cause, fix string
}

// warnOfOverloadWithdrawals warns of the checks that fail under load. The load follows the route, so such a check
// fails on each node in turn. A check is reported once, however many services use it.
func warnOfOverloadWithdrawals(cfg *Config, doc *strict.Document) {
	w := overloadWarner{cfg: cfg, doc: doc, reported: map[*Check]bool{}}
	for i := range cfg.Services {
		s := &cfg.Services[i]
		if s.DNSOnly() || s.KeepsRoute() {
			continue
		}
		w.warn(s.Name, strict.Path{"services", i}, s)
		for j := range cfg.Groups {
			group := &cfg.Groups[j]
			if group.Check != nil && group.Effect == "down" && slices.Contains(group.Services, s.Name) {
				w.warn(s.Name, strict.Path{"groups", j}, group.CheckOwner())
			}
		}
		for j := range cfg.Sites {
			w.warnOfLinks(s, strict.Path{"sites", j}, cfg.Sites[j].Links)
		}
		for j := range cfg.Nodes {
			w.warnOfLinks(s, strict.Path{"nodes", j}, cfg.Nodes[j].Links)
		}
	}
}

// overloadWarner writes the warnings about one configuration.
type overloadWarner struct {
	cfg      *Config
	doc      *strict.Document
	reported map[*Check]bool
}

func (w *overloadWarner) warnOfLinks(s *Service, owner strict.Path, links []Link) {
	for i := range links {
		link := &links[i]
		if link.Effect == "down" && link.Concerns(s) && len(link.Addresses) == 0 {
			w.warn(s.Name, owner.With("links").With(i), &Service{Name: "link:" + link.Name, Check: link.Check})
		}
	}
}

// warn reports the checks of owner, if an overload makes them withdraw the named service. The owner is that service,
// or a stand-in for one of its groups or links, and at is its place.
func (w *overloadWarner) warn(service string, at strict.Path, owner *Service) {
	faults := map[string]overloadFault{}
	leaves := w.cfg.Leaves(owner)
	for _, leaf := range leaves {
		if fault, fails := w.cfg.overloadFault(at, owner, leaf); fails {
			faults[leaf.Name] = fault
		}
	}
	if len(faults) == 0 || !w.cfg.failsWith(owner, faults) {
		return
	}
	for _, leaf := range leaves {
		fault, fails := faults[leaf.Name]
		if fails && !w.reported[leaf.Check] {
			w.reported[leaf.Check] = true
			w.doc.Errorf(fault.at, "an overload would withdraw service %s from every node in turn: %s; %s, or set all_down: keep",
				service, fault.cause, fault.fix)
		}
	}
}

// overloadFault reports whether a check of the service fails on an overloaded node, and why.
func (c *Config) overloadFault(service strict.Path, s *Service, leaf Leaf) (fault overloadFault, fails bool) {
	check := leaf.Check
	if check.Invert {
		return overloadFault{}, false
	}
	at := strict.Path{"checks", leaf.Name}
	if check == s.Check.Inline {
		at = service.With("check")
	}
	var limit string
	if o, ok := check.Options.(interface{ LoadLimit() string }); ok {
		limit = o.LoadLimit()
	}
	const separate = "move it to a check that the top-level key overload names"
	local := c.allOnOwnHost(leaf.Targets)
	switch {
	case check.Type == "load":
		return overloadFault{at: at, cause: "this check fails on a busy host", fix: separate}, true
	case check.Type == "utilisation":
		return overloadFault{at: at, cause: "this check fails on a busy link", fix: separate}, true
	case limit != "":
		return overloadFault{at: at.With(limit), cause: "the check fails above this limit", fix: "remove it"}, true
	case local && check.Latency != nil && s.Degraded == "down":
		return overloadFault{at: service.With("degraded"), cause: "a busy server degrades check " + leaf.Name, fix: "set degraded: alarm"}, true
	case local && check.losesRequestsUnderLoad():
		const cause = "a busy server drops or delays this check's requests, as it does the clients'"
		return overloadFault{at: at, cause: cause, fix: "check the server's process instead"}, true
	case local:
		return connectionLimitFault(at, leaf)
	}
	return overloadFault{}, false
}

// connectionLimitFault reports whether a check of a server on the node's own host fails while that server is full, and why.
func connectionLimitFault(at strict.Path, leaf Leaf) (fault overloadFault, fails bool) {
	check := leaf.Check
	typ, _ := TypeOf(check.Type)
	reconnects := check.connectsOverTCP() && !typ.Holds
	// A server at its connection limit may accept new connections and then turn them away, which a check that awaits an answer takes
	// for a fault.
	turnedAway := reconnects && !check.ConnectsOnly() && check.ConnectionLimit == 0 && !asksHAProxy(leaf)
	switch {
	case turnedAway:
		const cause = "a full nginx closes this check's connection or answers 500, as a broken server does"
		return overloadFault{at: at, cause: cause, fix: "set connection_limit to the number of connections that the server can hold"}, true
	case check.Type == "capture" || check.Type == "tcp-diag":
		const cause = "this check counts the clients that a full server turns away"
		return overloadFault{at: at, cause: cause, fix: "watch the backends instead"}, true
	}
	return overloadFault{}, false
}

// asksHAProxy reports whether a check is answered by HAProxy itself, which queues the clients beyond its limit.
// Port 8404 is the customary one for HAProxy's monitor and statistics pages.
func asksHAProxy(leaf Leaf) bool {
	otherPort := func(target string) bool { return !strings.HasSuffix(target, ":8404") }
	return leaf.Check.Type == "haproxy" || !slices.ContainsFunc(leaf.Targets, otherPort)
}

// allOnOwnHost reports whether every target is on the node that runs the check, in one of its containers, or a VIP.
func (c *Config) allOnOwnHost(targets []string) bool {
	docker := netip.MustParsePrefix("172.17.0.0/16") // These are the default networks.
	podman := netip.MustParsePrefix("10.88.0.0/16")
	return !slices.ContainsFunc(targets, func(target string) bool {
		host, _, _ := splitTarget(target)
		addr, err := netip.ParseAddr(host)
		if err != nil {
			return !slices.Contains([]string{ownNode, ownVIP, "localhost"}, strings.ToLower(strings.TrimSuffix(host, ".")))
		}
		addr = addr.Unmap()
		inContainer := len(targets) == 1 && (docker.Contains(addr) || podman.Contains(addr))
		isNode := slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Address == addr })
		isVIP := slices.ContainsFunc(c.Services, func(s Service) bool {
			return slices.ContainsFunc(s.VIPs, func(vip netip.Prefix) bool { return vip.Contains(addr) })
		})
		return !addr.IsLoopback() && !inContainer && !isNode && !isVIP
	})
}

// failsWith reports whether a service is down when the checks in faults are down and all its other checks are up.
func (c *Config) failsWith(s *Service, faults map[string]overloadFault) bool {
	term := s.Check.Term(func(r *CheckRef) checks.Term {
		name, _ := c.CheckOf(s, r)
		return checks.Term{Check: name}
	})
	look := func(name string, _ int) checks.Member {
		if _, fails := faults[name]; fails {
			return checks.Member{State: checks.Down}
		}
		return checks.Member{State: checks.Up}
	}
	return checks.NewComposition(term, checks.Pool{}).Judge(look, time.Time{}).State == checks.Down
}
