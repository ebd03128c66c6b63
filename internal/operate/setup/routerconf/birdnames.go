package routerconf

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

var (
	nodeNumber      = regexp.MustCompile(`[1-9]\d{0,8}$`)
	notAlphanumeric = regexp.MustCompile(`[^0-9A-Za-z]`)
)

// birdProtocolNames names the protocol of each session. BIRD restarts a session whose protocol changes its name, so a
// name must not depend on the order of the nodes, or on which others exist.
//
// A session keeps the name that it has in the current configuration. Otherwise a node such as lb2 gets rhid2, which is
// also what releases up to 0.5.0 gave it if the nodes were listed in order. If a node has no number, or the name is
// taken, the protocol is named after the node's address.
func birdProtocolNames(sessions []session, have current) map[string]string {
	names := map[string]string{} // by session key
	taken := map[string]bool{}
	sessions = slices.SortedFunc(slices.Values(sessions), func(a, b session) int { return cmp.Compare(a.key(), b.key()) })
	claim := func(s session, name string) {
		if names[s.key()] == "" && !taken[name] {
			names[s.key()] = name
			taken[name] = true
		}
	}
	for _, peer := range have.peers {
		for _, s := range sessions {
			if s.peer == peer.name {
				claim(s, peer.section)
			}
		}
		taken[peer.section] = true // perhaps by another cluster
	}
	for _, s := range sessions {
		if number := nodeNumber.FindString(s.node); number != "" {
			claim(s, "rhid"+number)
		}
		name := "rhid_" + notAlphanumeric.ReplaceAllString(s.peer, "_")
		for ; names[s.key()] == ""; name += "_" { // one address can have several sessions
			claim(s, name)
		}
	}
	return names
}

// key identifies a session among those of its router.
func (s *session) key() string {
	return strings.Join([]string{s.peer, s.node, s.router.Address.String()}, " ")
}
