package config

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"rhid/internal/config/strict"
)

// FindNode returns the node that a node's name or a host name denotes. If that is the name of this host and matches no node, as
// when the host has come up as localhost, FindNode returns the node whose address this host has.
func (c *Config) FindNode(name string) (string, error) {
	return findNode(c.NodeNames(), name, func(i int) netip.Addr { return c.Nodes[i].Address }, ownAddresses)
}

// findNode is FindNode for a list of names. addressOf returns the address of the node with an index.
func findNode(nodes []string, name string, addressOf func(int) netip.Addr, addressesOf func(host string) []netip.Addr) (string, error) {
	if node, ok := matchHostName(nodes, name); ok {
		return node, nil
	}
	// No VIP can mislead this, because a configuration in which a VIP contains a node's address is invalid.
	own := addressesOf(name)
	var found []string
	for i := 0; i < len(nodes) && len(own) > 0; i++ {
		if address := addressOf(i).WithZone(""); slices.Contains(own, address) && !address.IsLoopback() { // Every host has 127.0.0.1.
			found = append(found, nodes[i])
		}
	}
	switch len(found) {
	case 0:
		return "", fmt.Errorf("the configuration has no node with the host name %q, or with an address of this host", name)
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("the configuration has no node with the host name %q, and this host has the addresses of several: %s",
		name, strings.Join(found, ", "))
}

// ownAddresses returns the addresses of this host, or nil if host is not its name.
func ownAddresses(host string) (addresses []netip.Addr) {
	if own, err := os.Hostname(); err != nil || own != host {
		return nil
	}
	all, _ := net.InterfaceAddrs() //nolint:errcheck,forbidigo // This sends nothing. Without addresses, no node matches.
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			addresses = append(addresses, prefix.Addr())
		}
	}
	return addresses
}

// addressIn returns the address in a node's entry before the document is decoded, or the zero value. The decoding reports its errors.
func addressIn(entry, vars *strict.Node) (address netip.Addr) {
	written := entry.Get("address")
	if written == nil {
		return address
	}
	doc := new(strict.Document)
	doc.Root = doc.Fill(written, nil, vars, nil)
	if err := doc.Decode(&address); err != nil {
		return netip.Addr{}
	}
	return address
}

// NodeForHost returns the name of the node that a host name denotes: lb-1 for
// lb-1.bank.example, or the reverse. It reports false for none or several.
func (c *Config) NodeForHost(host string) (string, bool) {
	return matchHostName(c.NodeNames(), host)
}

// matchHostName finds a host among the names of the nodes. It tries the exact name first, then ignores the case, and
// then the domain too.
func matchHostName(nodes []string, host string) (string, bool) {
	if slices.Contains(nodes, host) {
		return host, true
	}
	normalize := func(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) + "." }
	host = normalize(host)
	var full, partial []string
	for _, node := range nodes {
		switch name := normalize(node); {
		case name == host:
			full = append(full, node)
		case strings.HasPrefix(host, name), strings.HasPrefix(name, host):
			partial = append(partial, node)
		}
	}
	switch {
	case len(full) == 1:
		return full[0], true
	case len(full) == 0 && len(partial) == 1:
		return partial[0], true
	}
	return "", false
}
