package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// MaxProxyFailures limits the length of ServiceState.BehindProxy, and with that the size of the gossip.
const MaxProxyFailures = 8

// ProxyFailure says that the sender's proxy accepts clients, and cannot serve them (an observation).
type ProxyFailure struct {
	// Cause says what the proxy lacks.
	Cause ProxyFailureCause `json:"cause"`
	// Backend is the name of the proxy's backend, if the failure is about one.
	Backend string `json:"backend,omitempty"`
	// Unused means that this backend gets no clients at the sender. That says something only if the sender announces.
	Unused bool `json:"unused,omitempty"`
	// Provisional means that the sender does not trust its test of that backend yet, so that no other node should start one.
	Provisional bool `json:"provisional,omitempty"`
	// Ports are the service's ports at which the clients may have arrived. It is empty if the service lists none.
	Ports []uint16 `json:"ports,omitempty"`
	// Partial means that other clients of those ports are served, or may be.
	Partial bool `json:"partial,omitempty"`
	// Servers names the servers, for people.
	Servers string `json:"servers,omitempty"`
	// Detail is what the health check has found, for people. Only the causes of IsIndirect have it.
	Detail string `json:"detail,omitempty"`
	// Since is when clients began to fail, by the sender's wall clock. It is zero unless the failure is an outage. Only reports read it.
	Since time.Time `json:"since,omitzero"`
}

// ProxyFailureCause is why a proxy cannot serve its clients.
type ProxyFailureCause string

// The causes.
const (
	// ProxyCannotConnect means that servers pass the proxy's checks, and fail the sender's own test at the clients' port.
	ProxyCannotConnect ProxyFailureCause = "servers-fail-clients"
	// ProxyLacksServers means that the proxy's checks find no server for one port, while another port has some.
	ProxyLacksServers ProxyFailureCause = "port-without-servers"
	// ProxyLacksSourcePorts means that the proxy's host has no free source port for a connection to a server.
	ProxyLacksSourcePorts ProxyFailureCause = "source-ports"
	// ProxyHasErrors means that a health check finds more errors in the clients' traffic than the operator allows.
	ProxyHasErrors ProxyFailureCause = "too-many-errors"
	// ProxyStalls means that the proxy leaves its clients waiting, but not for long enough to count as hung.
	ProxyStalls ProxyFailureCause = "proxy-stalls"
)

// LacksServers reports whether a backend has no working server, by the proxy's checks or by the sender's own test.
func (f ProxyFailure) LacksServers() bool {
	return f.Cause == ProxyCannotConnect || f.Cause == ProxyLacksServers
}

// HasFailedTest reports whether the sender's own test has proved that the backend's servers are down.
func (f ProxyFailure) HasFailedTest() bool { return f.Cause == ProxyCannotConnect && !f.Provisional }

// IsIndirect reports whether the cause may follow the service to the next node, so that a move is only an attempt.
func (f ProxyFailure) IsIndirect() bool { return f.Cause == ProxyHasErrors || f.Cause == ProxyStalls }

// String returns, for example, "the proxy cannot connect the clients of port 443 to web-1 (10.9.1.1:8443), although its checks pass".
func (f ProxyFailure) String() string {
	clients := "its clients"
	if len(f.Ports) > 0 {
		numbers := strings.Fields(strings.Trim(fmt.Sprint(f.Ports), "[]"))
		clients = "the clients of port " + strings.Join(numbers, " or ")
	}
	switch f.Cause {
	case ProxyHasErrors, ProxyStalls:
		return "the same fault has followed the service from other nodes: " + f.Detail
	case ProxyLacksServers:
		return fmt.Sprintf("the proxy has no server for %s: it cannot use %s", clients, f.Servers)
	case ProxyLacksSourcePorts:
		return fmt.Sprintf("the proxy has run out of source ports, and cannot connect %s to %s", clients, f.Servers)
	default:
		return fmt.Sprintf("the proxy cannot connect %s to %s, although its checks pass", clients, f.Servers)
	}
}

// OutagesBehindProxy returns the failures behind the sender's proxy that its clients suffer. A node that is handing the service over has
// none, because new clients go to its successor.
func (s ServiceState) OutagesBehindProxy() (outages []ProxyFailure) {
	isReplaced := s.Handover == HandoverAwaitingSuccessor || s.Handover == HandoverAwaitingProof
	for _, f := range s.BehindProxy {
		if s.Announcing && !isReplaced && !f.Since.IsZero() {
			outages = append(outages, f)
		}
	}
	return outages
}

// FailsBehindProxy reports whether the sender has such an outage, and since when, by the sender's wall clock.
func (s ServiceState) FailsBehindProxy() (since time.Time, fails bool) {
	outages := s.OutagesBehindProxy()
	if outages == nil {
		return time.Time{}, false
	}
	return slices.MinFunc(outages, func(a, b ProxyFailure) int { return a.Since.Compare(b.Since) }).Since, true
}

func sameProxyFailure(a, b ProxyFailure) bool {
	sameBackend := a.Backend == b.Backend && a.Unused == b.Unused && slices.Equal(a.Ports, b.Ports) && a.Servers == b.Servers
	return sameBackend && a.Cause == b.Cause && a.Partial == b.Partial && a.Provisional == b.Provisional &&
		a.Detail == b.Detail && a.Since.Equal(b.Since)
}
