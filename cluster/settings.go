package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/keyring"
	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/wire"
)

// Protocol versions. A node uses the highest that all live nodes support, and must also support the
// previous one for rolling upgrades.
const (
	protocolMin = 1
	protocolMax = 1
)

// Node is a configured node.
type Node struct {
	Name    string
	Site    string
	Address netip.Addr
	Key     string `json:"-"` // as returned by PublicKey; "" means trust on first use
}

// Settings configures a Cluster. Cluster, Self, Nodes and Port are required.
type Settings struct {
	Cluster string // cluster name; traffic for other clusters is rejected
	Self    string // one of Nodes
	Nodes   []Node // only these nodes are admitted
	Port    int    // UDP and TCP, the same on every node

	// Shadow makes this node a member of the cluster's shadow. Shadow and live nodes reject each other's traffic.
	Shadow bool

	// Keys of 16, 24 or 32 bytes (AES-GCM), see LoadKeys; the first encrypts.
	Keys [][]byte
	// Insecure allows several nodes to run without Keys. Traffic is then neither encrypted nor authenticated,
	// and ProblemInsecure stays raised.
	Insecure bool
	// SaveKeys, if set, persists the keyring on each node whenever it changes. A node that cannot save rejects the change.
	SaveKeys func(keys [][]byte) error

	// Answer, if set, handles another node's Ask. It returns JSON, or an error whose text is sent. Up to four
	// calls run concurrently; each must return soon after ctx ends, which takes at most 3 s.
	Answer func(ctx context.Context, from, subject, argument string) ([]byte, error)

	// OnIntent, if set, is called sequentially for each intent received from another node. It must not block or call the Cluster.
	OnIntent func(RemoteIntent)

	// Detection is the failure detection profile: fast (default), lan or wan. The figures are in DESIGN.md.
	Detection string
	// FrequentProbes makes the fast profile detect a failure about 0.15 s sooner. A suspected node has the same time to
	// reply, but the round trip between nodes should be under 40 ms.
	FrequentProbes bool
	// SettleTimeout is how long a starting node waits for missing peers. The default is 3 s for fast, 10 s for
	// lan and 20 s for wan.
	SettleTimeout time.Duration

	// Dir is the state directory for the incarnation, the intents and, with Keys, this node's private key and
	// its peers' public keys. If it is empty, nothing is persisted or signed.
	Dir string
	// KeyDir is the directory of this node's private key; "" means Dir.
	KeyDir string
	// Import is applied on top of the stored intents, in the same write that counts this start.
	Import []IntentChange

	// Wall is the wall clock, used for display, skew detection and the TTLs of restored intents, but never for
	// ordering. Nil means time.Now.
	Wall func() time.Time

	// Phase delays the periodic check of Dir, which is aligned with Unix time, so that it can share a wake-up with other jobs.
	Phase time.Duration

	// Transport replaces UDP and TCP, for tests: memnet.Network makes one.
	Transport memberlist.Transport
	// Random is the source of the incarnation, the delays of first joins and the choice of peers to ask. Tests set it;
	// each Start needs its own source, with a different seed. Nil means a randomly seeded source.
	Random rand.Source

	protocolMin, protocolMax uint8 // for upgrade tests; 0 selects the defaults
}

func (s *Settings) complete() (membership.Profile, error) {
	p, ok := membership.ProfileOf(s.Detection)
	if !ok {
		return p, fmt.Errorf("detection %q: must be fast, lan or wan", s.Detection)
	}
	if s.FrequentProbes && cmp.Or(s.Detection, "fast") == "fast" {
		p.ProbeInterval = 60 * time.Millisecond
		p.ProbeTimeout = 40 * time.Millisecond
		p.SuspicionMult = 5
		p.SuspicionMaxTimeoutMult = 1
	}
	if s.Cluster == "" || len(s.label()) > wire.MaxName {
		return p, fmt.Errorf("cluster name %.20q: must have 1 to %d bytes", s.Cluster, wire.MaxName)
	}
	if s.Port < 1 || s.Port > 65535 {
		return p, fmt.Errorf("port %d: must be 1 to 65535", s.Port)
	}
	if err := checkNodes(s.Nodes, s.Self); err != nil {
		return p, err
	}
	if len(s.Keys) == 0 && len(s.Nodes) > 1 && !s.Insecure {
		return p, errors.New("several nodes need a key")
	}
	if len(s.Keys) > keyring.MaxKeys {
		return p, fmt.Errorf("%d keys: at most %d", len(s.Keys), keyring.MaxKeys)
	}
	if s.Answer == nil {
		s.Answer = func(context.Context, string, string, string) ([]byte, error) {
			return nil, errors.New("it does not handle requests")
		}
	}
	if s.SettleTimeout > 0 {
		p.Settle = s.SettleTimeout
	}
	if s.Wall == nil {
		s.Wall = time.Now
	}
	if s.Random == nil {
		s.Random = rand.NewPCG(rand.Uint64(), rand.Uint64()) //nolint:forbidigo // tests set Random
	}
	if s.protocolMax == 0 {
		s.protocolMin = protocolMin
		s.protocolMax = protocolMax
	}
	return p, nil
}

// self returns this node's entry in Nodes. It may be called only after complete has succeeded.
func (s *Settings) self() Node {
	return s.Nodes[slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Name == s.Self })]
}

func checkNodes(nodes []Node, self string) error {
	if len(nodes) > wire.MaxNodes {
		return fmt.Errorf("%d nodes: at most %d", len(nodes), wire.MaxNodes)
	}
	names := map[string]bool{}
	addrs := map[netip.Addr]string{}
	for _, n := range nodes {
		a := n.Address.Unmap()
		switch {
		case n.Name == "" || len(n.Name) > wire.MaxName:
			return fmt.Errorf("node name %.20q: must have 1 to %d bytes", n.Name, wire.MaxName)
		case names[n.Name]:
			return fmt.Errorf("node %s is listed twice", n.Name)
		case !a.IsValid() || a.IsUnspecified() || a.Zone() != "":
			return fmt.Errorf("node %s: %q is not an address for gossip", n.Name, n.Address)
		case addrs[a] != "":
			return fmt.Errorf("nodes %s and %s have the same address %s", addrs[a], n.Name, a)
		}
		names[n.Name] = true
		addrs[a] = n.Name
	}
	if !names[self] {
		return fmt.Errorf("this node, %q, is not among the configured nodes", self)
	}
	return nil
}
