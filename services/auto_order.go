package services

import (
	"cmp"
	"hash/fnv"
	"slices"
)

// AutoOrder returns the default takeover order of a service: its main node, the other nodes of that site,
// then the rest. Each group is sorted by rendezvous hashing, so that services spread across nodes and
// adding or removing a node does not reorder the others. If main is empty, hashing selects it too.
func AutoOrder(service, main string, nodes []Node) []string {
	order := make([]string, len(nodes))
	site := make(map[string]string, len(nodes))
	weight := make(map[string]uint64, len(nodes))
	for i, n := range nodes {
		order[i] = n.Name
		site[n.Name] = n.Site
		weight[n.Name] = rendezvous(service, n.Name)
	}
	slices.SortFunc(order, func(a, b string) int { return cmp.Or(cmp.Compare(weight[b], weight[a]), cmp.Compare(a, b)) })
	if main == "" && len(order) > 0 {
		main = order[0]
	}
	slices.SortStableFunc(order, func(a, b string) int {
		return cmp.Or(
			trueFirst(a == main, b == main),
			trueFirst(site[a] == site[main], site[b] == site[main]),
		)
	})
	return order
}

// rendezvous is the weight of a node for a service (highest random weight hashing,
// Thaler and Ravishankar 1998), mixed because FNV alone spreads short names badly.
func rendezvous(service, node string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(service + "\x00" + node)) //nolint:errcheck // a hash never fails
	x := h.Sum64()
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}
