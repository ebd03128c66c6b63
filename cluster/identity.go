package cluster

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"

	"rhid/cluster/internal/identity"
)

// Trust accepts the untrusted key that a node presents: it replaces the node's pinned key, and returns the new key. If
// the node presents no such key, Trust returns "" and the next key that the node presents is pinned.
func (c *Cluster) Trust(node string) (string, error) { return c.TrustKey(node, "") }

// TrustKey is like Trust, for a key that the operator has obtained out of band. An empty key means the key that the node
// presents.
func (c *Cluster) TrustKey(node, key string) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key, err := c.ids.Trust(node, key)
	if err == nil {
		c.overrides.SignUnverifiable()
	}
	return key, err
}

// PublicKey decodes a node's 32-byte public key from base64. It returns "" for invalid input.
func PublicKey(text string) string {
	key, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(key) != ed25519.PublicKeySize {
		return ""
	}
	return string(key)
}

// sharedKeyProblems reports nodes that have the same node key. Such a node is probably a cloned host, and can sign in
// the name of its original.
func (c *Cluster) sharedKeyProblems() (problems []Problem) {
	owners := map[string]string{}
	for _, n := range c.members.Nodes {
		key := c.ids.KeyOf(n.Name)
		if first, taken := owners[key]; taken && key != "" {
			problems = append(problems, Problem{Code: ProblemSharedKey, Node: n.Name, Address: n.Address.String(), Evidence: fmt.Sprintf(
				"%s and %s have the same node key, as cloned hosts do: on the clone, remove %s from the state directory and restart rhid; "+
					"then run rhid keys trust with its name on the others", first, n.Name, identity.KeyFile)})
		}
		owners[key] = n.Name
	}
	return problems
}
