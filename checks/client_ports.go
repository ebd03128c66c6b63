package checks

import "time"

// ClientPorts are the TCP ports of this host at which the clients of a check's services arrive. Their accept queues show whether a
// proxy takes its clients, whatever the proxy says about itself. The methods wait for the kernel, and are safe for concurrent use.
type ClientPorts interface {
	// Queue returns how many clients wait to be accepted, and whether any port has a listener. The answer is not older than notBefore.
	Queue(notBefore time.Time) (waiting int, listens bool)
	// FindClient looks for a connection at the ports that has been accepted. It may have been closed recently.
	FindClient() (client Client, found bool)
	// Numbers returns the ports that the services list.
	Numbers() []uint16
	// KeepsConnections reports whether the established connections would survive a move of the services now. It does not wait.
	KeepsConnections() bool
}

// Client is a connection at one of the ClientPorts.
type Client struct {
	IsOpen bool
	Owner  uint32 // the user ID of the process that has accepted it, if it is open
}
