package doctor

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/config"
)

// admitServiceProbes returns the commands that let the nodes' service probes reach some TCP ports.
// They name the nodes, so that an allow list or a rate limit still holds for every other source.
func admitServiceProbes(cfg *config.Config, ports []int) string {
	numbers := make([]string, len(ports))
	for i, port := range ports {
		numbers[i] = strconv.Itoa(port)
	}
	byFamily := map[string][]string{}
	for _, address := range probeSources(cfg) {
		family := "ip6"
		if address.Is4() {
			family = "ip"
		}
		byFamily[family] = append(byFamily[family], address.String())
	}
	var commands []string
	for _, family := range []string{"ip", "ip6"} {
		if sources := byFamily[family]; sources != nil {
			commands = append(commands, fmt.Sprintf("nft insert rule inet filter input %s saddr %s tcp dport %s accept",
				family, nftValues(sources), nftValues(numbers)))
		}
	}
	return strings.Join(commands, " && ")
}

// nftValues returns one value as it is, and several as a set, quoted for the shell.
func nftValues(values []string) string {
	if len(values) == 1 {
		return values[0]
	}
	return "'{ " + strings.Join(values, ", ") + " }'"
}

// probeSources returns the nodes' addresses, and those of their uplinks that the configuration names.
func probeSources(cfg *config.Config) (addresses []netip.Addr) {
	for i := range cfg.Nodes {
		node := &cfg.Nodes[i]
		addresses = append(addresses, node.Address)
		for j := range node.Routers {
			router := &node.Routers[j]
			addresses = append(addresses, router.Source, router.NextHop, router.NextHop6)
		}
	}
	for i := range addresses {
		addresses[i] = addresses[i].WithZone("")
	}
	slices.SortFunc(addresses, netip.Addr.Compare)
	return slices.DeleteFunc(slices.Compact(addresses), func(address netip.Addr) bool { return !address.IsValid() })
}
