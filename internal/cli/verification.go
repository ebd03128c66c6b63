package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
)

// How long --wait lets probe results catch up with the routes.
const (
	staleResultGrace   = 3 * time.Second
	missingResultGrace = 500 * time.Millisecond // short, because behind a firewall none will come
)

// verification is what path probes show about the announced services that a command affects.
type verification struct {
	shadow   bool // nothing was announced
	services int
	verified int // services whose ports accept connections from every site
	reached  int // paths that end at an announcing node

	// The remaining paths are described in one sentence each.
	unreachable, stale, missing []string
}

func verify(affected []control.Service) verification {
	var v verification
	for i := range affected {
		s := &affected[i]
		if len(s.Holders) == 0 {
			continue
		}
		v.services++
		if s.Verified == control.ServiceVerified {
			v.verified++
		}
		for _, path := range s.Paths {
			probes := fmt.Sprintf("%s: path probes of %s%s", s.Name, path.VIP, prefixed(" from site ", path.Site))
			switch {
			case path.Port != 0:
				v.unreachable = append(v.unreachable, fmt.Sprintf("%s: port %d of %s accepts no connections", s.Name, path.Port, path.VIP))
			case path.State == control.PathUnreachable:
				v.unreachable = append(v.unreachable, probes+" reach no node")
			case path.State != control.PathReached && !path.ServiceVerified:
				v.missing = append(v.missing, probes+" have no result")
			case slices.ContainsFunc(path.Nodes, func(node string) bool { return !announces(s, node) }):
				v.stale = append(v.stale, probes+" last reached "+strings.Join(path.Nodes, ", "))
			default:
				v.reached++
			}
		}
	}
	return v
}

// grace returns how long to wait for the probes to give a better result.
func (v verification) grace(s *control.Status) time.Duration {
	sendsProbes := func(n control.Node) bool { return slices.Contains(n.Capabilities, cluster.CapabilityPathProbes) }
	switch {
	case len(v.stale) > 0:
		return staleResultGrace
	case len(v.missing) > 0 && s.Cluster != nil && slices.ContainsFunc(s.Cluster.Nodes, sendsProbes):
		return missingResultGrace
	default:
		return 0
	}
}

func (v verification) String() string {
	switch {
	case v.shadow:
		return "unverified: the daemon runs in shadow mode, and announces nothing"
	case len(v.unreachable) > 0:
		return "unreachable: " + firstAndCount(v.unreachable)
	case v.services == 0:
		return "unverified: this node has no announced VIP to probe for this command"
	case v.reached+len(v.stale) == 0:
		return "unverified: no path probe results; check from a client"
	case len(v.stale)+len(v.missing) > 0:
		return "unverified: " + firstAndCount(slices.Concat(v.stale, v.missing))
	case v.verified == v.services:
		return "verified: service probes from every site connect to " + count(v.services, "service")
	default:
		return "verified: path probes from every site reach " + count(v.services, "service")
	}
}
