package control

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"rhid/internal/sys/duration"
)

// ReloadRequest asks the daemon to read its configuration again.
type ReloadRequest struct {
	Force         bool          // apply it even if no node is left to serve a service
	Yes           bool          // the operator confirms the removals, as confirm_removals requires
	ConfirmWithin time.Duration // roll back unless confirmed in this time; 0 for never
	Who           string        // set by the server
}

// ReloadResult describes a reload that was applied. Older daemons leave it empty.
type ReloadResult struct {
	Failing    []string  `json:"failing,omitempty"`    // services that this node can no longer serve, each with the cause
	Warnings   []string  `json:"warnings,omitempty"`   // what the operator must change elsewhere
	RollbackAt time.Time `json:"rollback_at,omitzero"` // unless confirmed before
}

// provisionalPath is the route of a reload that must be confirmed. It is separate from /v1/reload because an older
// daemon would ignore a new parameter there, and apply the configuration with no rollback.
const provisionalPath = "/v1/reload/provisional"

func handleReloads(handle route, src Source) {
	reload := func(r *http.Request, confirmWithin time.Duration) (any, error) {
		force := r.URL.Query().Get("force") == "true"
		yes := r.URL.Query().Get("yes") == "true"
		return src.ReloadWith(r.Context(), ReloadRequest{Force: force, Yes: yes, ConfirmWithin: confirmWithin, Who: caller(r)})
	}
	handle("POST /v1/reload", func(r *http.Request) (any, error) { return reload(r, 0) })
	handle("POST "+provisionalPath, func(r *http.Request) (any, error) {
		text := r.URL.Query().Get("confirm")
		within, err := duration.Parse(text)
		if err != nil || within <= 0 {
			return nil, &badRequest{fmt.Sprintf("confirm: %q is not a positive duration such as 2m", text)}
		}
		return reload(r, within)
	})
	handle("POST /v1/confirm", func(r *http.Request) (any, error) { return struct{}{}, src.Confirm(r.Context(), caller(r)) })
}

// ReloadWith makes the daemon read its configuration again, or returns why it kept the old one.
func (c *Client) ReloadWith(ctx context.Context, r ReloadRequest) (ReloadResult, error) {
	path := "/v1/reload"
	query := url.Values{"force": {strconv.FormatBool(r.Force)}}
	if r.Yes {
		query.Set("yes", "true")
	}
	if r.ConfirmWithin != 0 {
		path = provisionalPath
		query.Set("confirm", r.ConfirmWithin.String())
	}
	return send[ReloadResult](ctx, c, path+"?"+query.Encode(), nil)
}

// Confirm cancels the pending rollback.
func (c *Client) Confirm(ctx context.Context) error { return c.send(ctx, "/v1/confirm", nil) }
