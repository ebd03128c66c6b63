package checks

import "time"

// ClientFailures has the ways in which a proxy now fails clients that it has accepted. It is never changed. It does not affect the state of
// the health check, because a standby has no clients, and would always pass.
type ClientFailures struct {
	List []ClientFailure
}

// ClientFailure says that one backend of a proxy cannot connect its clients to a server.
type ClientFailure struct {
	Cause ClientFailureCause
	// Ports are the clients' ports, if the backend is known to serve just those.
	Ports []uint16
	// OtherPorts are ports that the failure is not about, because they have their own backend, or the proxy's checks connect to them.
	OtherPorts []uint16
	// Partial means that other clients of those ports are served.
	Partial bool
	// Servers names the servers, for people.
	Servers string
	// Since is when the first client failed. LastAt is when the latest one did, to within a second. Both are zero with PortLacksServers.
	Since, LastAt time.Time
}

// ClientFailureCause is why a proxy cannot connect its clients.
type ClientFailureCause uint8

// The causes.
const (
	ServersFailClients ClientFailureCause = iota // Servers pass the proxy's checks, and refuse or ignore the connections of its clients.
	PortLacksServers                             // The proxy's checks find no server for one port, while another port has some.
	NoSourcePorts                                // The proxy's host has no free source port.
)
