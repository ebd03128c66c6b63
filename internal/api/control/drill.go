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

// Driller is implemented by a Source that runs drills. An empty id means the latest drill.
type Driller interface {
	StartDrill(ctx context.Context, r DrillRequest) (DrillRef, error)
	StopDrill(ctx context.Context, id, who string) (DrillRef, error)
	DrillReporter
}

// DrillReporter is the read-only part of Driller.
type DrillReporter interface {
	DrillReport(ctx context.Context, id string) (DrillReport, error)
}

func handleDrillCommands(handle route, src Source) {
	driller, ok := src.(Driller)
	if !ok {
		return
	}
	handle("POST /v1/drill", func(r *http.Request) (any, error) {
		request, err := decode[DrillRequest](r)
		if err != nil {
			return nil, err
		}
		request.Who = caller(r)
		return driller.StartDrill(r.Context(), request)
	})
	handle("POST /v1/drill/stop", func(r *http.Request) (any, error) {
		return driller.StopDrill(r.Context(), r.URL.Query().Get("id"), caller(r))
	})
}

func handleDrillReports(handle route, src Source) {
	handle("GET /v1/drill", func(r *http.Request) (any, error) {
		reporter, ok := src.(DrillReporter)
		if !ok {
			return DrillReport{}, ErrNotFound
		}
		return reporter.DrillReport(r.Context(), r.URL.Query().Get("id"))
	})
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
