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
