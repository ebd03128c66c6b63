package starter

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// This file has the part of the configuration that describes the network, which rhid init and rhid import share.

// Adopted has the settings of a node that an import has taken from another program's files.
type Adopted struct {
	ASN  uint32   // 0 for the site's
	Keys []string // further keys of the node's entry, as YAML
	// Sessions are the BGP sessions that the node has already. If it is nil, the node gets new ones to its site's routers.
	Sessions []Session
}

// Session is a router's entry. Each element is a key with its value, as YAML.
type Session []string

// Todo marks a missing value. It is not a valid name, address or number, so rhid config check reports it.
func Todo(what string) string { return "TODO " + what }

// NetworkQuestions returns the questions of `rhid import`, whose services come from files.
// ParseNetwork reads their answers.
func (s *Setup) NetworkQuestions() []*Question {
	return slices.DeleteFunc(s.LayoutQuestions(), func(q *Question) bool {
		return slices.Contains([]string{"vip", "port", "main", "haproxy"}, q.Flag)
	})
}

// ParseNetwork reads the answers to NetworkQuestions. With BGP any may be missing, because the files may have it,
// and so may the ports with OSPF.
func (s *Setup) ParseNetwork(questions []*Question) error {
	usesOSPF := slices.ContainsFunc(questions, func(q *Question) bool {
		return q.Flag == "ospf" && len(q.Words) > 0 && !strings.EqualFold(q.Words[0], answerNo)
	})
	for _, q := range questions {
		if len(q.Words) > 0 || (usesOSPF && q.Flag != "port") {
			if err := q.Parse(); err != nil {
				return fmt.Errorf("--%s: %w", q.Flag, err)
			}
		}
		if s.sites == nil { // The later answers need a site to belong to.
			s.sites = []Site{{Name: defaultSite}}
		}
	}
	return nil
}

// NodesAsGiven returns the nodes in the order of the answer. In Nodes, those of one site are together.
func (s *Setup) NodesAsGiven() []Node {
	position := func(n Node) int { return slices.Index(s.givenNames, n.Name) }
	return slices.SortedStableFunc(slices.Values(s.Nodes), func(a, b Node) int { return position(a) - position(b) })
}

// SiteOf returns the site of a node, or the first site if the answers do not name that node.
func (s *Setup) SiteOf(name string) Site {
	sites := s.Sites()
	hasNode := func(site Site) bool {
		return slices.ContainsFunc(site.Nodes, func(n Node) bool { return n.Name == name })
	}
	return sites[max(0, slices.IndexFunc(sites, hasNode))]
}

// Adopt adds a node's settings, and the node itself if the answers do not name it.
func (s *Setup) Adopt(n Node, settings Adopted) {
	if !slices.Contains(s.Order(), n.Name) {
		s.sites = slices.Clone(s.Sites())
		s.sites[0].Nodes = append(slices.Clip(s.sites[0].Nodes), n)
		s.Nodes = append(slices.Clip(s.Nodes), n)
	}
	if s.adopted == nil {
		s.adopted = map[string]Adopted{}
	}
	s.adopted[n.Name] = settings
}

// Network returns the keys of the configuration from cluster to nodes.
func (s *Setup) Network() (string, error) {
	if err := s.checkVIPs(); err != nil {
		return "", err
	}
	return s.render("network")
}

func (s *Setup) checkVIPs() error {
	for _, vip := range s.VIPs {
		if vip.IsSingleIP() && s.hostIn(vip).IsValid() {
			return fmt.Errorf("the VIP %s is the address of a node or a router; a VIP needs one of its own", vip.Addr())
		}
	}
	if s.Allow == nil {
		return nil
	}
	if err := s.checkCovers(s.Allow); err != nil {
		return fmt.Errorf("--allow: %w", err)
	}
	return nil
}

func asnText(asn uint32, missing string) string {
	if asn == 0 {
		return word(Todo(missing))
	}
	return strconv.FormatUint(uint64(asn), 10)
}

