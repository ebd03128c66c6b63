package daemon

import (
	"context"
	"net/netip"

	"rhid/internal/api/control"
	"rhid/internal/api/report"
)

// ExplainName implements control.NameExplainer.
func (d *Daemon) ExplainName(ctx context.Context, name string, client netip.Addr) (control.NameExplanation, error) {
	snap, err := d.Snapshot(ctx)
	if err != nil {
		return control.NameExplanation{}, err
	}
	return report.ExplainName(snap, name, client)
}
