package rollout

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"rhid/internal/config"
	"rhid/internal/operate/rollout/programs"
	"rhid/internal/operate/rollout/rehearsal"
)

// This file rehearses a new firewall on every node, before any node loads it.

// rehearsalRequest asks a node whether a firewall admits everything that its present one does.
type rehearsalRequest struct {
	Rules       []byte       `json:"rules"`
	PeerUplinks []netip.Addr `json:"peer_uplinks,omitempty"`
}

// rehearse returns an error if the new firewall would take something from a node.
func (p *Push) rehearse() error {
	if !slices.ContainsFunc(p.nodes, func(n *pushNode) bool { return n.result.LoadsFirewall }) {
		return nil
	}
	uplinks := map[*pushNode][]netip.Addr{}
	for _, n := range p.nodes {
		answer, err := n.agent.call(request{Op: opUplinks})
		if err != nil {
			return fmt.Errorf("node %s: %w", n.Node, err)
		}
		uplinks[n] = answer.Uplinks
	}
	rules, _ := p.files.content(firewallName)
	for _, n := range p.nodes {
		if !n.result.LoadsFirewall {
			continue
		}
		r := &rehearsalRequest{Rules: rules}
		for _, peer := range p.nodes {
			if peer != n {
				r.PeerUplinks = append(r.PeerUplinks, uplinks[peer]...)
			}
		}
		if _, err := n.agent.call(request{Op: opRehearse, Rehearsal: r}); err != nil {
			return fmt.Errorf("node %s: %w\nnothing was loaded, so every node has its previous files", n.Node, err)
		}
	}
	return nil
}

// runningNode returns what this host runs. A host without a valid configuration may still have a routing daemon.
func (a *Agent) runningNode() *rehearsal.Node {
	n := &rehearsal.Node{Name: a.host.Name, Status: a.host.Status}
	if n.Status != nil {
		n.Name = n.Status.Node
	}
	cfg, err := config.LoadAlone(a.host.Path, n.Name)
	if err != nil {
		cfg = &config.Config{Kernel: config.Kernel{Readback: config.Readback{FRRDirectory: "/run/frr", BIRDSocket: "/run/bird/bird.ctl"}}}
	}
	if listed, err := cfg.FindNode(n.Name); err == nil {
		n.Name = listed
	}
	n.Config = cfg
	return n
}

func (a *Agent) handleRehearsal(ctx context.Context, r *request) (answer reply, err error) {
	if r.Op == opUplinks {
		answer.Uplinks, err = a.runningNode().Uplinks(ctx)
		return answer, err
	}
	return answer, a.rehearse(ctx, r.Rehearsal)
}

func (a *Agent) rehearse(ctx context.Context, r *rehearsalRequest) error {
	needs, err := a.runningNode().Needs(ctx, r.PeerUplinks)
	if err != nil {
		return err
	}
	lost, err := programs.RehearseFirewall(ctx, r.Rules, needs)
	if err != nil {
		return fmt.Errorf("rehearsing %s: %w", firewallName, err)
	}
	if len(lost) == 0 {
		return nil
	}
	return fmt.Errorf("the new %s would drop these new flows or their replies, which pass now; add rules for them:\n  %s",
		firewallName, firstLines(describeLostFlows(lost)))
}

// describeLostFlows names one flow for each purpose and port, because a missing rule usually affects all peers alike.
func describeLostFlows(lost []rehearsal.Flow) (lines []string) {
	for len(lost) > 0 {
		first := lost[0]
		count := len(lost)
		lost = slices.DeleteFunc(lost, func(f rehearsal.Flow) bool {
			return f.Purpose == first.Purpose && f.Protocol == first.Protocol && f.ToPort == first.ToPort
		})
		line := first.String()
		if alike := count - len(lost) - 1; alike > 0 {
			line += fmt.Sprintf(" (and %d like it)", alike)
		}
		lines = append(lines, line)
	}
	return lines
}
