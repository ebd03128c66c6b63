package control

import "time"

// Event is one entry of the event log.
type Event struct {
	Seq     uint64    `json:"seq,omitempty"` // counts from this daemon's start
	Time    time.Time `json:"time,omitzero"`
	Node    string    `json:"node,omitempty"` // where it happened
	Kind    string    `json:"kind"`           // check, service, route, neighbour, bfd, link, node, intent, alarm, daemon, journal
	Subject string    `json:"subject"`
	Service string    `json:"service,omitempty"` // the affected service
	What    string    `json:"what"`              // "up", "down", "announce", "withdraw", …
	Rank    int       `json:"rank,omitempty"`    // of an announcement
	Code    string    `json:"code,omitempty"`
	Detail  string    `json:"detail,omitempty"`
	Who     string    `json:"who,omitempty"`   // the user who requested it
	Drill   bool      `json:"drill,omitempty"` // caused by a drill, not by a fault

	// Brief is Detail without its background, for reports that quote the event. Verdicts, routes and rollouts have it,
	// unless a release before 0.8.0 has recorded them or passed them on.
	Brief string `json:"brief,omitempty"`

	ServiceState ServiceState `json:"service_state,omitempty"` // when an alarm of the service began or ended
	Alarm        *AlarmFields `json:"alarm,omitempty"`         // of an alarm or a failover; nil if an older release recorded or passed it on
	Blame        Blame        `json:"blame,omitzero"`          // of an outage

	Shadow bool `json:"shadow,omitempty"` // in shadow mode: nothing was done

	LastGood time.Time `json:"last_good,omitzero"` // the last good probe of a failed service, or the last heartbeat of a dead node
	Onset    time.Time `json:"onset,omitzero"`     // when the service probably failed or recovered, or a stall or an alarm's fault began
}

// What a node's service events say about its own path and service probes.
const (
	ProbesLost       = "probes lost"       // for loss_time; LastGood is when that began
	ProbesAnswered   = "probes answered"   // Stored journals also have it with LastGood, in the sense of Outage.
	ProbesUnverified = "probes unverified" // nothing shows whether the loss concerns clients
	ProbesFiltered   = "probes filtered"   // the loss did not concern clients
)

// What a node's service events say about an outage that it has seen. The outage lasted from Onset until the event.
const (
	Outage         = "outage ended"
	PossibleOutage = "possible outage ended" // nothing shows whether clients have failed
)

// StoodStill is what a daemon records after its process has not run for a while. Its Onset is when that began.
const StoodStill = "stood still"

// Held is a period during which a node announced a service.
type Held struct {
	Service string    `json:"service"`
	Node    string    `json:"node,omitempty"` // empty: no node was active
	Rank    int       `json:"rank"`
	From    time.Time `json:"from,omitzero"` // zero: before the oldest record
	To      time.Time `json:"to,omitzero"`   // zero: still active
}

// EventKinds returns the kinds of event that a daemon emits. The first, check, is not kept in the audit journal.
func EventKinds() []string {
	return []string{
		"check", "service", "route", "neighbour", "bfd", "link", "node", "intent", "connections", "dns", "alarm", "daemon",
		EventFailover, EventDrill, EventShadow,
	}
}
