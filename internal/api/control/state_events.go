package control

// CodeState is the code of the service events in which a node records the state of a service. Onset is when that state
// began, and Subject is SERVICE@NODE if clients fail at one known node. These events go only into the journal.
const CodeState = "state"

// What a state event says about the clients of a service.
const (
	FoundServed        = "served"         // with or without a standby
	FoundPartlyFailing = "partly failing" // at some ports or sites
	FoundFailing       = "failing"
	FoundUnverified    = "unverified"
	FoundUnstable      = "unstable" // the state changes too often to record each change
	FoundRemoved       = "removed"  // the service has left the node's configuration
)

// StillAnnounced is the What of a route event that repeats an old announcement, so that the journal knows the active
// node after retention has removed the original event. Onset is when the node began to announce.
const StillAnnounced = "still announced"

// IsStateEvent reports whether the event records the state of a service.
func (e *Event) IsStateEvent() bool { return e.Kind == "service" && e.Code == CodeState }
