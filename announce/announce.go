// Package announce announces and withdraws VIPs. Given the complete desired state, one reconciler per target
// compares it with the observed state, applies changes, retries and reads back. The caller decides which VIPs to
// announce.
//
// The package guarantees ordering, so that traffic is not black-holed. A VIP is made local before it is
// announced, and is removed only after its withdrawal has been read back and vip.linger has elapsed.
package announce

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// Attrs are the attributes that a route is announced with.
type Attrs struct {
	Rank             int              `json:"rank"`                       // 0 is best
	Metric           uint32           `json:"metric"`                     // MED in BGP, metric of the kernel route
	Prepend          int              `json:"prepend,omitempty"`          // extra copies of the local ASN (eBGP)
	LocalPref        uint32           `json:"local_preference,omitempty"` // iBGP only; 0 leaves it out
	Communities      Communities      `json:"communities,omitempty"`      // RFC 1997, sorted
	LargeCommunities []LargeCommunity `json:"large_communities,omitempty"`
	Origin           Origin           `json:"origin,omitempty"`
	Bandwidth        uint32           `json:"link_bandwidth_mbps,omitempty"` // Mbit/s, for weighted ECMP; 0 leaves it out

	// Takeover marks a kernel route that must displace the route of a silent node. Its Metric is below that of rank 0.
	Takeover bool `json:"-"`
}

// Origin is BGP's ORIGIN attribute (RFC 4271, 5.1.1).
type Origin uint8

// The values of ORIGIN, as on the wire.
const (
	OriginIGP Origin = iota
	OriginEGP
	OriginIncomplete
)

var originNames = []string{"igp", "egp", "incomplete"}

// OriginOf parses an origin name. Unknown names yield OriginIGP.
func OriginOf(name string) Origin { return parseEnum[Origin](originNames, name) }

// parseEnum returns the index of word in names, or 0 if it is absent.
func parseEnum[T ~uint8](names []string, word string) T { return T(max(0, slices.Index(names, word))) }

// MarshalText makes an Origin readable in JSON.
func (o Origin) MarshalText() ([]byte, error) {
	return []byte(originNames[min(o, OriginIncomplete)]), nil
}

// UnmarshalText is the inverse of MarshalText.
func (o *Origin) UnmarshalText(b []byte) error {
	*o = OriginOf(string(b))
	return nil
}

// Equal reports whether a and b are the same in every attribute.
func (a Attrs) Equal(b Attrs) bool {
	return a.Rank == b.Rank && a.Metric == b.Metric && a.Prepend == b.Prepend && a.LocalPref == b.LocalPref &&
		a.Origin == b.Origin && a.Bandwidth == b.Bandwidth && a.Takeover == b.Takeover &&
		slices.Equal(a.Communities, b.Communities) && slices.Equal(a.LargeCommunities, b.LargeCommunities)
}

// Towards holds immutable overrides of a route's Attrs for some places, such as BGP neighbours.
type Towards struct {
	Attrs  map[string]Attrs // replacement attributes, by Place.Name
	Except []string         // places excluded from the announcement, sorted

	// InTurn makes the change that leads to this state, which may be a withdrawal, at one place after the other.
	// It is no part of the route, so Equal ignores it.
	InTurn bool
}

// Equal reports whether t and o hold the same overrides.
func (t Towards) Equal(o Towards) bool {
	return slices.Equal(t.Except, o.Except) && maps.EqualFunc(t.Attrs, o.Attrs, Attrs.Equal)
}

// Route describes one prefix to install in a target.
type Route struct {
	Prefix  netip.Prefix
	Service string
	Local   LocalMode // used only by the address target
	Attrs   Attrs
	Towards Towards // used only by the BGP target
}

// LocalMode is how a VIP is made local on the host.
type LocalMode uint8

// The ways to make a VIP local.
const (
	LocalNone    LocalMode = iota // managed externally (vip.bind: never)
	LocalAddress                  // an address on lo
	LocalAnyIP                    // a route of type local in table local
)

// PlaceState is the propagation state of a route at a place: a neighbour, kernel table or interface.
type PlaceState uint8

// The values of PlaceState. Only Present and Gone are confirmed by read-back.
const (
	Pending     PlaceState = iota // desired, not yet installed
	Sent                          // sent, not yet acknowledged
	Present                       // confirmed present
	Leaving                       // withdrawal not yet sent
	Unconfirmed                   // withdrawal sent, nothing received from the neighbour since
	Gone                          // confirmed absent
	Refused                       // sent, but not used by the router
)

var placeNames = [...]string{"pending", "sent", "present", "leaving", "unconfirmed", "gone", "refused"}

// String returns the name of the state.
func (s PlaceState) String() string { return placeNames[s] }

