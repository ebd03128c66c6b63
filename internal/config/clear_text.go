package config

import (
	"net/netip"
	"slices"
	"strings"

	"rhid/checks"
	"rhid/internal/config/strict"
)

// refuseImpliedClearText refuses a node of the document if it is a check that has a password and no tls key, and
// whose protocol can carry the password as it is. A mysql or radius check never sends it so.
func refuseImpliedClearText(doc *strict.Document, n *strict.Node, p strict.Path) {
	isSet := func(key string) bool { return n.Get(key) != nil && n.Get(key).Value() != "" }
	if !isSet("type") || isSet("tls") || !slices.ContainsFunc([]string{"password", "password_file"}, isSet) {
		return
	}
	var encrypted, plain string // values of tls
	switch strict.Keyword(n.Get("type").Text, typeNames()) {
	case "postgres":
		encrypted, plain = "true", "false"
	case "ldap":
		encrypted, plain = "starttls or tls: ldaps", "none"
	case "ftp":
		encrypted, plain = "explicit", "none"
	default:
		return
	}
	doc.ErrorAt(n, p, "has a password and no tls, so the password could be read on the network; "+
		"add tls: %s, or tls: %s to send it in clear text", encrypted, plain)
}

// refuseClearTextToRemotePages refuses the checks that log in to HAProxy's statistics page on another host, and have no
// tls key. The page is usually on the node itself, where the password crosses no network.
func refuseClearTextToRemotePages(cfg *Config, doc *strict.Document) {
	reported := map[*Check]bool{}
	eachCheck(cfg, func(at strict.Path, c *Check, targets []string) {
		page, isPage := c.Options.(interface{ LogsInWithoutTLSKey() bool })
		if !isPage || !page.LogsInWithoutTLSKey() || reported[c] {
			return
		}
		if i := slices.IndexFunc(targets, cfg.isOnAnotherHost); i >= 0 {
			reported[c] = true
			doc.Errorf(at, "has a password and no tls, so the password could be read on its way to %s; "+
				"add tls: true, or tls: false to send it in clear text", targets[i])
		}
	})
}

// isOnAnotherHost reports whether some node would reach a check's target over the network.
func (c *Config) isOnAnotherHost(text string) bool {
	target, _ := ParseTarget(checks.TargetPort, text) //nolint:errcheck // it has been validated
	address, err := netip.ParseAddr(target.Host)
	if err != nil {
		return !slices.Contains([]string{ownNode, ownVIP, "localhost"}, strings.ToLower(target.Host))
	}
	// In a cluster, only a variable can give each node its own address.
	mayBeOwn := len(c.Nodes) == 1 || c.Written.Varies
	isOwn := mayBeOwn && slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Address == address })
	return !isOwn && !address.Unmap().IsLoopback()
}
