package control

import (
	"context"
	"net/http"
	"net/url"

	"rhid/checks"
)

// CheckState is a check with its recent results.
type CheckState struct {
	checks.Status
	Services []string        `json:"services"` // that use it
	Recent   []checks.Result `json:"recent"`   // oldest first
}

// CheckTest is the result of running a check once.
type CheckTest struct {
	ID      string        `json:"id"`
	Name    string        `json:"name"`
	Type    string        `json:"type"`
	Target  string        `json:"target,omitempty"`
	Timeout checks.Millis `json:"timeout_ms"`
	Fed     bool          `json:"fed"` // a passive check, fed only by reports
	Result  checks.Result `json:"result"`
}

// Checks returns health checks of one node. The argument of names a service; if it is empty or a node's name, all
// checks of the node are returned. An empty node means the node that of names, or else the daemon's own node.
// The error wraps ErrAway if that node does not answer.
func (c *Client) Checks(ctx context.Context, of, node string) ([]CheckState, error) {
	return ask[[]CheckState](ctx, c, http.MethodGet, "/v1/checks?"+url.Values{"of": {of}, "node": {node}}.Encode(), nil)
}

// TestCheck runs a check once, by name or ID, outside its schedule. It changes no state.
func (c *Client) TestCheck(ctx context.Context, name string) ([]CheckTest, error) {
	return ask[[]CheckTest](ctx, c, http.MethodPost, "/v1/checks/"+url.PathEscape(name)+"/test", nil)
}
