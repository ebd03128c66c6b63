package recording

import (
	"context"
	"maps"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/async"
	"rhid/internal/sys/beat"
)

// A state rarely changes without a record or a change of the gossip. The recorder therefore samples often only after
// one of these, and sleeps while the cluster is at rest.
const (
	sampleEvery  = time.Second
	sampleFor    = 15 * time.Second // after the last sign of a change
	sampleAtRest = time.Minute
	// sampleShare stretches the pause to this multiple of a sample's duration, which matters with thousands of services.
	sampleShare = 50
	// sampleShareInOutage applies while clients fail or a state is changing, because a long pause would lengthen the outage.
	sampleShareInOutage = 4
)

// The states are repeated from time to time, so that retention never removes the last record of a service.
const (
	repeatedPerDay     = 100 // with more services than this, the repetition takes more than a day
	repeatsInRetention = 4   // at least so many repetitions fall within the limits of age and size
	typicalRecordBytes = 400
)

// StateRecorder journals the state of each service, from which the availability report knows when clients were served.
// Its events bypass the event log, where they would repeat what the alarms say.
type StateRecorder struct {
	kept           *journal.Journal
	snapshot       Snapshotter
	clusterChanged <-chan struct{}

	services        map[string]*stateTrack
	repeated        time.Time // when the states were last repeated
	countAtRepeated uint64    // the journal's growth at that time
}

// NewStateRecorder returns a recorder that also takes a sample after each signal of clusterChanged.
func NewStateRecorder(kept *journal.Journal, snapshot Snapshotter, clusterChanged <-chan struct{}) *StateRecorder {
	return &StateRecorder{kept: kept, snapshot: snapshot, clusterChanged: clusterChanged}
}

// Run records the states until ctx ends.
func (r *StateRecorder) Run(ctx context.Context) error {
	var buffer []report.Service
	var seenCount uint64
	var cost beat.Cost
	busyUntil := time.Now().Add(sampleFor)
	for pause := sampleEvery; async.Sleep(ctx, pause); {
		began := time.Now()
		s, err := r.snapshot(ctx, buffer)
		if err != nil {
			buffer = nil // the loop may still write to it
			continue
		}
		if s.Shadow != nil { // nothing that a shadow node finds is about the clients
			return nil
		}
		buffer = s.Services
		settled := r.record(sampleStates(s), s.Model.Config, s.Now)
		cost.Record(time.Since(began))
		pause = max(sampleEvery, cost.Rest(sampleShare))
		if !settled {
			pause = max(sampleEvery, cost.Rest(sampleShareInOutage))
		}

		count, grown := r.kept.Growth()
		if count != seenCount || !settled {
			seenCount = count
			busyUntil = time.Now().Add(sampleFor)
		}
		if time.Now().After(busyUntil) && r.rest(ctx, grown) {
			busyUntil = time.Now().Add(sampleFor)
		}
	}
	return nil
}

// rest waits until the next sample is due, and reports whether there was a sign of a change.
func (r *StateRecorder) rest(ctx context.Context, grown <-chan struct{}) bool {
	select {
	case <-grown:
		return true
	case <-r.clusterChanged:
		return true
	case <-time.After(sampleAtRest):
		return false
	case <-ctx.Done():
		return false
	}
}

// record journals what is new in the samples. It reports whether the journal has every present state, and none is a failure.
func (r *StateRecorder) record(samples []stateSample, c *config.Config, now time.Time) (settled bool) {
	repeat := r.isRepetitionDue(len(samples), c, now)
	previous := r.services
	r.services = make(map[string]*stateTrack, len(samples))
	settled = true
	for _, sample := range samples {
		track := previous[sample.service]
		if track == nil {
			track = &stateTrack{}
		}
		delete(previous, sample.service)
		r.services[sample.service] = track
		if changed := track.observe(sample, now); changed || (repeat && track.recorded.found != "") {
			r.kept.Add(track.recorded.event(now))
		}
		if repeat && !sample.activeSince.IsZero() {
			r.kept.Add(control.Event{
				Time: now, Kind: "route", Subject: sample.service, Service: sample.service, What: control.StillAnnounced,
				Rank: sample.rank, Onset: sample.activeSince,
			})
		}
		settled = settled && track.recorded.topic() == sample.topic() && !sample.fails()
	}
	for _, name := range slices.Sorted(maps.Keys(previous)) {
		removed := stateSample{service: name, found: control.FoundRemoved, onset: now}
		r.kept.Add(removed.event(now))
	}
	return settled
}

// isRepetitionDue reports whether all states are to be recorded again, and if so starts the next interval.
func (r *StateRecorder) isRepetitionDue(services int, c *config.Config, now time.Time) bool {
	const day = 24 * time.Hour
	interval := min(max(day, day/repeatedPerDay*time.Duration(services)), c.Journal.MaxAge/repeatsInRetention)
	capacity := c.Journal.MaxMegabytes << 20 / typicalRecordBytes
	ownShare := 10 * services * len(c.Nodes) // repetitions must not cause the next one
	count, _ := r.kept.Growth()
	isFirst := r.repeated.IsZero()
	displaced := count-r.countAtRepeated >= uint64(max(capacity/repeatsInRetention, ownShare)) //nolint:gosec // both are positive
	if !isFirst && !displaced && now.Sub(r.repeated) < interval {
		return false
	}
	r.repeated = now
	r.countAtRepeated = count
	return !isFirst
}

// sampleStates returns the state of each service.
func sampleStates(s *report.Snapshot) []stateSample {
	samples := make([]stateSample, len(s.Services))
	for i := range s.Services {
		service := &s.Services[i]
		a := s.Assess(service)
		sample := stateSample{service: service.Model.Name, state: a.State, found: findingOf(a.Delivery), summary: a.Summary}
		sample.recordsOutages = service.Downtime.IsKept
		if nodes := (&control.Service{Evidence: a.Evidence}).FailingAt(); len(nodes) == 1 {
			sample.failsAt = nodes[0]
		}
		// Where the start of a failure is not known, FailingSince is the time of the verdict, which may be weeks old.
		if !a.FailingSince.Equal(service.Changed) {
			sample.onset = a.FailingSince
		}
		if service.Act.Announcing() && service.Exported.Places > 0 && !service.Model.Conf.DNSOnly() {
			sample.activeSince = service.Changed
			sample.rank = service.Act.Rank
		}
		samples[i] = sample
	}
	return samples
}

func findingOf(delivery control.Delivery) string {
	switch delivery {
	case control.DeliveryServed:
		return control.FoundServed
	case control.DeliveryPartial:
		return control.FoundPartlyFailing
	case control.DeliveryFailed:
		return control.FoundFailing
	default:
		return control.FoundUnverified
	}
}
