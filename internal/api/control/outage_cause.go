package control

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
