package control

import (
	"context"
	"net/http"
	"net/url"

	"rhid/checks"
)

// CheckState is one check with what it said last.
type CheckState struct {
	checks.Status
	Services []string        `json:"services"` // that use it
	Recent   []checks.Result `json:"recent"`   // the oldest first
}

// CheckTest is one check run once.
type CheckTest struct {
	ID      string        `json:"id"`
	Name    string        `json:"name"`
	Type    string        `json:"type"`
	Target  string        `json:"target,omitempty"`
	Timeout checks.Millis `json:"timeout_ms"`
	Fed     bool          `json:"fed"` // it has no probe and lives on what is reported
	Result  checks.Result `json:"result"`
}

// Checks asks for the checks of a service on a node, or all of the node where of is empty
// or the node's name. Without a node it is the daemon's own, unless of names another. An
// error is ErrAway when that one does not answer.
func (c *Client) Checks(ctx context.Context, of, node string) ([]CheckState, error) {
	return ask[[]CheckState](ctx, c, http.MethodGet, "/v1/checks?"+url.Values{"of": {of}, "node": {node}}.Encode(), nil)
}

// TestCheck runs a check once now, by its name or its ID, beside those that run at their
// times. Nothing is changed by it.
func (c *Client) TestCheck(ctx context.Context, name string) ([]CheckTest, error) {
	return ask[[]CheckTest](ctx, c, http.MethodPost, "/v1/checks/"+url.PathEscape(name)+"/test", nil)
}
