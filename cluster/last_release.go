package cluster

// CapabilitiesForLastRelease returns the names that release 0.10.0 looks for in State.Capabilities. Without them, a peer with that
// release refuses commands and switches rules off. This version sends them, and tests none.
//
// Delete this file and message.FeaturesForLastRelease in the release after 0.11.0, which no longer joins a node of 0.10.0.
func CapabilitiesForLastRelease() []string {
	return []string{
		"node-tag", "state-deltas", "alarms", "traffic-shift", "keep-connections", "groups", "drills", "forget-paths",
		"service-probes", "dns-latency", "journal-push", "group-wait", "dns-aliases", "standby-order", "proxy-restarts", "server-alarms",
	}
}
