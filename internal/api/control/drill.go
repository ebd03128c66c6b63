package control

import (
	"context"
	"net/http"
	"net/url"

	"rhid/checks"
)

// EventDrill is the kind of the events that record a drill and its results.
const EventDrill = "drill"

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

// StartDrill returns once the drill has begun.
func (c *Client) StartDrill(ctx context.Context, r DrillRequest) (DrillRef, error) {
	return send[DrillRef](ctx, c, "/v1/drill", r)
}

// StopDrill ends a drill early; an empty id means whichever is running.
func (c *Client) StopDrill(ctx context.Context, id string) (DrillRef, error) {
	return send[DrillRef](ctx, c, "/v1/drill/stop?id="+url.QueryEscape(id), nil)
}

// DrillReport returns the report of a drill; an empty id means the latest.
func (c *Client) DrillReport(ctx context.Context, id string) (DrillReport, error) {
	return ask[DrillReport](ctx, c, http.MethodGet, "/v1/drill?id="+url.QueryEscape(id), nil)
}
