package controlhttp

import (
	"context"
	"net/http"
	"net/url"

	"rhid/internal/api/control"
)

// StartDrill returns once the drill has begun.
func (c *Client) StartDrill(ctx context.Context, r control.DrillRequest) (control.DrillRef, error) {
	return send[control.DrillRef](ctx, c, "/v1/drill", r)
}

// StopDrill ends a drill early; an empty id means whichever is running.
func (c *Client) StopDrill(ctx context.Context, id string) (control.DrillRef, error) {
	return send[control.DrillRef](ctx, c, "/v1/drill/stop?id="+url.QueryEscape(id), nil)
}

// DrillReport returns the report of a drill; an empty id means the latest.
func (c *Client) DrillReport(ctx context.Context, id string) (control.DrillReport, error) {
	return ask[control.DrillReport](ctx, c, http.MethodGet, "/v1/drill?id="+url.QueryEscape(id), nil)
}

const rolloutPath = "/v1/rollouts"

// RecordRollout adds the end of a rollout to the audit journal.
func (c *Client) RecordRollout(ctx context.Context, r control.RolloutRecord) error {
	return c.send(ctx, rolloutPath, r)
}
