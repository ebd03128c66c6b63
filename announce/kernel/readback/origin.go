package readback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// PathType is the type of an OSPF route. Routers prefer an earlier type at any cost (RFC 2328, 11).
type PathType uint8

// The path types.
const (
	IntraArea PathType = iota + 1 // a router in one of the host's areas has the prefix on an interface, such as its loopback
	InterArea                     // a border router advertises such a prefix from another area
	External1                     // a router redistributes it, in a type 5 or type 7 LSA with a type 1 metric
	External2                     // the same, with a type 2 metric
)

// Origin is another router's usable advertisement of a prefix.
type Origin struct {
	Type   PathType
	Router netip.Addr // the ID of the advertising router
	// Metric is 0 unless the route is external. For type 1, ospf6d and BIRD include the cost of the path to the router.
	Metric int
	// ForwardTo is the forwarding address of an external route. It is invalid if there is none. Only ospfd shows it.
	ForwardTo netip.Addr
}

// IsExternal reports whether the route is redistributed into OSPF, as those of rhid are.
func (o Origin) IsExternal() bool { return o.Type == External1 || o.Type == External2 }

// Origins lists who advertises each prefix.
type Origins map[netip.Prefix][]Origin

// OriginFinder asks the routing daemons which other routers advertise a prefix. It asks for each prefix by name,
// so that a large database costs no more than a small one. It must not be used concurrently.
type OriginFinder struct {
	Settings Settings

	stubs stubLinks
}

// Find returns the origins of exactly these prefixes, in order of preference. It leaves out LSAs that are being flushed,
// and those of unreachable routers. BIRD shows only the best origin of a prefix, and ospf6d only one for each cost.
// If a process cannot be queried, the result has what the others have shown.
func (f *OriginFinder) Find(ctx context.Context, prefixes []netip.Prefix) (Origins, error) {
	found := Origins{}
	var errs []error
	ask := func(socket, vrf string, prefixes []netip.Prefix, find func(*conn, []netip.Prefix, Origins) error) {
		if len(prefixes) == 0 {
			return
		}
		if err := withConnection(ctx, socket, vrf, func(c *conn) error { return find(c, prefixes, found) }); err != nil {
			errs = append(errs, fmt.Errorf("querying %s: %w", socket, err))
		}
	}
	s := &f.Settings
	if slices.Contains(s.From, BIRD) {
		ask(s.BIRDSocket, "", prefixes, findInBIRD)
	}
	if slices.Contains(s.From, FRR) {
		ask(filepath.Join(s.FRRDirectory, "ospfd.vty"), s.VRF, ofFamily(prefixes, channelIPv4), f.findInOspfd)
		ask(filepath.Join(s.FRRDirectory, "ospf6d.vty"), s.VRF, ofFamily(prefixes, channelIPv6), findInOspf6d)
	}
	for prefix, origins := range found {
		slices.SortFunc(origins, func(a, b Origin) int {
			return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Metric, b.Metric), a.Router.Compare(b.Router))
		})
		found[prefix] = slices.Compact(origins)
	}
	return found, errors.Join(errs...)
}

func ofFamily(prefixes []netip.Prefix, channel string) []netip.Prefix {
	return slices.DeleteFunc(slices.Clone(prefixes), func(p netip.Prefix) bool { return p.Addr().Is4() != (channel == channelIPv4) })
}

// findInBIRD reads the route that each OSPF protocol has calculated. BIRD calculates none from its own external LSAs.
func findInBIRD(c *conn, prefixes []netip.Prefix, found Origins) error {
	list, err := listBIRDProtocols(c)
	if err != nil {
		return err
	}
	for _, channel := range []string{channelIPv4, channelIPv6} {
		for _, name := range ospfProtocols(withChannel(list, channel)) {
			for _, prefix := range ofFamily(prefixes, channel) {
				lines, err := bird(c, fmt.Sprintf("show route %s protocol %s", prefix, name))
				if err != nil {
					return err
				}
				if origin, ok := parseBIRDRoute(lines); ok {
					found[prefix] = append(found[prefix], origin)
				}
			}
		}
	}
	return nil
}

// parseBIRDRoute reads a line that ends like "E2 (150/20/30) [2.2.2.2]". The last of the numbers is the metric.
// A route without a next hop leads to one of the host's own interfaces.
func parseBIRDRoute(lines []string) (Origin, bool) {
	types := map[string]PathType{"I": IntraArea, "IA": InterArea, "E1": External1, "E2": External2}
	isDirect := slices.ContainsFunc(lines, func(line string) bool { return firstWord(line) == "dev" })
	for _, line := range lines {
		f := strings.Fields(line)
		at := slices.IndexFunc(f, func(field string) bool { return strings.HasPrefix(field, "(") })
		if at < 1 || at == len(f)-1 {
			continue
		}
		origin := Origin{Type: types[f[at-1]], Router: parseID(strings.Trim(f[len(f)-1], "[]"))}
		if origin.IsExternal() {
			origin.Metric = parseNumber(f[at][strings.LastIndex(f[at], "/")+1:])
		}
		isOwn := origin.Type == IntraArea && isDirect
		return origin, origin.Type != 0 && origin.Router.IsValid() && !isOwn
	}
	return Origin{}, false
}

// findInOspf6d reads the routes that ospf6d has calculated. OSPFv3's LSAs cannot be looked up by their prefix.
func findInOspf6d(c *conn, prefixes []netip.Prefix, found Origins) error {
	summary, err := vty(c, "show ipv6 ospf6")
	if err != nil {
		return err
	}
	self := parseID(wordAfter(string(summary), "Router-ID"))
	if !self.IsValid() { // OSPFv3 is not configured.
		return nil
	}
	for _, prefix := range prefixes {
		text, err := vty(c, "show ipv6 ospf6 route "+prefix.String())
		if err != nil {
			return err
		}
		for _, origin := range parseOspf6dRoutes(string(text), prefix) {
			if origin.Router != self {
				found[prefix] = append(found[prefix], origin)
			}
		}
	}
	return nil
}

// parseOspf6dRoutes reads a paragraph for each route. A line such as "Metric: 20 (30)" has the type 2 metric in parentheses.
func parseOspf6dRoutes(text string, prefix netip.Prefix) (all []Origin) {
	types := map[string]PathType{"Intra-Area": IntraArea, "Inter-Area": InterArea, "External-1": External1, "External-2": External2}
	for _, route := range strings.Split(text, "Destination: ")[1:] {
		origin := Origin{Type: types[wordAfter(route, "Path Type:")], Router: parseID(wordAfter(route, " Adv:"))}
		_, metrics, _ := strings.Cut(route, "\nMetric:")
		if origin.Type == External1 {
			origin.Metric = parseNumber(firstWord(metrics))
		} else if origin.Type == External2 {
			origin.Metric = parseNumber(wordAfter(metrics, "("))
		}
		destination, err := netip.ParsePrefix(firstWord(route))
		if err == nil && destination == prefix && origin.Type != 0 && origin.Router.IsValid() {
			all = append(all, origin)
		}
	}
	return all
}

// parseNumber reads a word such as "30", "30)" or "30.", and returns 0 for any other.
func parseNumber(word string) int {
	number, err := strconv.Atoi(strings.TrimRight(word, ")."))
	if err != nil {
		return 0
	}
	return number
}
