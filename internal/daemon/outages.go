package daemon

import (
	"context"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/sys/async"
)

// The journal has the start and the end of an outage a moment after the status shows them.
const (
	journalLag   = 4 * time.Second
	journalRetry = 500 * time.Millisecond
)

// RecentOutages returns what the clients of the configured services have suffered since a time. It waits briefly for the
// journal to agree with the status, because an outage would otherwise be missing, or seem to go on.
func (q *queries) RecentOutages(ctx context.Context, since time.Time) ([]control.ServiceOutage, error) {
	if q.journal.kept == nil {
		return []control.ServiceOutage{}, nil
	}
	for deadline := time.Now().Add(journalLag); ; {
		status, err := q.Status(ctx)
		if err != nil {
			return nil, err
		}
		q.journals.Fetch(ctx)
		outages := status.OwnOutages(outagesSince(q.journal.kept.Recent(), since, time.Now()))
		ongoing := map[string]bool{}
		for _, o := range outages {
			ongoing[o.Service] = ongoing[o.Service] || o.Ongoing
		}
		disagrees := func(s control.Service) bool { return ongoing[s.Name] != s.Delivered().Fails() }
		if !slices.ContainsFunc(status.Services, disagrees) || time.Now().After(deadline) || !async.Sleep(ctx, journalRetry) {
			return outages, nil
		}
	}
}

func outagesSince(records []journal.Record, since, now time.Time) (all []control.ServiceOutage) {
	for _, service := range journal.AvailabilityOf(records, since, now) {
		for _, p := range service.Outages {
			all = append(all, control.ServiceOutage{
				Service: service.Service, From: p.From, Seconds: p.Seconds, Ongoing: !p.To.Before(now), Node: p.Node, Cause: p.Explain(),
			})
		}
	}
	return all
}
