package routerconf

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"rhid/internal/config"
)

// clusterID marks what one cluster has on one router: it is in the descriptions of the sessions, and in the names of
// the filters. The cluster's name would not do, because most clusters have the default one.
//
// It has eight hexadecimal digits. The first three stand for the cluster's name, and the others for its first session
// with the router. A router that has an ID keeps it when that session goes; see current.clusterIDOf.
type clusterID string

// nameDigits is how many digits of a clusterID stand for the cluster's name.
const nameDigits = 3

var (
	// sessionDescription matches what describe returns, and the description of releases up to 0.6.0, which has no ID.
	sessionDescription = regexp.MustCompile(`description "?(?:cluster ([0-9A-F]{8}): )?rhid on ([^\s";]+)`)
	clusterIDInName    = regexp.MustCompile(`\bRHID-([0-9A-F]{8})-`)
)

func newClusterID(name, seed string) clusterID {
	ofName := fmt.Sprintf("%X", sha256.Sum256([]byte(name)))
	ofSeed := fmt.Sprintf("%X", sha256.Sum256([]byte(seed)))
	const digits = 8
	return clusterID(ofName[:nameDigits] + ofSeed[nameDigits:digits])
}

// defaultClusterID returns the ID for a router of which nothing is known. No two clusters have the same first session,
// because two nodes cannot gossip on one address and port.
func defaultClusterID(cfg *config.Config, r *router) clusterID {
	first := slices.MinFunc(r.allSessions, func(a, b session) int {
		return cmp.Or(a.nodeAddress.Compare(b.nodeAddress), a.router.Address.Compare(b.router.Address),
			cmp.Compare(a.router.Interface, b.router.Interface))
	})
	seed := fmt.Sprintf("%s %d %s %s", first.nodeAddress, cfg.Cluster.Port, first.router.Address, first.router.Interface)
	return newClusterID(cfg.Cluster.Name, seed)
}

// name returns the name of one of the cluster's objects, such as RHID-1A2B3C4D-VIPS.
func (id clusterID) name(object string) string { return fmt.Sprintf("RHID-%s-%s", id, object) }

// describe returns the description of a session.
func (id clusterID) describe(s session) string {
	return fmt.Sprintf("cluster %s: rhid on %s", id, s.node)
}

// idIn returns the ID in the name of an object, or "".
func idIn(object string) clusterID {
	if match := clusterIDInName.FindStringSubmatch(object); match != nil {
		return clusterID(match[1])
	}
	return ""
}

// clusterIDOf returns the ID that most of the cluster's sessions have on the router now. Its sessions can have several,
// for example if a node has come from another cluster. If no ID is clearly this cluster's, the result is one that no
// session has, so that the text replaces nobody's filter and the removals delete nobody's session.
func (c *current) clusterIDOf(r *router) clusterID {
	own := map[clusterID]int{}
	others := map[clusterID]int{}
	for _, peer := range c.peers {
		if r.recognises(peer) {
			own[peer.clusterID]++
		} else {
			others[peer.clusterID]++
		}
	}
	byEvidence := func(a, b clusterID) int {
		return cmp.Or(cmp.Compare(own[b], own[a]), cmp.Compare(others[a], others[b]))
	}
	ids := slices.Sorted(maps.Keys(own))
	slices.SortStableFunc(ids, byEvidence)
	if len(ids) > 0 {
		isTied := len(ids) > 1 && byEvidence(ids[0], ids[1]) == 0
		if !isTied || others[ids[0]] == 0 {
			return ids[0]
		}
	}
	id := r.clusterID
	for attempt := 0; others[id] > 0; attempt++ {
		id = r.clusterID[:nameDigits] + newClusterID("", fmt.Sprint(r.clusterID, attempt))[nameDigits:]
	}
	return id
}

// recognises reports whether a session on the router is one that the configuration has, under this cluster's name.
func (r *router) recognises(peer currentPeer) bool {
	if !strings.HasPrefix(string(peer.clusterID), string(r.clusterID[:nameDigits])) {
		return false
	}
	return slices.ContainsFunc(r.allSessions, func(s session) bool {
		// Where the operator has filled the address in, the node's name alone proves nothing: clusters may share it.
		isSamePeer := s.peer == peer.name || (s.isFilledIn() && peer.clusterID == r.clusterID)
		return isSamePeer && s.node == peer.node
	})
}

// keepEarlierClusterIDs gives each router the ID that it has in the text for Options.Earlier.
func keepEarlierClusterIDs(routers []router, o Options) {
	earlier, _ := routersOf(o.Earlier, o.withoutSecrets()) //nolint:errcheck // without secrets it fails only if there is no router
	for i := range routers {
		if j := slices.IndexFunc(earlier, routers[i].isSameEntry); j >= 0 {
			routers[i].clusterID = earlier[j].clusterID
		}
	}
}
