// Package services elects the nodes that announce each service, and gives the reasons.
// Start reading at decide.go; rules_test.go has the rules as a table.
//
// # Availability guarantee
//
// While one node can serve a service and advertise its route, the service is
// announced. A healthy node never withdraws before the routers have its
// successor's route; no timer, reload, command or election rule overrides that.
// A service has no active node only if no node can serve it, an operator drained
// the whole service, or the remaining nodes cannot advertise (which includes
// lacking a required quorum and being rejected by peers).
//
// Decide knows only what nodes and their own routers report. internal/failover adds the
// evidence of path probes to its verdict: it keeps a healthy node's route until the
// successor is reached, announces backup routes, and bounds the Hold of a failed node.
//
// # An ordinary failover
//
// A service has the order a1, a2, and one announcer.
//
//  1. Both nodes are Ready. The order breaks the tie, so a1 is elected and announces.
//  2. The health check of a1 fails. It is Out, and gossips that. Both nodes now elect a2, which announces.
//     a1 withdraws; the section Verdict says when it waits for a2 first.
//  3. a1 recovers. Because a2 is active, a1 is in hold-down, and its fitness is Trial. a2 stays elected.
//  4. After failback.delay, a1 is Ready, and wins by the order again. It announces, and a2 keeps its route
//     at the worst rank until the route of a1 has been in the routers for drain_time.
//
// # Determinism
//
// [Decide] is a pure function of its [Inputs]: it uses no clock, network or stored
// state. Equal inputs give the same candidates in the same order, so nodes with
// the same view agree without negotiating. Each candidate has one typed reason for
// its fitness, which status, explain and plan print. State lives in two separate
// types that take the time as an argument: [Tracker] holds this node's fitness for
// one service, and [ExportTimer] times out an elected node that does not advertise.
//
// # Fitness
//
// Each candidate has one [Fitness], on the same scale on every node:
//
//   - Ready: healthy and eligible.
//   - Trial: in hold-down after recovering or flapping; or degraded, under
//     maintenance or overloaded; or a link with effect standby is down. A standby
//     that is known to be blocked is Trial too, and is elected only if no other node is.
//   - Drained: an operator drained the node, its site or the service on it; the
//     daemon is stopping; or the node was removed from the order.
//   - Stuck: healthy but unable to advertise. It has fewer sessions than
//     min_neighbours, every router lost its route, or it did not export the route
//     within handover_timeout of its election. A node that running peers reject is
//     also Stuck, because they elect without it.
//   - Out: unable to serve, or down.
//   - Unknown: its health checks have no result yet.
//
// # Election
//
// For each service, highest priority first, then by name:
//
//  1. The candidates are the nodes in its order ([AutoOrder] supplies a default),
//     followed by any other nodes that still announce it.
//  2. They are sorted (compareCandidates in decide.go) by the latest pin or freeze, while its
//     node is eligible; fitness; having a router; incumbency; spare capacity; and the order.
//     Incumbency favours the active node where a move gains nothing: always below
//     Ready, and at Ready with failback never (except for a node that has just
//     started). Of two active nodes the earlier wins (State.Term). Capacity never
//     counts against a main node, and is released only when a handover completes.
//  3. The first k announce, ranked by position. A Drained or Stuck node is elected
//     only if no better one is left. With scope site, each site elects separately,
//     and a fully drained site announces nothing while another can serve. A
//     stopping node yields to any elected node that advertises, in any site.
//  4. Gossip and the routers both detect failures. A node whose heartbeat is lost
//     while the routers still have its route keeps its last state for witness_hold.
//  5. Of conflicting operator overrides (pin, drain, freeze, failback) the later
//     wins (overrides.go). A service drained cluster-wide is Out on every node,
//     regardless of other overrides.
//
// A traffic shift or fail-back ramp (see shift.go) elects two nodes at rank 0, each with a Share.
//
// # Colocation
//
// The site of a colocated [Group] is elected before its members (compareSites in
// site_ranking.go). A member's nodes in other sites are then not elected, unless no
// node in that site can serve it, so colocation never costs availability.
//
// # Verdict
//
// The local node then acts on the result (verdict.go):
//
//   - Elected: Announce. A node takes nothing over while it is settling, in a
//     minority with partition quorum, or while peers that reject it do not share
//     their state and overrides. While peers refuse its gossip, it does not take
//     over a service that the routers show as announced.
//   - Not elected, but announcing and healthy: Hold at the worst rank until every
//     elected node that is not Stuck, and at least one, has had its route in the
//     routers for drain_time. There is no timeout: a successor that fails to
//     advertise becomes Stuck, and the next candidate or this node is elected.
//   - Not elected and Out: Withdraw at once. With all_down keep or max_withdrawals
//     it also waits, because the same fault may hit the successor a moment later and
//     leave no node announcing. With keep it waits for drain_time even if other
//     nodes already announce.
//   - No node in any site can serve: Withdraw. With all_down keep, exactly one node
//     in each scope continues, marked degraded: the best one with a route in the
//     routers, even after its own restart. Once cluster-wide faults have withdrawn
//     max_withdrawals services within a minute, further services stay announced.
//     Faults of this node alone are never rate-limited.
//   - A health check may declare its failure domain (State.Depends). If local checks
//     alone take a service down, its withdrawal is never limited or delayed, even if
//     it fails on all nodes at once. A service that is down only through shared
//     checks counts towards max_withdrawals even while peers can serve, since they
//     are about to detect the fault. Above the limit this node announces at the
//     worst rank, so that healthy nodes are preferred.
//   - Unknown: Undecided, which leaves announcements unchanged.
//
// # Hold-down
//
// A node that rejoined or failed (its health checks, all its router sessions or a
// tracked link) stays in Trial until it has been healthy for failback.delay (auto)
// or an operator requests fail-back (manual). Flap damping also keeps it there.
// Hold-down only prevents preemption: if no node is active when a node becomes
// healthy, it is Ready at once, so a cold start is not delayed. Hold-down also ends
// when the node is the best announcer while settled with its peers, and resumes if
// an earlier active node turns out to have been only partitioned. It never stops a
// node from serving when there is no better one. If the active node is drained or
// stops, a node that has only restarted counts as Ready (standbys.go).
package services
