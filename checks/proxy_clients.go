package checks

import "time"

// ClientFailures has the backends to which a proxy cannot connect clients. It is never changed. It does not affect the state of the health
// check, because the service's other backends and its established connections may work.
type ClientFailures struct {
	List []ClientFailure
}

// ClientFailure says that one backend of a proxy cannot connect clients to a server, for a cause that a check or a test has shown.
type ClientFailure struct {
	Cause   ClientFailureCause
	Backend string
	// Ports are the clients' ports, if the failure is known to be about just those.
	Ports []uint16
	// OtherPorts are ports that the failure is not about, because they have their own backend.
	OtherPorts []uint16
	// Partial means that other clients of those ports may be served.
	Partial bool
	// Unused means that the backend gets no clients on this node.
	Unused bool
	// Provisional means that rhid's test may fail only because rhid cannot connect as the proxy does. The report then ends with the
	// clients' failures, unless those last.
	Provisional bool
	// Servers names the servers, for people.
	Servers string

	// Since is when clients began to fail. It is zero unless that is an outage, which one client's failure alone is not.
	Since time.Time
	// LastAt is when the latest client failed, to within a second. It is zero if no backend is left, so that any client would fail.
	LastAt time.Time
}

// ClientFailureCause is why a proxy cannot connect its clients.
type ClientFailureCause uint8

// The causes.
const (
	ServersFailClients ClientFailureCause = iota // The servers pass the proxy's checks, and fail rhid's own test at the clients' port.
	PortLacksServers                             // The proxy's checks find no server in one backend, while another backend has some.
	NoSourcePorts                                // The proxy's host has no free source port.
)

// ServerTester is a Prober that can test the servers behind its proxy.
type ServerTester interface {
	// TestServers asks for a test of a backend's servers, or of all backends if the name is empty. Servers that fail are tested until they
	// pass, and are in Result.ClientFailures meanwhile. It must not block, and may be called while a probe is in flight.
	TestServers(backend string)
}

// TestServers passes a request to a check that is a ServerTester, and otherwise does nothing.
func (r *Runner) TestServers(id, backend string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.entries[id]; e != nil {
		if tester, ok := unwrap(e.spec.Prober).(ServerTester); ok {
			tester.TestServers(backend)
		}
	}
}
