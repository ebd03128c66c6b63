package control

import "cmp"

// OutageCause is the part of the deployment that has caused an outage. Each value leads an operator to another repair.
type OutageCause string

// The causes of an outage. The zero value means that no node has seen the cause, or that an earlier release has recorded the outage.
const (
	OutageOfProxy    OutageCause = "proxy"    // The proxy has exited, hangs, is full, or fails its health check.
	OutageOfServers  OutageCause = "servers"  // The backend servers behind a working proxy have failed.
	OutageOfFirewall OutageCause = "firewall" // A healthy node has the route, and its host drops or refuses the clients.
	OutageOfNode     OutageCause = "node"     // The active node's host, daemon or link has failed.
	OutageOfSite     OutageCause = "site"     // All nodes of the active site were lost at once.
	OutageOfRouters  OutageCause = "routers"  // The routers had no route to a healthy node, or did not forward.
	OutageOfDrain    OutageCause = "drain"    // An operator has withdrawn the service.
)

// Blame says what has caused an outage, and where.
type Blame struct {
	Cause OutageCause `json:"cause,omitempty"`
	Node  string      `json:"node,omitempty"` // empty if no single node is concerned
	Site  string      `json:"site,omitempty"`
}

// Describe puts the cause into words, as a clause without a full stop. It returns "" if the cause is unknown.
func (b Blame) Describe() string {
	switch b.Cause {
	case OutageOfProxy:
		return "the proxy" + prefixed(" on ", b.Node) + " failed"
	case OutageOfServers:
		return "the servers" + cmp.Or(prefixed(" of site ", b.Site), prefixed(" behind ", b.Node)) + " failed"
	case OutageOfFirewall:
		return cmp.Or(b.Node, "a healthy node") + " had the route but let no client in, probably because of a firewall"
	case OutageOfNode:
		return cmp.Or(prefixed("node ", b.Node), "a node") + " was lost (its host, its link or rhid)"
	case OutageOfSite:
		return cmp.Or(prefixed("site ", b.Site), "a site") + " was lost or cut off"
	case OutageOfRouters:
		return "the routers" + prefixed(" of site ", b.Site) + " did not bring clients to " + cmp.Or(b.Node, "a healthy node")
	case OutageOfDrain:
		return "an operator drained " + cmp.Or(b.Node, prefixed("site ", b.Site), "the service")
	}
	return string(b.Cause) // A later release may know more causes.
}

// prefixed returns a name with the words that lead to it, or "" if there is no name.
func prefixed(words, name string) string {
	if name == "" {
		return ""
	}
	return words + name
}
