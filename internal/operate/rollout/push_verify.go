package rollout

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
)

// This file verifies a node after its step of a push. The node's own agent has judged the reloads and the servers already,
// and a new firewall has passed its rehearsal.

const (
	// promptRetestTime is how long a round of standby probes that begins at once takes to confirm a failure.
	promptRetestTime = timing.StandbyRetest + 3500*time.Millisecond
	// regularRetestTime applies if the daemon has not begun such a round.
	regularRetestTime = timing.StandbyInterval + promptRetestTime
)

// observation is what works on a node just before its step. It is taken that late because an earlier step may have moved a service.
type observation struct {
	status  *control.Status // nil if no daemon runs
	witness *pushNode       // another node, or nil
	gossip  knockResult     // from the witness
}

func (p *Push) observe(n *pushNode) (o observation) {
	if answer, err := n.agent.call(request{Op: opStatus}); err == nil && answer.Status.State == "running" {
		o.status = answer.Status
	}
	if i := slices.IndexFunc(p.nodes, func(other *pushNode) bool { return other != n }); i >= 0 && n.result.LoadsFirewall {
		o.witness = p.nodes[i]
		o.gossip = p.knockForGossip(o.witness, n)
	}
	return o
}

// knockForGossip opens a new connection, because a firewall goes on passing the established flows whatever its new rules say.
func (p *Push) knockForGossip(from, to *pushNode) knockResult {
	target := net.JoinHostPort(to.address.String(), strconv.Itoa(p.cfg.Cluster.Port))
	answer, _ := from.agent.call(request{Op: opKnock, Knock: &knock{From: from.address.String(), To: target}}) //nolint:errcheck // unanswered
	return answer.Knocked
}

func (p *Push) verify(ctx context.Context, n *pushNode, before observation) error {
	began := time.Now()
	if n.result.LoadsFirewall {
		if err := p.SSH.logIn(ctx, n.Node); err != nil {
			return fmt.Errorf("with the new %s, ssh cannot log in: %w", firewallName, err)
		}
		if before.witness != nil && p.knockForGossip(before.witness, n) < before.gossip {
			return fmt.Errorf("with the new %s, %s cannot connect to its TCP port %d, which gossip needs", firewallName, before.witness.Node,
				p.cfg.Cluster.Port)
		}
	}
	if before.status == nil {
		return nil
	}
	want := expectNoLoss(before.status)
	want.changesFirewall = n.result.LoadsFirewall
	if slices.ContainsFunc(before.status.Services, func(s control.Service) bool { return s.StandbysProbed }) {
		want.watchUntil = began.Add(regularRetestTime)
		if n.result.RetestsSoon {
			want.watchUntil = began.Add(promptRetestTime)
		}
	}
	if err := p.driver.verify(ctx, &n.node, want); err != nil {
		return err
	}
	_, err := n.agent.call(request{Op: opPushServers}) // By now HAProxy has noticed a server that the new rules keep it from.
	return err
}

// expectNoLoss returns the expectation that a node keeps all that it has, with the same configuration.
func expectNoLoss(before *control.Status) *expectation {
	e := &expectation{
		digest: before.Config.Digest, before: before, cluster: before, hasProbes: true, hasPorts: map[netip.Prefix]bool{}, isPush: true,
	}
	for i := range before.Services {
		for _, path := range before.Services[i].Paths {
			e.hasPorts[path.VIP] = true
		}
	}
	if before.Cluster != nil {
		for i := range before.Cluster.Nodes {
			if peer := &before.Cluster.Nodes[i]; peer.Liveness == alive {
				e.peers = append(e.peers, peer.Name)
			}
		}
	}
	return e
}

// newlyClosedPorts lists the ports at which the node's standby probes have begun to fail. They make it a blocked standby only later,
// when it has compared itself with the active node. before must not be nil.
func newlyClosedPorts(s, before *control.Service, node string) (closed []string) {
	wereClosed := closedPorts(before, node)
	for _, text := range closedPorts(s, node) {
		if !slices.Contains(wereClosed, text) && findOutage(before) == "" {
			closed = append(closed, text)
		}
	}
	return closed
}

func closedPorts(s *control.Service, node string) (closed []string) {
	for _, readiness := range s.Readiness {
		for _, port := range readiness.Ports {
			finding := cluster.StandbyFinding(port.Reason)
			isClosed := finding == cluster.StandbyDrops || finding == cluster.StandbyNoListener || port.State == control.StandbyBlocked
			if readiness.Node == node && isClosed {
				closed = append(closed, fmt.Sprintf("%s: a standby probe of port %d of %s fails, so this node could not take over",
					s.Name, port.Port, port.VIP.Addr()))
			}
		}
	}
	return closed
}
