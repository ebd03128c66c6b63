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

func TestPlanGivesEqualTimersOnce(t *testing.T) {
	moves := func(name string, totalMS int64) services.Outlook {
		recovery := &services.Recovery{FailedCheck: services.Outage{TotalMS: totalMS, DetectedBy: "check " + name}}
		return services.Outlook{Fail: []string{"node:a"}, Services: []services.Effect{{Service: name, Moves: true, Recovery: recovery}}}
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
