package alarm

// CauseCutOff is a cause of the alarm isolated: the host has lost its routers or its own address as well as its peers.
const CauseCutOff Cause = "cut-off"

// CauseNoAdjacency is a cause of the alarm neighbour-down: the local routing daemon runs, and has no OSPF adjacency.
const CauseNoAdjacency Cause = "no-adjacency"

// CauseStalled is a cause of the alarm overloaded: the daemon's process has not run for seconds.
const CauseStalled Cause = "stalled"

// CauseProxyDown is a cause of the alarm cannot-serve: the HAProxy on the node's host does not answer the health check.
const CauseProxyDown Cause = "proxy-down"
