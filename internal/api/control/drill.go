package control

import "rhid/checks"

// EventDrill is the kind of the events that record a drill and its results.
const EventDrill = "drill"

// DrillNext is the subject that lets the daemon choose the next drill of the rotation, which proves each standby in turn.
const DrillNext = "next"

// DrillRetry is the subject that repeats a drill for which AlarmDrillFailed is raised.
const DrillRetry = "retry"

// AlarmDrillFailed means that a drill of the rotation, or the standby in any drill, has failed and has not passed since.
const AlarmDrillFailed = "drill-failed"

// DrillRequest starts a drill.
type DrillRequest struct {
	Subject string        `json:"subject"` // service:NAME[@NODE], group:NAME, node:NAME or site:NAME
	Why     string        `json:"why"`
	For     checks.Millis `json:"for_ms"`
	RTO     checks.Millis `json:"rto_ms"` // recovery time objective
	Who     string        `json:"-"`      // set by the server
}

// DrillRef identifies a drill.
type DrillRef struct {
	ID string `json:"id"`
}
