// Package cluster tracks membership and replicates node state and intents (operator
// overrides, such as a drain) to every node. It makes no routing decisions.
//
// This package contains the API, the state that a node publishes (state*.go), the lock, the goroutines and the calls to
// memberlist. The rules are in packages under internal, which do no network I/O and start no goroutine:
//
//   - membership: admission and failure detection
//   - replication: sending, receiving and merging records, and the certainty that this node has them all
//   - overrides: the order and limits of intents, and cluster.json
//   - identity and keyring: the nodes' own keys, and the gossip keys
//
// They share record (the store), message and wire (the formats), and events (problems and log lines).
// The sockets are in transport. DESIGN.md gives the guarantees and their reasons.
package cluster
