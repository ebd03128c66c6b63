package rollout

import (
	"fmt"

	"rhid/internal/api/control"
)

// trustIdentity makes the running nodes trust the identity key that a node has shown over ssh.
func (r *Rollout) trustIdentity(n *node) (trusted bool, err error) {
	status := n.host.Status
	if status == nil && findNode(r.before, n.Node) != nil {
		answer, err := n.agent.call(request{Op: opStatus})
		if err != nil {
			return false, err
		}
		status = answer.Status
	}
	for _, peer := range r.distrusting(n, status) {
		if _, err := peer.agent.call(request{Op: opTrust, Text: n.Node, Key: findNode(status, n.Node).PublicKey}); err != nil {
			return false, fmt.Errorf("%s does not accept its new identity key: %w; see rhid keys trust", peer.Node, err)
		}
		r.Report(peer.Node, "trusts the new identity key of "+n.Node)
		trusted = true
	}
	return trusted, nil
}

// distrusting returns the running nodes that know a different identity key for n than the one in n's own status.
func (r *Rollout) distrusting(n *node, status *control.Status) (peers []*node) {
	own := findNode(status, n.Node)
	for _, peer := range r.nodes {
		known := findNode(peer.host.Status, n.Node)
		if own == nil || known == nil || peer.Role != roleUpdate {
			continue
		}
		if known.PublicKey != "" && known.PublicKey != own.PublicKey {
			peers = append(peers, peer)
		}
	}
	return peers
}
