// Package feed connects the daemon to the DNS process over a unix socket.
//
// The daemon listens and sends complete snapshots, and a heartbeat every second. The DNS
// process answers each message with a report. Messages are lines of JSON in which unknown
// fields are ignored, because an upgrade restarts the two processes at different times.
package feed

import (
	"net/netip"
	"time"

	"rhid/internal/dns/clients"
	"rhid/internal/dns/latency"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/records"
)

const (
	// DefaultSocket is where the daemon listens and `rhid dns` connects.
	DefaultSocket = "/run/rhid/dns.sock"
	// Group may connect to the socket. Where it does not exist, the daemon's own group may.
	Group = "rhid-dns"
	// HealthLabel is a name in each zone with a TXT record "ok", which gives SERVFAIL while the table is unreliable.
	HealthLabel = "_health"

	heartbeatInterval = time.Second
	reportTimeout     = 10 * time.Second
	retireTimeout     = 5 * time.Second
	retryInterval     = 100 * time.Millisecond
)

// Defaults of Settings.
const (
	DefaultStaleAfter     = 10 * time.Second
	DefaultTCPConnections = 1024
)

// Snapshot is everything that the DNS process needs.
type Snapshot struct {
	Settings Settings         `json:"settings"`
	Table    policy.Table     `json:"table"`
	Records  []records.Record `json:"records,omitempty"`
	Clients  *clients.Map     `json:"clients,omitempty"` // may be nil; sent again only when the pointer changes
}

// Settings configure the DNS server.
type Settings struct {
	Listen         []netip.AddrPort `json:"listen"`          // UDP and TCP; the host need not have the address yet
	StaleAfter     time.Duration    `json:"stale_after"`     // without a heartbeat; 0 means the default
	TCPConnections int              `json:"tcp_connections"` // open at once; 0 means the default
	RateLimit      RateLimit        `json:"rate_limit"`
}

// RateLimit limits similar UDP responses to one source network (/24 or /56).
type RateLimit struct {
	PerSecond int            `json:"per_second"`       // 0 disables the limit
	Slip      int            `json:"slip"`             // every Nth limited response is sent truncated; 0 drops all
	Exempt    []netip.Prefix `json:"exempt,omitempty"` // sources that are never limited
}

// Report is the state of the DNS process.
type Report struct {
	Generation uint64           `json:"generation"`      // of the snapshot in use; 0 if it is from an earlier connection
	Error      string           `json:"error,omitempty"` // a rejected snapshot, or an address that cannot be bound
	Listening  []netip.AddrPort `json:"listening"`
	Counters   Counters         `json:"counters"`
	Latency    *latency.Report  `json:"latency,omitempty"` // nil unless it measures; sent only on request
}

// Counters count from the start of the DNS process.
type Counters struct {
	UDPQueries uint64            `json:"udp_queries"`
	TCPQueries uint64            `json:"tcp_queries"`
	Dropped    uint64            `json:"dropped"`     // by the rate limit
	Slipped    uint64            `json:"slipped"`     // truncated by the rate limit
	TCPEvicted uint64            `json:"tcp_evicted"` // connections closed at the connection limit
	Responses  map[string]uint64 `json:"responses"`   // by response code, such as NOERROR
	Reasons    map[string]uint64 `json:"reasons"`     // steered answers, by policy.Reason
	Answers    []AnswerCount     `json:"answers"`     // in no particular order, without zero counts
}

// AnswerCount is how often a name was answered with an address of a site.
type AnswerCount struct {
	Name  string `json:"name"` // as policy.FQDN returns it
	Site  string `json:"site"`
	Count uint64 `json:"count"`
}

// update is the daemon's message. Without a snapshot it is a heartbeat.
type update struct {
	Generation  uint64    `json:"generation"` // 0 until the daemon has a snapshot
	Snapshot    *Snapshot `json:"snapshot,omitempty"`
	SameClients bool      `json:"same_clients,omitempty"` // as in this connection's previous snapshot
	SameAnswers bool      `json:"same_answers,omitempty"` // every name has the answers of the previous snapshot

	Latency     *latency.Plan `json:"latency,omitempty"`      // only when it has changed
	WantLatency bool          `json:"want_latency,omitempty"` // asks for Report.Latency
}
