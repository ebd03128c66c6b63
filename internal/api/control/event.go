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

	Earlier        *EarlierOutages `json:"earlier,omitempty"`         // of an outage: those that share its record
	RecordsOutages bool            `json:"records_outages,omitempty"` // of a state: the node records each outage of the service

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
	OpenOutage     = "outage ongoing"        // It lasts until the node records its end, or no longer runs.
	PossibleOutage = "possible outage ended" // nothing shows whether clients have failed
)

// EarlierOutages are outages that have no record of their own, because their service has failed too often.
type EarlierOutages struct {
	// Milliseconds has two numbers for each outage: how long before the event's Onset it began, and its length.
	Milliseconds [][2]int64 `json:"ms"`
}

// Add adds an outage. The argument onset is that of the event.
func (e *EarlierOutages) Add(onset, from, to time.Time) {
	inMilliseconds := func(d time.Duration) int64 { return d.Round(time.Millisecond).Milliseconds() }
	e.Milliseconds = append(e.Milliseconds, [2]int64{inMilliseconds(onset.Sub(from)), inMilliseconds(to.Sub(from))})
}

// Outages yields the start and the end of each outage in a record of outages.
func (e *Event) Outages(yield func(from, to time.Time) bool) {
	if e.Earlier != nil {
		for _, outage := range e.Earlier.Milliseconds {
			from := e.Onset.Add(-time.Duration(outage[0]) * time.Millisecond)
			if !yield(from, from.Add(time.Duration(outage[1])*time.Millisecond)) {
				return
			}
		}
	}
	yield(e.Onset, e.Time)
}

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