// MarshalText makes a PlaceState readable in JSON.
func (s PlaceState) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText is the inverse of MarshalText; an unknown name is Pending.
func (s *PlaceState) UnmarshalText(b []byte) error {
	*s = parseEnum[PlaceState](placeNames[:], string(b))
	return nil
}

// Place is the state of a route at one place, and why.
type Place struct {
	Name  string     `json:"name"` // "10.1.0.1", "table 254", "lo"
	State PlaceState `json:"state"`
	Why   string     `json:"why,omitempty"` // one sentence explaining an unexpected state
	Since time.Time  `json:"since,omitzero"`
	Best  bool       `json:"best,omitempty"` // the router reports that it selected this host's path
	Host  bool       `json:"-"`              // on this host only: another place reports whether the network has the route
	Lost  bool       `json:"-"`              // installed, but the routing daemon reports it missing
	Doubt Doubt      `json:"-"`              // set where Pending or Refused is only inferred

	// Continued means that the route's LSA has continued the sequence numbers of its last withdrawal, so no router rejects it as old.
	Continued bool `json:"-"`
}

// Doubt is the reason to believe that a router does not use a route that it has received.
type Doubt uint8

// The values of Doubt.
const (
	NoDoubt        Doubt = iota
	DoubtMissing         // BMP or the reflected routes do not show it
	DoubtOutranked       // the router selects a worse route of another node
)

// Seen is the observed state of one prefix in a target.
type Seen struct {
	Here   bool    // rhid's own object for the prefix exists in the target
	Route  Route   // as far as the target can tell; meaningful when Here
	Places []Place // sorted by name
	Anew   bool    // the object is present, but must be reinstalled because a routing daemon lost it
}

// Later is the error returned for a rate-limited change.
type Later struct {
	At time.Time // earliest time to retry
}

func (l *Later) Error() string {
	return "waits for " + l.At.Format("15:04:05.0 -0700") + ": changes to one prefix are rate-limited"
}

// Target is a backend that a Reconciler keeps in the desired state, such as the kernel's routes. Calls to all
// methods except Changes are serialised.
type Target interface {
	// Name is "bgp", "kernel" or "address".
	Name() string
	// Read returns all existing objects that rhid owns, and the prefixes whose withdrawal is not yet confirmed
	// everywhere. It must return an error rather than a partial result; the state is then unknown.
	Read(ctx context.Context) (map[netip.Prefix]Seen, error)
	// Put installs r, replacing rhid's own object for the prefix but never a foreign one. Put and Remove may defer
	// the change by returning a Later.
	Put(ctx context.Context, r Route) error
	// Remove deletes rhid's own object for p. A missing object is not an error.
	Remove(ctx context.Context, p netip.Prefix) error
	// Same reports whether the observed state s satisfies r.
	Same(r Route, s Seen) bool
	// Changes signals that the result of Read may have changed other than through Put or Remove. Signals are coalesced.
	Changes() <-chan struct{}
}

// ChangeReader is a Target that supports incremental read-back. A Reconciler still calls Read every Pace.Resync.
type ChangeReader interface {
	// ReadChanges is Read for the prefixes that were put, removed or otherwise changed since the
	// last call of either; one that is gone has a zero Seen. It reports false if Read is needed.
	ReadChanges() (map[netip.Prefix]Seen, bool)
}

// TurnTaker is a Target that supports Towards.InTurn.
type TurnTaker interface {
	// RemoveInTurn is Remove at one place after the other.
	RemoveInTurn(ctx context.Context, p netip.Prefix) error
}

// LargeCommunity is an RFC 8092 large community.
type LargeCommunity struct {
	Global, Local1, Local2 uint32
}

// String returns 65010:1:0.
func (c LargeCommunity) String() string { return fmt.Sprintf("%d:%d:%d", c.Global, c.Local1, c.Local2) }

// MarshalText makes a LargeCommunity readable in JSON.
func (c LargeCommunity) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (c *LargeCommunity) UnmarshalText(b []byte) error {
	_, err := fmt.Sscanf(string(b), "%d:%d:%d", &c.Global, &c.Local1, &c.Local2)
	return err
}

// Communities are standard communities (RFC 1997).
type Communities []uint32

// MarshalJSON writes ["65000:100"].
func (cs Communities) MarshalJSON() ([]byte, error) {
	out := make([]string, len(cs))
	for i, c := range cs {
		out[i] = fmt.Sprintf("%d:%d", c>>16, c&0xffff)
	}
	return json.Marshal(out)
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (cs *Communities) UnmarshalJSON(b []byte) error {
	var texts []string
	if err := json.Unmarshal(b, &texts); err != nil {
		return err
	}
	*cs = make(Communities, len(texts))
	for i, text := range texts {
		var high, low uint16
		if _, err := fmt.Sscanf(text, "%d:%d", &high, &low); err != nil {
			return fmt.Errorf("community %q: %w", text, err)
		}
		(*cs)[i] = uint32(high)<<16 | uint32(low)
	}
	return nil
}
