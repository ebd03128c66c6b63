package routerconf

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// modelRouter is a model of how the vendors that cannot run in a test filter routes. Where releases differ, it takes the
// behaviour that does more harm: every command takes effect at once (on Junos, at the commit), a missing prefix list
// permits all, an entry overwrites one of the same number, and is ignored if the list has it under another.
type modelRouter struct {
	vendor  string
	lists   map[string]map[string]modelEntry // by name and number; of Junos, by policy and term
	matches map[string]string                // the list that a route-map of EOS matches last
	peers   map[string]map[string]string     // each neighbour's settings

	mode struct{ list, routeMap, peer, family string }
}

type modelEntry struct {
	permit bool
	block  netip.Prefix
	least  int
}

func newModelRouter(vendor string) *modelRouter {
	return &modelRouter{
		vendor: vendor, lists: map[string]map[string]modelEntry{}, matches: map[string]string{}, peers: map[string]map[string]string{},
	}
}

// load enters a text, and calls observe whenever a command has taken effect.
func (m *modelRouter) load(text string, observe func(command string)) {
	for line := range strings.Lines(text) {
		command := strings.TrimSpace(line)
		if command == "" || strings.ContainsAny(command[:1], "!#") {
			continue
		}
		if m.vendor == Junos {
			m.enterJunos(command)
			continue
		}
		if !strings.HasPrefix(line, " ") {
			m.mode.peer = ""
		}
		if !m.enterPolicy(command) {
			m.enterBGP(command)
		}
		observe(command)
	}
	observe("the end of the text")
}

var (
	modelFamily = regexp.MustCompile(`ipv[46]`)
	modelList   = regexp.MustCompile(`^(no |undo )?(?:ip|ipv6) (?:prefix-list|ip-prefix|ipv6-prefix) (\S+) ?(.*)`)
	modelItem   = regexp.MustCompile(`^(?:seq|index) (\d+) (permit|deny) (\S+)[/ ](\d+)(?: (?:ge|greater-equal) (\d+))?(?: le|$)`)
)

func (m *modelRouter) enterPolicy(command string) bool {
	words := strings.Fields(command)
	if list := modelList.FindStringSubmatch(command); list != nil {
		m.mode.list = list[2]
		if list[1] != "" {
			delete(m.lists, list[2])
		}
		m.enterEntry(list[3])
		return true
	}
	switch {
	case words[0] == "seq":
		m.enterEntry(command)
	case words[0] == "route-map" && m.mode.peer == "":
		m.mode.routeMap = words[1]
	case words[0] == "match" && words[2] == "address":
		m.matches[m.mode.routeMap] = words[4]
	default:
		return false
	}
	return true
}

func (m *modelRouter) enterEntry(text string) {
	if item := modelItem.FindStringSubmatch(text); item != nil {
		least, _ := strconv.Atoi(item[5])
		m.addEntry(m.mode.list, item[1], modelEntry{item[2] == "permit", netip.MustParsePrefix(item[3] + "/" + item[4]), least})
	}
}

func (m *modelRouter) addEntry(list, number string, entry modelEntry) {
	if m.lists[list] == nil {
		m.lists[list] = map[string]modelEntry{}
	}
	if !slices.Contains(slices.Collect(maps.Values(m.lists[list])), entry) {
		m.lists[list][number] = entry
	}
}

func (m *modelRouter) enterBGP(command string) {
	words := strings.Fields(command)
	negated := words[0] == "no" || words[0] == "undo"
	if negated {
		words = words[1:]
	}
	if strings.HasSuffix(words[0], "-family") && words[0] != "exit-address-family" {
		m.mode.family = modelFamily.FindString(command)
		return
	}
	peer := m.mode.peer
	if words[0] == "neighbor" || words[0] == "peer" {
		peer = words[1]
		words = words[2:]
	}
	switch {
	case peer == "":
	case len(words) > 0:
		m.set(peer, words, negated)
	case negated:
		delete(m.peers, peer)
	default:
		m.mode.peer = peer
	}
}

// set records a neighbour's import filters, and whether it has BFD, a password, TTL security or multihop.
func (m *modelRouter) set(peer string, words []string, negated bool) {
	if m.peers[peer] == nil {
		m.peers[peer] = map[string]string{}
	}
	if last := words[len(words)-1]; len(words) > 1 && (last == "in" || last == "import") {
		if !strings.HasPrefix(words[0], "route-") || m.vendor == EOS {
			m.peers[peer][m.mode.family] = words[1]
		}
		return
	}
	for setting, keywords := range map[string][]string{
		"bfd": {"bfd", "fall-over", "bfd-liveness-detection"}, "password": {"password", "authentication-key"},
		"ttl": {"ttl", "ttl-security", "valid-ttl-hops"}, "multihop": {"ebgp-multihop", "ebgp-max-hop", "multihop"},
	} {
		if !slices.Contains(keywords, words[0]) {
			continue
		}
		m.peers[peer][setting] = "on"
		if negated {
			delete(m.peers[peer], setting)
		}
	}
}

var (
	modelTerm = regexp.MustCompile(`policy-statement RHID-(?:\w+-)?IN term (ipv[46])(?: from route-filter (\S+) (?:exact|\S+ /(\d+)))?`)
	modelPeer = regexp.MustCompile(`group RHID neighbor (\S+) ?(.*)`)
)

func (m *modelRouter) enterJunos(command string) {
	negated := strings.HasPrefix(command, "delete ")
	if term := modelTerm.FindStringSubmatch(command); term != nil {
		if negated {
			delete(m.lists, term[1])
		} else if term[2] != "" {
			least, _ := strconv.Atoi(term[3])
			m.addEntry(term[1], command, modelEntry{true, netip.MustParsePrefix(term[2]), least})
		}
	}
	switch peer := modelPeer.FindStringSubmatch(command); {
	case peer == nil:
	case peer[2] == "":
		delete(m.peers, peer[1])
	default:
		m.set(peer[1], strings.Fields(peer[2]), negated)
	}
}

// permits reports whether the router takes a host route from a neighbour.
func (m *modelRouter) permits(peer string, vip netip.Prefix) bool {
	name, isFiltered := m.peers[peer][familyName(vip)]
	switch {
	case m.vendor == Junos:
		name = familyName(vip)
	case !isFiltered:
		return false // the family is not active
	case m.vendor == EOS:
		name = m.matches[name]
	}
	list, exists := m.lists[name]
	if !exists {
		return m.vendor != Junos
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(list)), func(e modelEntry) bool {
		return e.permit && (e.block == vip || (e.least > 0 && e.block.Contains(vip.Addr())))
	})
}

// sessions describes each neighbour's settings.
func (m *modelRouter) sessions() []string {
	var out []string
	for peer, has := range m.peers {
		out = append(out, describeSession(peer, has["bfd"] != "", has["password"] != "", has["ttl"] != "", has["multihop"] != ""))
	}
	return slices.Sorted(slices.Values(out))
}

func describeSession(peer string, bfd, password, ttl, multihop bool) string {
	return fmt.Sprintf("%s bfd=%t password=%t ttl=%t multihop=%t", peer, bfd, password, ttl, multihop)
}
