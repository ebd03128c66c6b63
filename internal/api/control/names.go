package control

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/internal/dns/policy"
)

// DNS is the state of DNS steering on this node.
type DNS struct {
	Connected      bool             `json:"connected"`      // `rhid dns` is connected to the daemon
	Since          time.Time        `json:"since,omitzero"` // when Connected last changed
	Current        bool             `json:"current"`        // it has the latest answer table
	Listening      []netip.AddrPort `json:"listening,omitempty"`
	Error          string           `json:"error,omitempty"`
	ClientPrefixes int              `json:"client_prefixes"`
	Names          []DNSName        `json:"names"`
	Latency        *DNSLatency      `json:"latency,omitempty"` // only if a name prefers latency
}

// DNSLatency summarises the measurements of resolvers.
type DNSLatency struct {
	Chooser   string        `json:"chooser"`   // the node whose choices all nodes use
	Resolvers int           `json:"resolvers"` // networks in the table
	Limit     int           `json:"limit"`
	Steered   int           `json:"steered"`         // networks for which some path is clearly faster
	Error     string        `json:"error,omitempty"` // why this node could not send a probe
	Paths     []DNSPath     `json:"paths"`
	Busiest   []DNSResolver `json:"busiest"` // at most 20
}

// DNSPath summarises the measurements from a site or one of its links.
type DNSPath struct {
	policy.Path
	Answering int     `json:"answering"` // resolver networks
	Preferred int     `json:"preferred"` // those for which it is chosen
	MedianMS  float64 `json:"median_ms"` // over those that answer
}

// DNSResolver is a resolver network with its measurements.
type DNSResolver struct {
	Network netip.Prefix   `json:"network"`
	Target  netip.Addr     `json:"target"`  // the proven address that is probed
	Queries uint64         `json:"queries"` // halved every ten minutes
	Paths   []DNSRoundTrip `json:"paths"`
}

// DNSRoundTrip is the round trip of one path over the last rounds. The times are 0 without enough replies.
type DNSRoundTrip struct {
	policy.Path
	MinMS     float64 `json:"min_ms"`
	MedianMS  float64 `json:"median_ms"`
	MaxMS     float64 `json:"max_ms"`
	Silent    bool    `json:"silent,omitempty"` // the resolver does not answer probes
	Preferred bool    `json:"preferred"`        // faster than another path, and slower than none
}

// DNSName is a steered domain name. A backup name has no sites.
type DNSName struct {
	Name     string        `json:"name"` // in full, without the final dot
	TTL      uint32        `json:"ttl_seconds"`
	BackupOf string        `json:"backup_of,omitempty"`
	AllDown  bool          `json:"all_down,omitempty"` // clients are given an address that is down
	Active   string        `json:"active,omitempty"`
	Pin      string        `json:"pin,omitempty"`
	Shift    *policy.Shift `json:"shift,omitempty"`
	Sites    []DNSSite     `json:"sites,omitempty"`
}

// DNSSite is the condition of a site for one name.
type DNSSite struct {
	Site    string       `json:"site"`
	State   policy.State `json:"state"`
	Reason  string       `json:"reason,omitempty"`
	Shed    int          `json:"shed_percent"`
	Score   int          `json:"score"`
	Answers []DNSAnswer  `json:"answers"`

	OutOfContact bool `json:"out_of_contact,omitempty"` // down only because its nodes are silent, so it may still serve

	// DrainedServices lists the name's required services that are drained in the site.
	DrainedServices []string `json:"drained_services,omitzero"`
}

// DNSAnswer is one configured address of a name.
type DNSAnswer struct {
	Address   netip.Addr   `json:"address"`
	ISP       string       `json:"isp,omitempty"`
	Link      string       `json:"link,omitempty"`
	LinkState policy.State `json:"link_state,omitempty"`
	Weight    int          `json:"weight"`
	Eligible  bool         `json:"eligible"` // clients may be given it now

	// State is what the other sites' address probes show, and Detail says why. An unverified address is given out like one that is up.
	State  policy.AddressState `json:"state,omitempty"`
	Detail string              `json:"detail,omitempty"`

	// These are set if the name sheds from busy links.
	LinkLoad string `json:"link_load,omitempty"` // low, high, busy or unknown
	LinkShed int    `json:"link_shed_percent,omitempty"`
}

// LinkLoaded reports whether the answer's link is over its limit, or sheds clients.
func (a DNSAnswer) LinkLoaded() bool { return a.LinkLoad == "busy" || a.LinkShed > 0 }

// LinkImpaired reports whether the answer has a link that is not normal.
func (a DNSAnswer) LinkImpaired() bool { return a.Link != "" && a.LinkState != policy.Normal }

// AddressImpaired reports whether the answer is avoided because its address is unreachable, or has only just recovered.
func (a DNSAnswer) AddressImpaired() bool {
	return a.State == policy.AddressDown || a.State == policy.AddressHoldDown
}

// IsUnverified reports whether nothing shows whether the answer's address works.
func (a DNSAnswer) IsUnverified() bool { return a.State == policy.AddressUnverified }

// IsUnverified reports whether the site is normal, but nothing shows that all its addresses work.
func (s DNSSite) IsUnverified() bool {
	return s.State == policy.Normal && slices.ContainsFunc(s.Answers, DNSAnswer.IsUnverified)
}

// NeedsAttention reports whether a fault or an operator override affects the name.
func (n DNSName) NeedsAttention() bool {
	overridden := n.Pin != "" || n.Shift != nil
	return n.AllDown || overridden || slices.ContainsFunc(n.Sites, func(s DNSSite) bool {
		impaired := s.State != policy.Normal || s.Shed > 0 || s.Score < 100 || slices.ContainsFunc(s.Answers, DNSAnswer.AddressImpaired)
		return impaired || slices.ContainsFunc(s.Answers, DNSAnswer.LinkImpaired) || slices.ContainsFunc(s.Answers, DNSAnswer.LinkLoaded)
	})
}

// NameExplanation is a name's state and, if a client was given, that client's answers.
type NameExplanation struct {
	Name   DNSName    `json:"name"`
	Main   *DNSName   `json:"main,omitempty"` // of a backup name
	Client *DNSClient `json:"client,omitempty"`
}

// DNSClient is a client's location and the answers that it gets.
type DNSClient struct {
	Address netip.Addr  `json:"address"`
	Region  string      `json:"region,omitempty"`
	ISP     string      `json:"isp,omitempty"`
	Results []DNSResult `json:"results"`

	// Resolver is set if the name prefers latency and the address is in a measured network.
	// Results then apply to that resolver's queries without a client subnet.
	Resolver *DNSResolver `json:"resolver,omitempty"`
}

// DNSResult is a client's answer for one record type.
type DNSResult struct {
	Type    string       `json:"type"` // A or AAAA
	Address netip.Addr   `json:"address"`
	Site    string       `json:"site"`
	Scope   netip.Prefix `json:"scope"` // all clients in it get this answer
	Reason  string       `json:"reason"`
	Detail  string       `json:"detail"`
	Others  []netip.Addr `json:"others,omitempty"` // the further addresses of the response, best first
}

// ParseDNSClient parses an address, or a prefix as in an ECS option. Empty text gives the zero address.
func ParseDNSClient(text string) (netip.Addr, error) {
	text = strings.TrimSpace(text)
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return prefix.Masked().Addr().Unmap(), nil
	}
	address, err := netip.ParseAddr(text)
	if err != nil && text != "" {
		return address, fmt.Errorf("%q is not an IP address; write one such as 192.0.2.7", text)
	}
	return address.Unmap().WithZone(""), nil
}
