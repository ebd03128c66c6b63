package importer

import (
	"slices"
	"strings"
)

// unnoticedFaults says what the checks from keepalived miss in the services that have no haproxy check.
func (c *cluster) unnoticedFaults() (warnings []string) {
	if c.format != Keepalived {
		return nil
	}
	var withoutRequest, withRequest []string
	asksServer := func(c *check) bool { return !isOneOf(c.fields.get("type"), "process interface file") }
	for _, s := range c.services {
		switch first := s.instances[0]; {
		case first.proxy != nil || first.usesIPVS:
		case slices.ContainsFunc(slices.Concat(first.checks, first.weighted), asksServer):
			withRequest = append(withRequest, s.name)
		default:
			withoutRequest = append(withoutRequest, s.name)
		}
	}
	if withoutRequest != nil {
		warnings = append(warnings, "With the checks of "+strings.Join(withoutRequest, ", ")+
			", rhid will not notice a proxy that hangs, is full or has lost its servers, and a drill cannot show that the RTO is met.")
	}
	if withRequest != nil {
		warnings = append(warnings, "With the checks of "+strings.Join(withRequest, ", ")+
			", rhid will not notice dead servers or failing clients behind a proxy, unless a check's own request fails.")
	}
	if warnings != nil && len(c.proxies) == 0 {
		warnings = append(warnings, "If the proxy is HAProxy, import again with --haproxy-config.")
	}
	return warnings
}
