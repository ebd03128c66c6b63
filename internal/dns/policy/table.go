// Package policy chooses the address that a DNS client is given for a name.
//
// The daemon describes configuration and health in a [Table]. [Compile] turns it into an immutable
// [Policy], whose [Policy.Resolve] is a pure function, so nodes with equal tables give equal answers.
// The rules apply in this order:
//
//  1. Health: only the healthiest answers are eligible (up, in hold-down, drained, out of contact, down), so one always is.
//  2. An operator's shift or pin selects the site, if it is up or in hold-down.
//  3. Otherwise the active site does, if the name has one and it is eligible.
//  4. The client's region and ISP, and its resolver's latency, narrow the answers, in the order of Name.Prefer.
//  5. Weights divide the client networks between the remaining answers.
//  6. Unless rule 2 applied, shedding and the trickle move a share to another eligible answer. Shed clients never
//     leave the active site.
package policy

import "net/netip"

// Limits of a table.
const (
	MaxAnswers = 64 // of one name and address family
	MaxWeight  = 1_000_000
)

// Table is everything that the answers depend on, except the client map.
// Domain names, regions and ISPs are case-insensitive.
type Table struct {
	Regions map[string][]string `json:"regions,omitempty"` // each region's sites, nearest first
	Links   map[string]Health   `json:"links,omitempty"`   // a missing link is Normal
	Zones   []Zone              `json:"zones"`

	// Services has the addresses of each service without a VIP, for the daemon's reports.
	Services map[string]ServiceAddresses `json:"-"`
}

// Zone is a delegated zone.
type Zone struct {
	Zone        string       `json:"zone"` // the final dot is optional
	Nameservers []Nameserver `json:"nameservers"`
	Names       []Name       `json:"names"`
}

// Nameserver is an NS record and its glue.
type Nameserver struct {
	Name      string       `json:"name"` // see FQDN
	Addresses []netip.Addr `json:"addresses,omitempty"`
}

// Name is a steered domain name. A backup name has only Name, TTL and BackupOf.
type Name struct {
	Name     string      `json:"name"`                // see FQDN
	TTL      uint32      `json:"ttl"`                 // seconds
	BackupOf string      `json:"backup_of,omitempty"` // see FQDN; may be in another zone
	Prefer   []Criterion `json:"prefer,omitempty"`    // empty means region, then ISP
	Trickle  float64     `json:"trickle,omitempty"`   // percent of clients sent to their second site
	Answers  []Answer    `json:"answers,omitempty"`

	Sites  map[string]Health `json:"sites,omitempty"`  // a missing site is Normal
	Active string            `json:"active,omitempty"` // the site elected for all clients, as by a colocated group
	Pin    string            `json:"pin,omitempty"`    // the site that an operator chose for all clients
	Shift  *Shift            `json:"shift,omitempty"`

	Impaired map[netip.Addr]AddressState `json:"impaired,omitempty"` // the addresses that are down or in hold-down
	Tests    []AddressTest               `json:"-"`                  // one for each answer, for the daemon's reports

	Addresses      int                 `json:"addresses,omitempty"`        // the most in one response; 0 is one
	LinkLoads      map[string]LinkLoad `json:"link_loads,omitempty"`       // by link, if the name sheds from busy links
	ShedsWithinISP bool                `json:"sheds_within_isp,omitempty"` // shed clients keep their ISP, whatever Prefer says
}

// LinkLoad is the load of a link, and its effect on one name.
type LinkLoad struct {
	Load string `json:"load"`           // for people
	Shed int    `json:"shed,omitempty"` // percent of the link's clients to send elsewhere
}

// Answer is one address of a name.
type Answer struct {
	Address netip.Addr `json:"address"`
	Site    string     `json:"site"`
	ISP     string     `json:"isp,omitempty"`
	Link    string     `json:"link,omitempty"`
	Weight  int        `json:"weight,omitempty"` // 0 is a standby for the others; if all are 0, they are equal
}

// Shift sends a share of all clients to one site. Raising Percent only adds clients.
type Shift struct {
	To      string `json:"to"`
	Percent int    `json:"percent"`
	From    string `json:"from,omitempty"` // gets the remainder; if empty, the remainder follows the other rules
}

// Criterion is a property of the client that answers are matched with.
type Criterion string

// The values of Name.Prefer.
const (
	PreferRegion  Criterion = "region"
	PreferISP     Criterion = "isp"
	PreferLatency Criterion = "latency" // by itself, it is followed by region and ISP
)

// Health is the condition of a link, or of a site for one name.
type Health struct {
	State  State  `json:"state"`
	Reason string `json:"reason,omitempty"` // for people
	Shed   int    `json:"shed,omitempty"`   // percent of its clients to send elsewhere: when busy, or in a fail-back ramp
	Score  int    `json:"score,omitempty"`  // 0 to 100, for people; never changes an answer
	// OutOfContact qualifies Down: the site's nodes are not heard, so the site may still serve. It ranks above a
	// site that is known to be unable to serve.
	OutOfContact bool `json:"out_of_contact,omitempty"`

	// The remaining fields are for the daemon's reports. They change no answer, so the DNS server does not get them.
	DrainedServices []string `json:"-"` // the name's required services that are drained in the site
	OnlyDrilled     bool     `json:"-"` // a drill is the only reason why the site is impaired
}

// State says how readily a site or link is used. The zero value means Normal.
type State string

// The states, best first. Normal and Busy are equally eligible.
const (
	Normal   State = "normal"
	Busy     State = "busy"
	HoldDown State = "hold-down"
	Drained  State = "drained"
	Down     State = "down"
)

// Family is the address family of an answer, which need not be the client's.
type Family uint8

// The families of A and AAAA records.
const (
	IPv4 Family = iota
	IPv6
)
