//go:build soak

package twodc

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/lab"
)

// availabilityTolerance is how far the length of a reported outage may be from the clients'.
const availabilityTolerance = time.Second

// startSiteClients connects through each core router: from branch a, and from beside core-b. No node sees a fault of a
// branch's own link, nor that branch b's BIRD takes up to 2 s longer than its core, so the report cannot include those.
func (s *soak) startSiteClients(f fault) map[string][]*lab.Prober {
	clients := map[string][]*lab.Prober{}
	inSiteA := s.Node("client-a")
	if f.atBranch {
		inSiteA = s.Node("srv-a")
	}
	for _, svc := range dcServices() {
		clients[svc.name] = []*lab.Prober{inSiteA.Probe(svc.addr(), connectInterval), s.Node("srv-b").Probe(svc.addr(), connectInterval)}
	}
	return clients
}

// judgeAvailability stops the clients, and compares each outage in the report or in their logs with the other side.
func (s *soak) judgeAvailability(since time.Time, clients map[string][]*lab.Prober) {
	if len(clients) == 0 {
		return
	}
	var report struct{ Services []journal.Availability }
	text := s.Node(s.longLived.name).Rhid("audit", "availability", "--since", since.Format(time.RFC3339Nano), "-o", "json")
	if err := json.Unmarshal([]byte(text), &report); err != nil || len(report.Services) != len(dcServices()) {
		s.t.Fatalf("the availability report: %v\n%s", err, text)
	}
	step := s.currentStep()
	for _, reported := range report.Services {
		seen := failedPeriods(clients[reported.Service])
		for _, outage := range merged(slices.Concat(seen, reported.Outages), availabilityTolerance) {
			client, own := lengthWithin(outage, seen), lengthWithin(outage, reported.Outages)
			step.reportError = max(step.reportError, (client - own).Abs())
			s.t.Logf("%s at %s: clients failed for %v, the report says %v", reported.Service, outage.From.Format("15:04:05.000"), client, own)
			if (client - own).Abs() > availabilityTolerance {
				s.violate("%s: clients failed for %v from %s, and the report says %v: %+v",
					reported.Service, client, outage.From.Format("15:04:05.000"), own, reported.Outages)
			}
		}
	}
}

// failedPeriods returns when a new connection of any client failed, or lost its first SYN.
func failedPeriods(clients []*lab.Prober) (periods []journal.Period) {
	for _, client := range clients {
		client.Stop()
		for _, a := range client.Attempts() {
			if a.Error != "" || a.Took >= time.Second {
				periods = append(periods, journal.Period{From: a.Start, To: a.Start.Add(connectInterval)})
			}
		}
	}
	return merged(periods, connectInterval/2)
}

// merged joins the periods that overlap, or are at most a gap apart.
func merged(periods []journal.Period, gap time.Duration) (out []journal.Period) {
	slices.SortFunc(periods, func(a, b journal.Period) int { return a.From.Compare(b.From) })
	for _, p := range periods {
		switch last := len(out) - 1; {
		case last < 0 || p.From.Sub(out[last].To) > gap:
			out = append(out, p)
		case p.To.After(out[last].To):
			out[last].To = p.To
		}
	}
	return out
}

func lengthWithin(whole journal.Period, parts []journal.Period) (length time.Duration) {
	for _, p := range parts {
		if !p.From.Before(whole.From) && !p.To.After(whole.To) {
			// A reported outage may include a time in which clients were served, which its Seconds leave out.
			length += cmp.Or(time.Duration(p.Seconds*float64(time.Second)), p.To.Sub(p.From))
		}
	}
	return length.Round(time.Millisecond)
}
