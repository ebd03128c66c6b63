package importer

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// feeds has, for each of ExaBGP's neighbours in order, the processes and static routes that it gets routes from.
type feeds []map[*directive]bool

func feedsOf(root *directive, neighbours []*directive) (feeds, error) {
	var all feeds
	processes := root.all("process")
	namedBy := map[*directive][]*directive{} // Many neighbours may inherit one api block.
	for _, n := range neighbours {
		own := map[*directive]bool{}
		announced := &directive{children: (&directive{children: n.items("announce")}).all("ipv4", "ipv6")}
		static := &directive{children: n.items("static")}
		// In ExaBGP 3 a process stands inside its neighbour or group.
		for _, d := range slices.Concat(n.all("process"), static.all("route")) {
			own[d] = true
		}
		for _, family := range announced.children {
			for _, d := range family.all("unicast") {
				own[d] = true
			}
		}
		for _, api := range n.all("api") {
			if _, known := namedBy[api]; !known {
				named, err := namedProcesses(api.use(), processes)
				if err != nil {
					return nil, err
				}
				namedBy[api] = named
			}
			for _, d := range namedBy[api] {
				own[d] = true
			}
		}
		all = append(all, own)
	}
	return all, nil
}

// namedProcesses returns the processes that an api block names, or that it selects by a pattern.
func namedProcesses(api *directive, processes []*directive) ([]*directive, error) {
	isNamed := map[string]bool{}
	if d := api.take("processes"); d != nil {
		for _, name := range list(d.words[1:]...) {
			isNamed[name] = true
		}
	}
	var patterns []*regexp.Regexp
	if d := api.take("processes-match"); d != nil {
		for _, word := range unbracketed(d.words[1:]) {
			if err := d.source.spend(len(processes)); err != nil { // Each pattern is tried on each process.
				return nil, d.errorf("%v", err)
			}
			pattern, err := regexp.Compile("^(?:" + word + ")") // Python's re.match starts at the beginning
			if err != nil {
				return nil, d.errorf("processes-match: %.60q is not understood; list the names under processes instead", word)
			}
			patterns = append(patterns, pattern)
		}
	}
	return slices.DeleteFunc(slices.Clone(processes), func(p *directive) bool {
		matches := func(pattern *regexp.Regexp) bool { return pattern.MatchString(p.arg(1)) }
		return !isNamed[p.arg(1)] && !slices.ContainsFunc(patterns, matches)
	}), nil
}

// unbracketed returns the words of a list whose items may have brackets of their own.
func unbracketed(words []string) []string {
	words = slices.Clone(words)
	if last := len(words) - 1; last >= 0 && strings.HasPrefix(words[0], "[") {
		words[0] = words[0][1:]
		words[last] = strings.TrimSuffix(words[last], "]")
	}
	for i, word := range words {
		words[i] = strings.TrimSuffix(word, ",")
	}
	return slices.DeleteFunc(words, func(word string) bool { return word == "" })
}

func (f feeds) reachesANeighbour(d *directive) bool {
	return slices.ContainsFunc(f, func(own map[*directive]bool) bool { return own[d] })
}

// unnamedProcesses returns the processes that are left out, because ExaBGP sends their routes to no neighbour.
// If no neighbour names any process, the file is probably a fragment or a draft, so all are imported with a TODO.
func (f feeds) unnamedProcesses(root *directive) map[*directive]bool {
	processes := root.all("process")
	anyIsNamed := slices.ContainsFunc(processes, f.reachesANeighbour)
	unnamed := map[*directive]bool{}
	for _, d := range processes {
		if anyIsNamed {
			unnamed[d] = !f.reachesANeighbour(d)
		} else {
			d.todof("no neighbour names it under api, so ExaBGP does not announce its routes; delete its service, unless rhid should")
		}
	}
	return unnamed
}

// noteUnequal reports where ExaBGP gives its neighbours different routes.
func (f feeds) noteUnequal(routers []*router) {
	names := func(own map[*directive]bool) []string {
		var out []string
		for d := range own {
			out = append(out, d.arg(1))
		}
		slices.Sort(out)
		return out
	}
	for i := 1; i < len(f); i++ {
		if !slices.Equal(names(f[0]), names(f[i])) {
			routers[i].at.todof("has other processes or routes than the first neighbour; list those that it may get in the router's services")
		}
	}
}

// nextHop is the next hop that a process or static route gives its VIPs of one family.
type nextHop struct {
	feed    *directive // the process or route
	option  *directive // nil if it names no next hop
	forIPv6 bool
	address netip.Addr // zero for the session's own address
}

func (h *host) addNextHop(feed, option *directive, vips []netip.Prefix) {
	hop := nextHop{feed: feed, option: option}
	if option.arg(1) != "self" {
		hop.address = option.address(1)
	}
	for _, forIPv6 := range []bool{false, true} {
		hop.forIPv6 = forIPv6
		hasFamily := slices.ContainsFunc(vips, func(vip netip.Prefix) bool { return vip.Addr().Is6() == hop.forIPv6 })
		sameFamily := hop.address.Is6() == hop.forIPv6
		switch {
		case hasFamily && hop.address.IsValid() && !sameFamily:
			option.todof("is of another address family than a VIP; give the routers a next_hop or next_hop6 for that VIP")
		case hasFamily, len(vips) == 0 && sameFamily:
			h.nextHops = append(h.nextHops, hop)
		}
	}
}

// chooseNextHops sets each router's next hops from those of its routes. rhid has one for each router and family.
func (h *host) chooseNextHops(f feeds) {
	for i, r := range h.routers {
		var ipv4, ipv6 []nextHop
		for _, hop := range h.nextHops {
			switch {
			case !f[i][hop.feed] && f.reachesANeighbour(hop.feed): // it is only for other neighbours
			case hop.forIPv6:
				ipv6 = append(ipv6, hop)
			default:
				ipv4 = append(ipv4, hop)
			}
		}
		r.nextHop = r.commonNextHop(ipv4)
		r.nextHop6 = r.commonNextHop(ipv6)
	}
}

// commonNextHop returns the next hop for all of a router's routes of one family, and records a TODO for each route
// with a different next hop.
// The session's own address wins, because it is known to lead to this node.
func (r *router) commonNextHop(hops []nextHop) netip.Addr {
	if len(hops) == 0 {
		return netip.Addr{}
	}
	isSelf := func(hop nextHop) bool { return !hop.address.IsValid() || hop.address == r.source }
	chosen := hops[max(0, slices.IndexFunc(hops, isSelf))]
	for _, hop := range hops {
		if cmp.Or(hop.address, r.source) != cmp.Or(chosen.address, r.source) {
			hop.option.todof("rhid gives a router one next hop for all VIPs of a family, here %s; make sure that it leads to these VIPs too",
				describeNextHop(chosen.address))
		}
	}
	return chosen.address
}

func describeNextHop(address netip.Addr) string {
	if !address.IsValid() {
		return "the session's own address"
	}
	return address.String()
}
