package readback

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
	"slices"
	"strings"
)

// This file finds the origins of a prefix in the database of FRR's ospfd, which cannot show a single route.

// lsInfinity is the metric of an unreachable destination (RFC 2328, appendix B).
const lsInfinity = 0xffffff

// stubLinks holds the stub links of all router LSAs. They cannot be looked up by their prefix,
// so they are read again only when the sum of those LSAs' checksums has changed.
type stubLinks struct {
	checksums []string
	routers   map[netip.Prefix][]netip.Addr
}

func (f *OriginFinder) findInOspfd(c *conn, prefixes []netip.Prefix, found Origins) error {
	reply, err := vty(c, "show ip ospf")
	if err != nil {
		return err
	}
	summary := string(reply)
	self := parseID(wordAfter(summary, "Router ID:"))
	if !self.IsValid() { // OSPF is not configured.
		return nil
	}
	if err := f.stubs.refresh(c, lsaCounts(summary, "router")); err != nil {
		return err
	}
	usable := reachability{c: c, tables: map[string][]string{}}
	databases := populatedDatabases(summary)
	for _, prefix := range prefixes {
		origins, err := lookUpLSAs(c, databases, prefix)
		if err != nil {
			return err
		}
		for _, router := range f.stubs.routers[prefix] {
			origins = append(origins, Origin{Type: IntraArea, Router: router})
		}
		for _, origin := range origins {
			if origin.Router != self && usable.includes(prefix, origin) {
				found[prefix] = append(found[prefix], origin)
			}
		}
	}
	return usable.err
}

// lsaCounts returns the ends of lines such as "Number of router LSA 8. Checksum Sum 0x0003fb33", one for each area.
func lsaCounts(summary, lsaType string) (counts []string) {
	for _, rest := range strings.Split(summary, "Number of "+lsaType+" LSA ")[1:] {
		count, _, _ := strings.Cut(rest, "\n")
		counts = append(counts, count)
	}
	return counts
}

// populatedDatabases returns the names of the databases that have any LSA for a prefix.
func populatedDatabases(summary string) (names []string) {
	for _, database := range []struct{ lsaType, name string }{{"summary", "summary"}, {"external", "external"}, {"NSSA", "nssa-external"}} {
		if slices.ContainsFunc(lsaCounts(summary, database.lsaType), func(count string) bool { return parseNumber(firstWord(count)) > 0 }) {
			names = append(names, database.name)
		}
	}
	return names
}

func (s *stubLinks) refresh(c *conn, checksums []string) error {
	if slices.Equal(checksums, s.checksums) {
		return nil
	}
	text, err := vty(c, "show ip ospf database router")
	if err != nil {
		return err
	}
	s.checksums = checksums
	s.routers = parseStubLinks(string(text))
	return nil
}

// parseStubLinks returns the routers that have a stub link to each prefix.
func parseStubLinks(text string) map[netip.Prefix][]netip.Addr {
	routers := map[netip.Prefix][]netip.Addr{}
	for _, lsa := range liveLSAs(text) {
		router := parseID(wordAfter(lsa, "Advertising Router:"))
		for _, link := range strings.Split(lsa, "(Link ID) Net:")[1:] {
			network, mask := parseID(firstWord(link)), parseID(wordAfter(link, "Network Mask:"))
			if router.IsValid() && network.IsValid() && mask.IsValid() {
				prefix := netip.PrefixFrom(network, bits.OnesCount32(binary.BigEndian.Uint32(mask.AsSlice()))).Masked()
				routers[prefix] = append(routers[prefix], router)
			}
		}
	}
	return routers
}

// liveLSAs returns the paragraphs of the LSAs that are not being flushed. Each begins with its age.
func liveLSAs(text string) []string {
	return slices.DeleteFunc(strings.Split(text, "LS age:")[1:], func(lsa string) bool { return parseNumber(firstWord(lsa)) >= maxAge })
}

// lookUpLSAs returns the origins in the summary and external LSAs of a prefix.
func lookUpLSAs(c *conn, databases []string, prefix netip.Prefix) (origins []Origin, err error) {
	for _, database := range databases {
		for _, id := range linkStateIDs(prefix) {
			text, err := vty(c, "show ip ospf database "+database+" "+id.String())
			if err != nil {
				return nil, err
			}
			origins = append(origins, parsePrefixLSAs(string(text), prefix)...)
		}
	}
	return origins, nil
}

// linkStateIDs returns the IDs that an LSA for a prefix may have: a router may set the host bits (RFC 2328, appendix E).
func linkStateIDs(prefix netip.Prefix) []netip.Addr {
	last := prefix.Addr().As4()
	binary.BigEndian.PutUint32(last[:], binary.BigEndian.Uint32(last[:])|^uint32(0)>>prefix.Bits())
	return slices.Compact([]netip.Addr{prefix.Addr(), netip.AddrFrom4(last)})
}

// parsePrefixLSAs reads summary or external LSAs. One with another mask has the same ID, but is for another prefix.
func parsePrefixLSAs(text string, prefix netip.Prefix) (all []Origin) {
	types := map[string]PathType{"": InterArea, "1": External1, "2": External2}
	for _, lsa := range liveLSAs(text) {
		origin := Origin{Type: types[wordAfter(lsa, "Metric Type:")], Router: parseID(wordAfter(lsa, "Advertising Router:"))}
		metric := parseNumber(wordAfter(lsa, "Metric:"))
		if origin.IsExternal() {
			origin.Metric = metric
		}
		if address := parseID(wordAfter(lsa, "Forward Address:")); !address.IsUnspecified() {
			origin.ForwardTo = address
		}
		isForPrefix := parseNumber(wordAfter(lsa, "Network Mask: /")) == prefix.Bits()
		if isForPrefix && metric < lsInfinity && origin.Type != 0 && origin.Router.IsValid() {
			all = append(all, origin)
		}
	}
	return all
}

// reachability tells which LSAs the routers use. Those of a router that has been switched off stay in the database for an hour.
type reachability struct {
	c      *conn
	tables map[string][]string // the lines of the replies so far, by command
	err    error               // of the first query that failed
}

// includes reports whether the router of an origin is reachable. Only a stub link needs the whole routing table,
// because its router need not be a border router.
func (r *reachability) includes(prefix netip.Prefix, origin Origin) bool {
	if origin.Type == IntraArea {
		return r.hasRow("show ip ospf route", "N", prefix.String())
	}
	return r.hasRow("show ip ospf border-routers", "R", origin.Router.String())
}

// hasRow reports whether a table has a row that begins with two words.
func (r *reachability) hasRow(command, kind, destination string) bool {
	if r.tables[command] == nil && r.err == nil {
		var text []byte
		text, r.err = vty(r.c, command)
		r.tables[command] = strings.Split(string(text), "\n")
	}
	return slices.ContainsFunc(r.tables[command], func(row string) bool {
		rest, isOfKind := strings.CutPrefix(row, kind+" ")
		return isOfKind && firstWord(rest) == destination
	})
}
