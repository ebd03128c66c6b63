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

// overloadFault is the reason why a check fails on a node that has too many clients.
type overloadFault struct {
	at         strict.Path
	cause, fix string
}

// warnOfOverloadWithdrawals warns of the checks that fail under load. The load follows the route, so such a check
// fails on each node in turn. A check is reported once, however many services use it.
func warnOfOverloadWithdrawals(cfg *Config, doc *strict.Document) {
	reported := map[*Check]bool{}
	for i := range cfg.Services {
		s := &cfg.Services[i]
		if s.DNSOnly() || s.KeepsRoute() {
			continue
		}
		faults := map[string]overloadFault{}
		leaves := cfg.Leaves(s)
		for _, leaf := range leaves {
			if fault, fails := cfg.overloadFault(strict.Path{"services", i}, s, leaf); fails {
				faults[leaf.Name] = fault
			}
		}
		if !cfg.failsWith(s, faults) {
			continue
		}
		for _, leaf := range leaves {
			fault, fails := faults[leaf.Name]
			if fails && !reported[leaf.Check] {
				reported[leaf.Check] = true
				doc.Errorf(fault.at, "an overload would withdraw service %s from every node in turn: %s; %s, or set all_down: keep",
					s.Name, fault.cause, fault.fix)
			}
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
	var degrades bool
	if o, ok := check.Options.(interface{ UnderLoad() (string, bool) }); ok {
		limit, degrades = o.UnderLoad()
	}
	typ, _ := TypeOf(check.Type)
	const separate = "move it to a check that the top-level key overload names"
	// A server at its connection limit leaves new connections in its accept queue, where those of the check wait too.
	waitsInQueue := !check.WatchBacklog && check.connectsOverTCP() && !typ.Holds && c.allOnOwnHost(leaf.Targets)
	switch {
	case check.Type == "load":
		return overloadFault{at: at, cause: "this check fails on a busy host", fix: separate}, true
	case limit != "":
		return overloadFault{at: at.With(limit), cause: "the check fails above this limit", fix: "remove it"}, true
	case (check.WatchBacklog || degrades) && s.Degraded == "down":
		return overloadFault{at: service.With("degraded"), cause: "a full server degrades check " + leaf.Name, fix: "set degraded: alarm"}, true
	case waitsInQueue && check.Type == "haproxy":
		return overloadFault{at: at, cause: "HAProxy does not serve its statistics page at its global maxconn", fix: "use its socket"}, true
	case waitsInQueue:
		return overloadFault{at: at, cause: "this check fails while its server is at its connection limit", fix: "set watch_backlog: true"}, true
	}
	return overloadFault{}, false
}

// allOnOwnHost reports whether every target is on the node that runs the check.
func (c *Config) allOnOwnHost(targets []string) bool {
	return !slices.ContainsFunc(targets, func(target string) bool {
		host, _, _ := splitTarget(target)
		addr, err := netip.ParseAddr(host)
		if err != nil {
			return !slices.Contains([]string{ownNode, ownVIP, "localhost"}, strings.ToLower(host))
		}
		return !addr.IsLoopback() && !slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Address == addr })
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
