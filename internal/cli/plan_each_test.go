package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/services"
)

// singleNodeSource is a daemon without a cluster, for which any failure loses its service.
type singleNodeSource struct{ control.Source }

func (singleNodeSource) Status(context.Context) (control.Status, error) {
	return control.Status{Node: "lb"}, nil
}

func (singleNodeSource) Foresee(_ context.Context, failures []string) (services.Outlook, error) {
	return services.Outlook{Fail: failures, Services: []services.Effect{{Service: "atm", Lost: true}}}, nil
}

func TestPlanForEachNodeCoversASingleNode(t *testing.T) {
	var out bytes.Buffer
	status := run([]string{"plan", "--each", "node", "--socket", serving(t, singleNodeSource{})}, &out, &out)
	if status != exitNo || !strings.Contains(out.String(), "if node:lb failed") {
		t.Errorf("status %d and %q", status, out.String())
	}
}

// effectSource is a daemon for which any failure has the same effect.
type effectSource struct {
	singleNodeSource

	effect services.Effect
}

func (s effectSource) Foresee(_ context.Context, failures []string) (services.Outlook, error) {
	return services.Outlook{Fail: failures, Services: []services.Effect{s.effect}}, nil
}

func TestPlanExitsWithOneIfTheStandbyCannotTakeTheClients(t *testing.T) {
	for name, test := range map[string]struct {
		effect     services.Effect
		wantText   string
		wantStatus int
	}{
		"room":    {services.Effect{}, "moves", 0},
		"no room": {services.Effect{NoRoom: []string{"lb-2 is full"}}, "NO ROOM: lb-2 is full", exitNo},
		"blocked": {services.Effect{Blocked: []string{"lb-2 drops"}}, "BLOCKED: lb-2 drops", exitNo},
	} {
		t.Run(name, func(t *testing.T) {
			effect := test.effect
			effect.Service = "atm"
			effect.Moves = true
			effect.Before, effect.After = []string{"lb"}, []string{"lb-2"}
			socket := serving(t, effectSource{effect: effect})
			for _, flags := range []string{"--fail node:lb", "--each node", "--fail node:lb -o json"} {
				var out bytes.Buffer
				status := run(append(strings.Fields("plan "+flags), "--socket", socket), &out, &out)
				if status != test.wantStatus {
					t.Errorf("rhid plan %s exits %d, want %d:\n%s", flags, status, test.wantStatus, &out)
				}
				if !strings.HasSuffix(flags, "json") && !strings.Contains(out.String(), test.wantText) {
					t.Errorf("rhid plan %s does not say %q:\n%s", flags, test.wantText, &out)
				}
			}
		})
	}
}

func TestPlanGivesEqualTimersOnce(t *testing.T) {
	moves := func(name string, totalMS int64) services.Outlook {
		outages := &services.Recovery{FailedCheck: services.Outage{TotalMS: totalMS, DetectedBy: "check " + name}}
		return services.Outlook{Fail: []string{"node:a"}, Services: []services.Effect{{Service: name, Moves: true, Recovery: outages}}}
	}
	var out strings.Builder
	all := []services.Outlook{moves("atm", 4300), moves("pos", 4300), moves("atm", 4300), moves("slow", 9000)}
	printEachOutlook(page{Writer: &out, columns: columns}, all, nil)
	for _, want := range []string{"of atm, pos at", "4.3 s", "each service's health check", "9.0 s, noticed by check slow"} {
		if strings.Count(out.String(), want) != 1 {
			t.Errorf("want %q once in:\n%s", want, &out)
		}
	}
}
