package controlhttp

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"rhid/internal/api/control"
)

// Checks returns health checks of one node. The argument of names a service; if it is empty or a node's name, all
// checks of the node are returned. An empty node means the node that of names, or else the daemon's own node.
// The error wraps ErrAway if that node does not answer.
func (c *Client) Checks(ctx context.Context, of, node string) ([]control.CheckState, error) {
	return ask[[]control.CheckState](ctx, c, http.MethodGet, "/v1/checks?"+url.Values{"of": {of}, "node": {node}}.Encode(), nil)
}

// TestCheck runs a check once, by name or ID, outside its schedule. It changes no state.
func (c *Client) TestCheck(ctx context.Context, name string) ([]control.CheckTest, error) {
	return ask[[]control.CheckTest](ctx, c, http.MethodPost, "/v1/checks/"+url.PathEscape(name)+"/test", nil)
}

// ExplainName explains the answer for a DNS name.
func (c *Client) ExplainName(ctx context.Context, name string, client netip.Addr) (control.NameExplanation, error) {
	path := "/v1/names/" + url.PathEscape(name)
	if client.IsValid() {
		path += "?client=" + url.QueryEscape(client.String())
	}
	return ask[control.NameExplanation](ctx, c, http.MethodGet, path, nil)
}

// RecentOutages returns the outages of the last while.
func (c *Client) RecentOutages(ctx context.Context, last time.Duration) ([]control.ServiceOutage, error) {
	query := url.Values{"since": {last.Round(time.Millisecond).String()}}
	return ask[[]control.ServiceOutage](ctx, c, http.MethodGet, "/v1/outages?"+query.Encode(), nil)
}

const doctorPath = "/v1/doctor"

// Diagnose returns the findings on every node.
func (c *Client) Diagnose(ctx context.Context) (control.Diagnosis, error) {
	return ask[control.Diagnosis](ctx, c, http.MethodGet, doctorPath, nil)
}
