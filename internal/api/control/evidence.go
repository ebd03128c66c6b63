package control

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"rhid/internal/api/alarm"
)

// Delivery says whether the clients of a service are served. Unlike ServiceState, it leaves the redundancy out.
type Delivery string

// The degrees of delivery.
const (
	DeliveryServed     Delivery = "served"     // every port of every VIP is shown to work, and nothing shows a failure
	DeliveryPartial    Delivery = "partial"    // some ports, sites or nodes fail, and others work
	DeliveryFailed     Delivery = "failed"     // clients fail, and nothing shows that any is served
	DeliveryUnverified Delivery = "unverified" // nothing shows a failure, but some port lacks evidence
)

// Fails reports that some or all clients fail.
func (d Delivery) Fails() bool { return d == DeliveryPartial || d == DeliveryFailed }

// Evidence is the state of one port of a VIP for the clients of one site, and what that state rests on.
type Evidence struct {
	VIP  netip.Prefix `json:"vip,omitzero"`   // for a service without a VIP, an address of its DNS names
	Port int          `json:"port,omitempty"` // 0 if the service lists no port
	UDP  bool         `json:"udp,omitempty"`
	Site string       `json:"site,omitempty"`

	State  ServiceState `json:"state"` // degraded means that only some of the site's nodes, routers or flows fail
	Basis  Basis        `json:"basis"`
	Cause  alarm.Cause  `json:"cause,omitempty"` // the fault that a failure points to; the alarm has the advice for it
	Nodes  []string     `json:"nodes,omitempty"` // at which the clients are served or fail; if unverified, those that the route leads to
	Detail string       `json:"detail"`          // the basis as a sentence

	// LostPercent is the estimated share of the new connections that fail, if the basis is partial-loss.
	LostPercent int `json:"lost_percent,omitempty"`

	// Incomplete means that a success is not shown for all of the site's clients, so it does not verify their path.
	Incomplete bool `json:"-"`
}

// Fails reports that some or all of the site's clients fail at the port.
func (e *Evidence) Fails() bool { return e.State == StateDown || e.State == StateDegraded }

// Passes reports that everything works which rhid can test. For a service that lists no port, that is too little for the state up.
func (e *Evidence) Passes() bool {
	return e.State == StateUp || (e.State == StateUnverified && (e.Basis == BasisRoute || e.Basis == BasisClients))
}

// PortName returns, for example, "port 443" or "UDP port 53". It returns "the VIP" if the service lists no port.
func (e *Evidence) PortName() string {
	switch {
	case e.Port == 0:
		return "the VIP"
	case e.UDP:
		return fmt.Sprint("UDP port ", e.Port)
	default:
		return fmt.Sprint("port ", e.Port)
	}
}

// Sentence returns Detail with the VIP and the site, as in "10.0.0.1/32 from site a: nothing listens on port 80".
func (e *Evidence) Sentence() string {
	switch {
	case !e.VIP.IsValid():
		return e.Detail
	case e.Site == "":
		return e.VIP.String() + ": " + e.Detail
	default:
		return e.VIP.String() + " from site " + e.Site + ": " + e.Detail
	}
}

// Basis is the evidence for a state, or says which evidence is missing.
type Basis string

// The bases of the state up.
const (
	BasisServiceProbe Basis = "service-probe" // another node's service probe connects
	BasisClients      Basis = "clients"       // the active node sees that its clients are served
	BasisDatagrams    Basis = "datagrams"     // datagrams arrive at a UDP port from which no health check expects an answer
	BasisAddressProbe Basis = "address-probe" // the service has no VIP, and another site's probe connects to the address of its DNS name
)

// The bases of the states down and degraded.
const (
	BasisClientsFail    Basis = "clients-fail"    // clients arrive at a node, and fail there
	BasisProbesLost     Basis = "probes-lost"     // probes that used to pass are lost
	BasisNothingArrives Basis = "nothing-arrives" // neither those probes nor any client arrive at the active node
	BasisPartialLoss    Basis = "partial-loss"    // the service probes of some source ports are lost every time, while others pass
	BasisPortRefused    Basis = "port-refused"    // the port has only ever refused its service probes
	BasisChecksFail     Basis = "checks-fail"     // the health checks fail on every node
	BasisNoRoute        Basis = "no-route"        // no node announces the service, for another reason
	BasisDrained        Basis = "drained"         // an operator has drained the whole service
)

// The bases of the state unverified. Each names what is missing.
const (
	BasisRoute            Basis = "route"             // the route leads to a node, but the service lists no port to test there
	BasisProbesUnanswered Basis = "probes-unanswered" // probes have never passed or are filtered, and no client has come
	BasisNoProber         Basis = "no-prober"         // no other node probes the port, and no client has come
	BasisAddressUntested  Basis = "address-untested"  // no probe from another site connects to the address of a DNS name
	BasisNoDatagram       Basis = "no-datagram"       // no probe tests a UDP port, and no client has come
	BasisOldConnections   Basis = "old-connections"   // older connections work, but no new one has been seen
	BasisUnconfirmedLoss  Basis = "unconfirmed-loss"  // probes have just been lost
	BasisSilentNode       Basis = "silent-node"       // the clients go to a node that gossip does not reach
	BasisChanging         Basis = "changing"          // the active node is not known yet, or is being replaced
	BasisCutOff           Basis = "cut-off"           // this node reaches neither a peer nor a router
	BasisOtherProgram     Basis = "other-program"     // no node announces, and another program has the VIP on a LAN
	BasisShadow           Basis = "shadow"            // the daemon runs in shadow mode
)

// BasisStranger says that a route from outside the cluster draws the clients. The state is down if the service probes
// fail there, and otherwise unverified.
const BasisStranger Basis = "stranger"

// Delivered returns the service's Delivery. A service that a reload has removed has none, and counts as unverified.
func (s *Service) Delivered() Delivery { return cmp.Or(s.Delivery, DeliveryUnverified) }

// Failures returns the evidence that clients fail. A service that an operator has drained has none.
func (s *Service) Failures() (failures []Evidence) {
	for _, e := range s.Evidence {
		if e.Fails() && e.Basis != BasisDrained {
			failures = append(failures, e)
		}
	}
	return failures
}

// ServedAt returns the sorted nodes at which some port is shown to work.
func (s *Service) ServedAt() []string {
	return s.nodesWith(func(e *Evidence) bool { return e.State == StateUp })
}

// FailingAt returns the sorted nodes at which clients are known to fail.
func (s *Service) FailingAt() []string { return s.nodesWith((*Evidence).Fails) }

func (s *Service) nodesWith(matches func(*Evidence) bool) (nodes []string) {
	for i := range s.Evidence {
		if e := &s.Evidence[i]; matches(e) {
			nodes = append(nodes, e.Nodes...)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