func (s *Setup) asnOf(n Node) uint32 { return cmp.Or(s.adopted[n.Name].ASN, s.SiteOf(n.Name).ASN) }

// ClusterASN returns the AS number of the first node, as YAML.
func (s *Setup) ClusterASN() string {
	return asnText(s.asnOf(s.Nodes[0]), "the nodes' AS number (--asn)")
}

// KeepsSessions reports whether the nodes keep the BGP sessions of another program.
func (s *Setup) KeepsSessions() bool { return s.adopted[s.Nodes[0].Name].Sessions != nil }

// NewSession returns the keys of every new session to a router. A zero value becomes a TODO.
func NewSession(router netip.Addr, asn uint32) Session {
	address := Todo("the router's address (--router)")
	if router.IsValid() {
		address = router.String()
	}
	return Session{"address: " + word(address), "asn: " + asnText(asn, "the router's AS number (--router-asn)")}
}

// MissingNextHop6 is the key of an IPv4 session that must carry IPv6 VIPs, while the node's IPv6 address is unknown.
const MissingNextHop6 = `next_hop6: "TODO this node's IPv6 address, or give an IPv6 --router"`

func (s *Setup) sessions(n Node) (sessions []Session) {
	if existing := s.adopted[n.Name].Sessions; existing != nil || s.UsesOSPF() {
		return existing
	}
	site := s.SiteOf(n.Name)
	routers := site.Routers
	if len(routers) == 0 {
		routers = []netip.Addr{{}}
	}
	for _, router := range routers {
		session := NewSession(router, site.RouterASN)
		switch {
		case router.Is4() && s.hasIPv6VIPs() && !slices.ContainsFunc(routers, netip.Addr.Is6):
			session = append(session, MissingNextHop6)
		case router.Is4() && s.HasIPv6():
			session = append(session, "families: [ipv4]")
		case router.Is6():
			session = append(session, "families: [ipv6]")
		}
		bfd := "bfd: " + BFD + "    # suits virtual machines"
		if !router.IsValid() { // BFD without an address would cause a second error.
			bfd = "# " + bfd
		}
		sessions = append(sessions, append(session, "password_file: "+PasswordFile, bfd))
	}
	return sessions
}

// SiteSessions returns the routers' entries if they are the same for all nodes of a site, and otherwise nil.
func (s *Setup) SiteSessions(site Site) []Session {
	belongsToNode := func(key string) bool { return strings.HasPrefix(key, "source:") || strings.HasPrefix(key, "next_hop") }
	first := s.sessions(site.Nodes[0])
	differs := func(n Node) bool { return !slices.EqualFunc(s.sessions(n), first, slices.Equal) }
	if slices.ContainsFunc(slices.Concat(first...), belongsToNode) || slices.ContainsFunc(site.Nodes, differs) {
		return nil
	}
	return first
}

// NodeSessions returns the routers' entries of a node, unless its site has them.
func (s *Setup) NodeSessions(n Node) []Session {
	if s.SiteSessions(s.SiteOf(n.Name)) != nil {
		return nil
	}
	return s.sessions(n)
}

// NodeKeys returns the keys of a node's entry, apart from its routers.
func (s *Setup) NodeKeys(n Node) []string {
	address := Todo(fmt.Sprintf("the address of node %d (--node)", slices.Index(s.Nodes, n)+1))
	if n.Address.IsValid() {
		address = n.Address.String()
	}
	keys := []string{"name: " + word(n.Name), "site: " + word(s.SiteOf(n.Name).Name), "address: " + word(address)}
	if asn := s.asnOf(n); asn != s.asnOf(s.Nodes[0]) {
		keys = append(keys, "asn: "+asnText(asn, "this node's AS number (--asn)"))
	}
	if id := s.RouterID(n); id != "" {
		keys = append(keys, "router_id: "+id)
	}
	if link := s.NodeLink(n); link != "" {
		keys = append(keys, "ospf: "+link)
	}
	return append(keys, s.adopted[n.Name].Keys...)
}
