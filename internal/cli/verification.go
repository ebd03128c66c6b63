package cli

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
)

// How long --wait lets the evidence catch up with the routes.
const (
	clientsGrace       = 8 * time.Second // a new active node has to see a client first
	staleResultGrace   = 3 * time.Second
	missingResultGrace = 500 * time.Millisecond // short, because behind a firewall none will come
)

// verification sums up the daemon's evidence for the services that a command affects. It judges nothing by itself.
type verification struct {
	shadow bool // nothing was announced

	served  int             // the services whose clients are shown to be served
	bases   []control.Basis // what shows that
	siteGap string          // names a site that has no evidence for one of them

	// The other services are described in one sentence each.
	failing, unverified []string
}

func verify(affected []control.Service) verification {
	var v verification
	for i := range affected {
		s := &affected[i]
		switch failure, stale := describeFailure(s), describeStale(s); {
		case failure != "":
			v.failing = append(v.failing, failure)
		case len(s.Holders) == 0 && s.State == control.StateUnverified:
			v.unverified = append(v.unverified, s.Name+": no node announces it yet; see rhid explain "+s.Name)
		case len(s.Holders) == 0: // it is drained
		case stale != "":
			v.unverified = append(v.unverified, stale)
		case s.Delivered() != control.DeliveryServed:
			v.unverified = append(v.unverified, s.Name+": "+cmp.Or(s.Summary, "no probe confirms it")+"; check from a client")
		default:
			v.addServed(s)
		}
	}
	return v
}

func (v *verification) addServed(s *control.Service) {
	v.served++
	for _, e := range s.Evidence {
		if e.State != control.StateUp {
			v.siteGap = cmp.Or(v.siteGap, s.Name+": "+e.Sentence())
		} else if !slices.Contains(v.bases, e.Basis) {
			v.bases = append(v.bases, e.Basis)
		}
	}
}

// describeFailure says where the clients of a service fail, or returns "".
func describeFailure(s *control.Service) string {
	if failures := s.Failures(); failures != nil {
		return s.Name + ": " + failures[0].Sentence()
	}
	return ""
}

// describeStale names evidence from before a move, which proves nothing about the new active node. It returns "" if there is none.
func describeStale(s *control.Service) string {
	for _, e := range s.Evidence {
		if e.Passes() && slices.ContainsFunc(e.Nodes, func(node string) bool { return !announces(s, node) }) {
			return s.Name + ": the last result is from before the move: " + e.Sentence()
		}
	}
	return ""
}

// evidenceGrace returns how long to wait for better evidence about a service. before is nil for a new service.
// The wait is long only for evidence that is likely to come, because the service had it before the command.
func evidenceGrace(s, before *control.Service, status *control.Status) time.Duration {
	if len(s.Holders) == 0 {
		return 0
	}
	var grace time.Duration
	if describeStale(s) != "" {
		grace = staleResultGrace
	}
	sendsProbes := func(n control.Node) bool { return slices.Contains(n.Capabilities, cluster.CapabilityPathProbes) }
	isProbed := slices.ContainsFunc(clusterOf(status).Nodes, sendsProbes)
	wasServed := before != nil && before.Delivered() == control.DeliveryServed
	for _, e := range s.Evidence {
		switch {
		case e.State != control.StateUnverified, e.Passes():
		case wasServed && s.Delivered() == control.DeliveryUnverified:
			return clientsGrace
		case isProbed && (before == nil || wasUp(before, &e)):
			grace = staleResultGrace
		case isProbed:
			grace = max(grace, missingResultGrace)
		}
	}
	return grace
}

// wasUp reports whether the port and site of an entry were shown to work earlier.
func wasUp(before *control.Service, e *control.Evidence) bool {
	return slices.ContainsFunc(before.Evidence, func(old control.Evidence) bool {
		return old.Passes() && old.VIP == e.VIP && old.Site == e.Site && old.Port == e.Port && old.UDP == e.UDP
	})
}

func (v verification) String() string {
	services := count(v.served, "service")
	isNoProbe := func(b control.Basis) bool { return b != control.BasisServiceProbe }
	switch {
	case v.shadow:
		return "unverified: the daemon runs in shadow mode, and announces nothing"
	case len(v.failing) > 0:
		return "unreachable: " + firstAndCount(v.failing)
	case len(v.unverified) > 0:
		return "unverified: " + firstAndCount(v.unverified)
	case v.served == 0:
		return "unverified: this node has no announced VIP to probe for this command"
	case v.siteGap != "":
		return "verified: " + services + ", by " + describeBases(v.bases) + "; but not from every site: " + v.siteGap
	case slices.ContainsFunc(v.bases, isNoProbe):
		return "verified: " + services + ", by " + describeBases(v.bases)
	default:
		return "verified: service probes from every site connect to " + services
	}
}

func describeBases(bases []control.Basis) string {
	names := map[control.Basis]string{
		control.BasisServiceProbe: "service probes",
		control.BasisClients:      "served clients",
		control.BasisDatagrams:    "arriving datagrams",
		control.BasisRoute:        "path probes",
		control.BasisAddressProbe: "address probes",
	}
	texts := make([]string, len(bases))
	for i, basis := range bases {
		texts[i] = cmp.Or(names[basis], string(basis))
	}
	return strings.Join(texts, " and ")
}
