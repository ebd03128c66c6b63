package recording

import (
	"cmp"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
)

// A service may change its state changeBurst times at once, and then once in each changeCost. Beyond that it is recorded as
// unstable, until one state has lasted long enough to be worth a record.
const (
	changeBurst   = 30
	changeCost    = 2 * time.Minute
	stableFailure = 30 * time.Second
	stableState   = 5 * time.Minute
)

// longestDetection is how long clients may have failed before the state shows it. An earlier onset belongs to an earlier
// failure.
const longestDetection = 20 * time.Second

// longestDoubt is how long a service may be unverified while the nodes look for the cause of a failure.
const longestDoubt = 7 * time.Second

// stateSample is the state of one service at one time.
type stateSample struct {
	service string
	state   control.ServiceState
	found   string // one of control.FoundServed, …
	summary string
	failsAt string    // the node at which clients fail, if that is a single one
	onset   time.Time // when the state began; zero if the sample does not show it

	recordsOutages bool // This node keeps an account of the service's downtime.

	activeSince time.Time // zero unless this node announces the service
	rank        int
}

func (s *stateSample) fails() bool {
	return s.found == control.FoundFailing || s.found == control.FoundPartlyFailing
}

// topic is equal for two samples if the second needs no record. An unverified state may last for months, so it is
// recorded again when other evidence is missing.
func (s *stateSample) topic() string {
	if s.found == control.FoundUnverified {
		return s.found + s.summary
	}
	return s.found
}

func (s *stateSample) event(now time.Time) control.Event {
	subject := s.service
	if s.failsAt != "" {
		subject += "@" + s.failsAt
	}
	return control.Event{
		Time: now, Kind: "service", Subject: subject, Service: s.service, What: s.found, Code: control.CodeState,
		Detail: s.summary, ServiceState: s.state, Onset: s.onset, RecordsOutages: s.recordsOutages,
	}
}

// stateTrack decides which samples of one service go into the journal. Only a change for the clients does: the loss of a
// standby is left to its alarm.
type stateTrack struct {
	recorded    stateSample // its found is "" before the first record
	latest      string      // the topic of the latest samples
	since       time.Time   // the first of those samples
	firstSample time.Time
	wasServed   bool      // some sample has found the service served
	recovered   time.Time // the first sample after the latest failing one; zero while the samples fail
	paidAt      time.Time // when the changes so far will no longer count against changeBurst
}

// observe takes a sample, and reports whether recorded has changed.
func (t *stateTrack) observe(sample stateSample, now time.Time) bool {
	t.firstSample = cmp.Or(t.firstSample, now)
	t.wasServed = t.wasServed || sample.found == control.FoundServed
	t.recovered = cmp.Or(t.recovered, now)
	if sample.fails() {
		t.recovered = time.Time{}
	}
	if sample.topic() != t.latest {
		t.latest = sample.topic()
		t.since = now
		if !t.isOverBudget(now) || t.recorded.found == control.FoundUnstable {
			return false
		}
		t.recorded = stateSample{
			service: sample.service, state: control.StateUnverified, found: control.FoundUnstable,
			summary: "its state changed too often to record each change", onset: now, recordsOutages: sample.recordsOutages,
		}
		return true
	}
	isRecorded := sample.topic() == t.recorded.topic() && sample.recordsOutages == t.recorded.recordsOutages
	if isRecorded || now.Sub(t.since) < t.timeToConfirm(&sample) {
		return false
	}
	sample.onset = t.onsetOf(&sample)
	// States that were too brief for a record may lie between a failure and a doubt. They are no part of the failure.
	if t.recorded.fails() && sample.found == control.FoundUnverified && t.recovered.Before(sample.onset) {
		sample.onset = t.recovered
	}
	t.recorded = sample
	return true
}

// onsetOf returns when the latest state began. A failure whose evidence has no time of its own, such as a foreign route that
// is found seconds after the probes were lost, began with the brief doubt that preceded it.
func (t *stateTrack) onsetOf(sample *stateSample) time.Time {
	lead := t.since.Sub(sample.onset)
	wasInDoubt := t.wasServed && t.recorded.found == control.FoundUnverified && t.since.Sub(t.recorded.onset) <= longestDoubt
	switch {
	case lead >= 0 && lead <= longestDetection:
		return sample.onset
	case wasInDoubt && sample.fails():
		return t.recorded.onset
	default:
		return t.since
	}
}

// isOverBudget counts a change, and reports whether there have been too many.
func (t *stateTrack) isOverBudget(now time.Time) bool {
	if t.paidAt.Before(now) {
		t.paidAt = now
	}
	if t.paidAt.Sub(now) >= changeBurst*changeCost {
		return true
	}
	t.paidAt = t.paidAt.Add(changeCost)
	return false
}

// timeToConfirm returns how long a new state must last before it is recorded, with the time at which it began. Every state
// needs a second sample, because a handover passes through states that no client notices.
func (t *stateTrack) timeToConfirm(sample *stateSample) time.Duration {
	switch {
	case t.recorded.found == control.FoundUnstable && sample.fails():
		return stableFailure
	case t.recorded.found == control.FoundUnstable:
		return stableState
	case !t.wasServed && sample.fails(): // a new service has no route until its health checks pass and a session is up
		return timing.Ready - t.since.Sub(t.firstSample)
	default:
		return 0
	}
}
