package bgp

import (
	"time"
)

// NeighbourStatus describes a session for operators. Messages are counted since Start; a flap is the end of an
// established session.
type NeighbourStatus struct {
	Name         string    `json:"name"`
	Address      string    `json:"address"`
	ASN          uint32    `json:"asn"`
	State        string    `json:"state"` // active, opensent, openconfirm, established
	Since        time.Time `json:"since,omitzero"`
	Failing      time.Time `json:"failing,omitzero"` // start of the period without a stable session, or zero
	LastDown     *Down     `json:"-"`                // latest reason for being down
	HoldSeconds  int       `json:"hold_seconds,omitempty"`
	Families     []string  `json:"families"`                   // negotiated
	Missing      []string  `json:"missing_families,omitempty"` // needed by VIPs but not negotiated
	Lacks        []string  `json:"lacks,omitempty"`            // missing capabilities or local settings, as text
	Received     int       `json:"received"`                   // estimated prefixes received in this session
	ReceivedVIPs int       `json:"-"`                          // those of them that are VIPs of the cluster
	MaxReceived  int       `json:"max_received"`               // limit on stored prefixes that overlap VIPs
	Ignored      uint64    `json:"-"`                          // prefixes discarded as unrelated to VIPs or over the limit
	Malformed    uint64    `json:"-"`                          // UPDATEs treated as withdrawals (RFC 7606)
	Exported     int       `json:"exported"`                   // routes advertised in this session
	Unconfirmed  int       `json:"-"`
	MessagesIn   uint64    `json:"-"`
	MessagesOut  uint64    `json:"-"`
	Flaps        int       `json:"flaps"`
}

// Neighbours returns the state of all sessions, sorted by address.
func (s *Speaker) Neighbours() []NeighbourStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]NeighbourStatus, 0, len(s.neighbours))
	now := time.Now()
	for _, n := range s.neighbours {
		out = append(out, n.status(now, s.seen.watched.families))
	}
	return out
}

func (n *neighbour) status(now time.Time, vips map[bool]bool) NeighbourStatus {
	st := NeighbourStatus{
		Name: n.name, Address: n.place, ASN: n.conf.ASN, State: n.state(), Since: n.since, Failing: n.failingSince(now), LastDown: n.down,
		Families: []string{}, Received: n.received.vips + n.received.others, ReceivedVIPs: n.received.vips, MaxReceived: n.conf.MaxPrefixes,
		Exported: n.adjOut.SentCount(), Unconfirmed: len(n.adjOut.Routes) - n.adjOut.SentCount(),
		MessagesIn: n.messagesIn, MessagesOut: n.messagesOut, Ignored: n.ignored, Malformed: n.malformed, Flaps: n.flaps,
	}
	if !n.established() {
		return st
	}
	st.HoldSeconds = int(n.session.hold() / time.Second)
	for _, v4 := range []bool{true, false} {
		switch {
		case n.negotiated(v4):
			st.Families = append(st.Families, familyName(v4))
		case n.conf.hasFamily(v4) && vips[v4]:
			st.Missing = append(st.Missing, familyName(v4))
			st.Lacks = append(st.Lacks, "family "+familyName(v4))
		}
	}
	for _, c := range []struct {
		missing bool
		name    string
	}{
		{n.conf.IPv4 && vips[true] && n.lacksExtended(true), "IPv6 next hops for IPv4 routes (RFC 8950)"},
		{n.conf.IPv4 && vips[true] && n.nextHop(true).IsLoopback(), "a next hop: a loopback address is advertised (set next_hop)"},
		{!n.open.FourOctet, "4-octet AS numbers (RFC 6793)"},
		{!n.open.Refresh, "route refresh (RFC 2918)"},
	} {
		if c.missing {
			st.Lacks = append(st.Lacks, c.name)
		}
	}
	return st
}
