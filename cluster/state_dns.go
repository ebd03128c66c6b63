package cluster

import "net/netip"

// DNSState is what a node publishes for DNS steering. Each node times its own hold-downs and shedding steps,
// so all nodes derive the same answers without comparing clocks. It must not be modified once published.
type DNSState struct {
	// Links holds the state of each tracked link that DNS answers depend on. A link without a result yet is left out.
	Links map[string]LinkState `json:"links,omitempty"`
	// Addresses holds the sender's verdict on each TCP port of the other sites' DNS answers. A port that has never answered is left out.
	Addresses map[netip.AddrPort]AddressState `json:"addresses,omitempty"`
	// Shed is the percentage of its clients that the sender asks to have sent to other sites.
	Shed int `json:"shed,omitempty"`
	// LinkLoads holds the result of each link's load check.
	LinkLoads map[string]Load `json:"link_loads,omitempty"`
	// NameShed is like Shed for single names. A key is a domain name, followed by a blank and a link if only that link sheds.
	NameShed map[string]int `json:"name_shed,omitempty"`
	// NextShed has the keys of NameShed. It holds the shares to which the sender will step as soon as the other busy links do.
	NextShed map[string]int `json:"next_shed,omitempty"`

	// Clients is a hash of the sender's client data. It is empty until the data is loaded.
	Clients string `json:"clients,omitempty"`

	// Missing names the nodes of the sender's site with which it has lost contact. If the sender goes silent too, this
	// shows that its last report is newer than theirs.
	Missing []string `json:"missing,omitempty"`

	// Stopping means that the sender's daemon is being stopped gracefully.
	Stopping bool `json:"stopping,omitempty"`
	// Restarting names the peers that stopped gracefully a moment ago. For each, it lists the services for which that
	// peer was not taking DNS clients then. After its restart, the peer needs no hold-down for its other services.
	Restarting map[string][]string `json:"restarting,omitempty"`
}

// LinkState is a node's report on a tracked link.
type LinkState string

// The states of a link.
const (
	LinkUp       LinkState = "up"
	LinkHoldDown LinkState = "hold-down" // up, but for less than the hold-down time
	LinkDown     LinkState = "down"
)

// AddressState is a node's report on a port of another site's address.
type AddressState string

// The states of an address.
const (
	AddressUp       AddressState = "up"
	AddressHoldDown AddressState = "hold-down"  // up, but it was down less than the hold-down time ago
	AddressSilent   AddressState = "silent"     // It does not answer, but only for a short time so far, or for a known reason.
	AddressNoWayOut AddressState = "no-way-out" // It does not answer, and the sender's own way out may be the cause.
	AddressDown     AddressState = "down"
)

// Load says how much of a link's capacity is in use. The zero value means that this is not known.
type Load int

// The loads, in rising order.
const (
	LoadLow  Load = iota + 1 // there is room for more clients
	LoadHigh                 // it is near its limit
	LoadBusy                 // it is over its limit
)

// String returns low, high, busy or unknown.
func (l Load) String() string {
	switch l {
	case LoadLow:
		return "low"
	case LoadHigh:
		return "high"
	case LoadBusy:
		return "busy"
	default:
		return "unknown"
	}
}
