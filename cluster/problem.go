package cluster

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/replication"
	"rhid/cluster/internal/transport"
)

// ProblemCode identifies a kind of problem. Alarms match on it.
type ProblemCode string

// Problem codes. None stops the cluster: the cause is rejected or only reported.
const (
	ProblemWrongKey     ProblemCode = "wrong-key"        // traffic that no gossip key decrypts
	ProblemIdentity     ProblemCode = "wrong-identity"   // traffic not signed with the node's trusted key
	ProblemSharedKey    ProblemCode = "shared-key"       // two nodes have one node key
	ProblemAccused      ProblemCode = "said-dead"        // peers report a responsive node as dead
	ProblemWrongCluster ProblemCode = "wrong-cluster"    // traffic with another cluster's name
	ProblemUnknownNode  ProblemCode = "unknown-node"     // a node that is not configured
	ProblemNameConflict ProblemCode = "name-conflict"    // two nodes with one name
	ProblemProtocol     ProblemCode = "protocol-version" // no common protocol version
	ProblemBadMessage   ProblemCode = "bad-message"      // a malformed message
	ProblemDigest       ProblemCode = "digest-differs"   // configuration mismatch
	ProblemClock        ProblemCode = "clock-off"        // wall clock skew
	ProblemUDP          ProblemCode = "udp-lost"         // reached over TCP only
	ProblemMTU          ProblemCode = "mtu"              // small packets arrive, large ones are lost
	ProblemDisk         ProblemCode = "disk"             // the state directory cannot be read or written
	ProblemInsecure     ProblemCode = "insecure"         // the gossip has no key
	ProblemKeys         ProblemCode = "keys-half-way"    // more than one key is valid, or nodes use different ones
	ProblemFlood        ProblemCode = "flood"            // a node's address exceeds the connection or byte limits
	ProblemOverflow     ProblemCode = "overflow"         // the receive queue is full
)

// ProblemCause says which fault the evidence shows, where a code has several. It is empty for the code's usual fault.
type ProblemCause string

// Problem causes.
const (
	CauseRoundTrip ProblemCause = "round-trip" // of ProblemUDP: the answers arrive, but too late for the detection profile
	CauseOtherMode ProblemCause = "other-mode" // of ProblemWrongCluster: only one of the two nodes runs in shadow mode
)

// Problem is a fault that needs an operator's attention.
type Problem struct {
	Code     ProblemCode
	Node     string // the affected node, if known
	Address  string // where it was seen
	Evidence string
	Since    time.Time // zero for problems derived from node state
	Cause    ProblemCause
}

const (
	// clockTolerance is the largest clock skew that raises no problem.
	clockTolerance = 5 * time.Second
	// lostAfter is how long a live peer's record may stay missing, despite retries, before the path MTU is
	// suspected: stamps are small, but records may be large.
	lostAfter = 15 * time.Second
	// blockedRounds is the number of rounds of probes after which UDP counts as blocked. It exceeds the limit of
	// Peer.NeedsTCP, so that random packet loss raises no alarm.
	blockedRounds = 7
	// unansweredRounds replaces blockedRounds while other packets of the peer arrive. Its replies may then only be late,
	// or memberlist may have stopped pinging it. If this node's packets are blocked, the peer reports that sooner.
	unansweredRounds = 5 * blockedRounds
)

// reportRefusedSource raises a problem for traffic that the gate rejected.
func (c *Cluster) reportRefusedSource(from netip.Addr, why string) {
	c.notifyRemoved(from)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch name := c.members.NodeAt(from.String()); {
	case name == "":
		c.events.Raise(events.UnknownNode, "", from.String(), "connections or packets from there: "+why)
	case why != transport.NotConfigured: // otherwise a reload has just added the node
		c.events.Raise(events.Flood, name, from.String(), why)
	}
}

// derivedProblems returns the problems that follow from the nodes' current state.
func (c *Cluster) derivedProblems(v *View, now time.Time) []Problem {
	var list []Problem
	add := func(n Node, code ProblemCode, text string) {
		if text != "" {
			list = append(list, Problem{Code: code, Node: n.Name, Address: n.Address.String(), Evidence: text})
		}
	}
	self := c.s.self()
	code, text := c.keyProblem(v.Keys, now)
	add(self, code, text)
	list = append(list, c.sharedKeyProblems()...)
	alive := 0
	var skewed []*replication.Peer
	for _, n := range v.Nodes {
		p := c.replicator.Peers[n.Name]
		if p == nil || n.Liveness != Alive {
			continue
		}
		alive++
		if p.Skew.Abs() > clockTolerance {
			skewed = append(skewed, p)
		}
		if problem := pathProblem(p, c.members.Profile, now); problem.Code != "" {
			problem.Node = n.Name
			problem.Address = n.Address.String()
			list = append(list, problem)
		}
		if n.State != nil {
			add(n.Node, ProblemDigest, c.stateOf(c.s.Self).differsFrom(n.State))
		}
	}
	if len(skewed) > 1 && len(skewed)*2 > alive {
		add(self, ProblemClock, fmt.Sprintf("the clock of this node differs from those of %d of %d others", len(skewed), alive))
		return list
	}
	for _, p := range skewed {
		add(Node(p.Node), ProblemClock, fmt.Sprintf("its clock is %s off this node's", p.Skew.Round(time.Second)))
	}
	return list
}

// pathProblem reports UDP loss or an MTU fault on the path to a live peer.
func pathProblem(p *replication.Peer, profile membership.Profile, now time.Time) Problem {
	switch {
	case p.Rejection != "": // the peer rejects this node, and drops its packets on purpose
		return Problem{}
	case p.MissedPings(blockedRounds, now) && p.RoundTrip() > profile.ProbeTimeout*9/10:
		return Problem{Code: ProblemUDP, Cause: CauseRoundTrip, Evidence: profile.TooFar(p.RoundTrip())}
	case p.SendsNoPackets(blockedRounds, now) || p.MissedPings(unansweredRounds, now):
		return Problem{Code: ProblemUDP, Evidence: "it answers over TCP but not over UDP"}
	case p.MissingFor(now) > lostAfter:
		const evidence = "it answers small packets, but its state does not arrive: large packets are lost; check the path MTU"
		return Problem{Code: ProblemMTU, Evidence: evidence}
	default:
		return Problem{}
	}
}

// keyProblem returns the current problem with the node key or gossip keys, if any.
func (c *Cluster) keyProblem(ids []string, now time.Time) (ProblemCode, string) {
	switch {
	case c.replicator.Sync.IsDistrusted(now) && c.replicator.Sync.WasAccepted: // the key was accepted before
		return ProblemAccused, "the other nodes consider this node dead; it may be short of CPU time, or its packets may not reach them"
	case c.replicator.Sync.IsDistrusted(now):
		return ProblemIdentity, "the other nodes trust another key for this node and reject it (there: rhid keys trust " + c.s.Self + ")"
	case len(ids) == 0 && len(c.replicator.Peers) > 0:
		return ProblemInsecure, "gossip has no key: any host that reaches its port can withdraw every VIP"
	case len(ids) > 1:
		return ProblemKeys, fmt.Sprintf("%d keys are valid (%s): any of them grants access; rhid keys rotate ends this",
			len(ids), strings.Join(ids, ", "))
	default:
		return "", ""
	}
}
