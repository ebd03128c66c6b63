package config

import (
	"slices"
	"strings"
)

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
