package controlhttp

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/duration"
)

// provisionalPath is the route of a reload that must be confirmed.
const provisionalPath = "/v1/reload/provisional"

func handleReloads(handle route, src control.Source) {
	reload := func(r *http.Request, confirmWithin time.Duration) (any, error) {
		force := r.URL.Query().Get("force") == "true"
		yes := r.URL.Query().Get("yes") == "true"
		who := Caller(r.Context())
		return src.ReloadWith(r.Context(), control.ReloadRequest{Force: force, Yes: yes, ConfirmWithin: confirmWithin, Who: who})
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
	handle("POST /v1/standby-probes", func(r *http.Request) (any, error) { return struct{}{}, src.RetestStandby(r.Context()) })
	handle("POST /v1/confirm", func(r *http.Request) (any, error) { return struct{}{}, src.Confirm(r.Context(), Caller(r.Context())) })
}

// ReloadWith makes the daemon read its configuration again, or returns why it kept the old one.
func (c *Client) ReloadWith(ctx context.Context, r control.ReloadRequest) (control.ReloadResult, error) {
	path := "/v1/reload"
	query := url.Values{"force": {strconv.FormatBool(r.Force)}}
	if r.Yes {
		query.Set("yes", "true")
	}
	if r.ConfirmWithin != 0 {
		path = provisionalPath
		query.Set("confirm", r.ConfirmWithin.String())
	}
	return send[control.ReloadResult](ctx, c, path+"?"+query.Encode(), nil)
}

// Confirm cancels the pending rollback.
func (c *Client) Confirm(ctx context.Context) error { return c.send(ctx, "/v1/confirm", nil) }

// RetestStandby starts a round of the node's standby probes, as is due after a change of the firewall or the proxy.
func (c *Client) RetestStandby(ctx context.Context) error {
	return c.send(ctx, "/v1/standby-probes", nil)
}
