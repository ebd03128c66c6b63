package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// MaxProxyFailures limits the length of ServiceState.BehindProxy, and with that the size of the gossip.
const MaxProxyFailures = 8

// ProxyFailure says that the sender's proxy accepts clients, and cannot connect them to a server (an observation).
type ProxyFailure struct {
	// Cause says what the proxy lacks.
	Cause ProxyFailureCause `json:"cause"`
	// Ports are the service's ports at which the clients may have arrived. It is empty if the service lists none.
	Ports []uint16 `json:"ports,omitempty"`
	// Partial means that other clients of those ports are served, or may be.
	Partial bool `json:"partial,omitempty"`
	// Servers names the servers, for people.
	Servers string `json:"servers,omitempty"`
	// Since is when the first client failed, by the sender's wall clock. Only reports read it.
	Since time.Time `json:"since,omitzero"`
}

// ProxyFailureCause is why a proxy cannot connect its clients to a server.
type ProxyFailureCause string

// The causes.
const (
	// ProxyCannotConnect means that servers pass the proxy's checks, and refuse or ignore the connections of its clients.
	ProxyCannotConnect ProxyFailureCause = "servers-fail-clients"
	// ProxyLacksServers means that the proxy's checks find no server for one port, while another port has some. It is the only cause
	// that a node without clients can see.
	ProxyLacksServers ProxyFailureCause = "port-without-servers"
	// ProxyLacksSourcePorts means that the proxy's host has no free source port for a connection to a server.
	ProxyLacksSourcePorts ProxyFailureCause = "source-ports"
)

// String returns, for example, "the proxy cannot connect the clients of port 443 to web-1 (10.9.1.1:8443), although its checks pass".
func (f ProxyFailure) String() string {
	clients := "its clients"
	if len(f.Ports) > 0 {
		numbers := strings.Fields(strings.Trim(fmt.Sprint(f.Ports), "[]"))
		clients = "the clients of port " + strings.Join(numbers, " or ")
	}
	switch f.Cause {
	case ProxyLacksServers:
		return fmt.Sprintf("the proxy has no server for %s: it cannot use %s", clients, f.Servers)
	case ProxyLacksSourcePorts:
		return fmt.Sprintf("the proxy has run out of source ports, and cannot connect %s to %s", clients, f.Servers)
	default:
		return fmt.Sprintf("the proxy cannot connect %s to %s, although its checks pass", clients, f.Servers)
	}
}

// FailsBehindProxy reports whether the sender has clients that fail behind its proxy, and since when, by the sender's wall clock. A node
// that is handing the service over does not count, because new clients go to its successor.
func (s ServiceState) FailsBehindProxy() (since time.Time, fails bool) {
	isReplaced := s.Handover == HandoverAwaitingSuccessor || s.Handover == HandoverAwaitingProof
	if len(s.BehindProxy) == 0 || !s.Announcing || isReplaced {
		return time.Time{}, false
	}
	return slices.MinFunc(s.BehindProxy, func(a, b ProxyFailure) int { return a.Since.Compare(b.Since) }).Since, true
}

func sameProxyFailure(a, b ProxyFailure) bool {
	return a.Cause == b.Cause && slices.Equal(a.Ports, b.Ports) && a.Partial == b.Partial && a.Servers == b.Servers && a.Since.Equal(b.Since)
}
