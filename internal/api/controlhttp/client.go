package controlhttp

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/services"
)

// ErrUnreachable is wrapped when no daemon answers on the socket.
var ErrUnreachable = errors.New("the daemon does not answer")

// Client calls the daemon's API. It removes line breaks from all strings in responses, except errors.
type Client struct {
	socket string
	http   *http.Client
}

// NewClient returns a Client for the socket at path. It connects on first use.
func NewClient(path string) *Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", path)
	}
	return &Client{socket: path, http: &http.Client{Transport: &http.Transport{DialContext: dial}}}
}

// Status returns the daemon's status.
func (c *Client) Status(ctx context.Context) (control.Status, error) {
	return ask[control.Status](ctx, c, http.MethodGet, "/v1/status", nil)
}

// Explain explains one service. The error wraps ErrNotFound if it does not exist.
func (c *Client) Explain(ctx context.Context, service string) (control.Explanation, error) {
	return ask[control.Explanation](ctx, c, http.MethodGet, "/v1/services/"+url.PathEscape(service), nil)
}

// Servers lists the servers behind the nodes' HAProxy, and whatever else the nodes are connected to at some addresses or subnets.
func (c *Client) Servers(ctx context.Context, addresses []string) (control.Servers, error) {
	return ask[control.Servers](ctx, c, http.MethodGet, "/v1/servers?"+url.Values{"address": addresses}.Encode(), nil)
}

// Events returns events after since, waiting up to wait for the first.
func (c *Client) Events(ctx context.Context, since uint64, wait time.Duration) ([]control.Event, error) {
	q := url.Values{"since": {strconv.FormatUint(since, 10)}, "wait": {wait.String()}}
	return ask[[]control.Event](ctx, c, http.MethodGet, "/v1/events?"+q.Encode(), nil)
}

// Preview returns what ReloadWith would do, or why it would be refused. A non-empty configuration is used in place of the
// daemon's file.
func (c *Client) Preview(ctx context.Context, configuration string) (services.Outlook, error) {
	return ask[services.Outlook](ctx, c, http.MethodPost, previewPath, strings.NewReader(configuration))
}

// PreviewRollout returns what a rollout of a configuration would do.
func (c *Client) PreviewRollout(ctx context.Context, request control.RolloutPreviewRequest) (control.RolloutPreview, error) {
	path := previewPath + "?rollout"
	if request.AwaitsFiles {
		path += "&awaits_files"
	}
	return ask[control.RolloutPreview](ctx, c, http.MethodPost, path, strings.NewReader(request.Configuration))
}

// Intend sets or clears an operator override for the whole cluster.
func (c *Client) Intend(ctx context.Context, i control.Intent) error {
	return c.send(ctx, "/v1/intents", i)
}

// Report submits application results as one atomic batch. The error wraps ErrNotFound for a service that the node does not have.
func (c *Client) Report(ctx context.Context, rs []control.Report) error {
	return c.send(ctx, "/v1/reports", rs)
}

// RotateKey makes a new gossip key the only one, on every node.
func (c *Client) RotateKey(ctx context.Context, key []byte) error {
	return c.send(ctx, "/v1/keys", keyRequest{Key: key})
}

// AddKey makes the node accept gossip that is encrypted with key.
func (c *Client) AddKey(ctx context.Context, key []byte) error {
	return c.send(ctx, "/v1/keys", keyRequest{Key: key, Here: true})
}

// TrustNode accepts the public key that a node currently presents, and returns it.
func (c *Client) TrustNode(ctx context.Context, node string) (control.Trust, error) {
	return send[control.Trust](ctx, c, "/v1/trust", control.Trust{Node: node})
}

// TrustKey accepts a given public key of a node.
func (c *Client) TrustKey(ctx context.Context, node, key string) error {
	return c.send(ctx, "/v1/trust", control.Trust{Node: node, PublicKey: key})
}

// Foresee predicts the effect of failures on the current state. Each is node:NAME, site:NAME or service:NAME@NODE.
func (c *Client) Foresee(ctx context.Context, failures []string) (services.Outlook, error) {
	return ask[services.Outlook](ctx, c, http.MethodGet, "/v1/foresee?"+url.Values{"fail": failures}.Encode(), nil)
}

func (c *Client) send(ctx context.Context, path string, body any) error {
	_, err := send[struct{}](ctx, c, path, body)
	return err
}

func send[T any](ctx context.Context, c *Client, path string, body any) (out T, err error) {
	b, err := json.Marshal(body)
	if err != nil {
		return out, fmt.Errorf("asking the daemon: %w", err)
	}
	return ask[T](ctx, c, http.MethodPost, path, bytes.NewReader(b))
}

// answerTimeout bounds a request that the daemon answers from memory.
const answerTimeout = 10 * time.Second

// timeLimit returns a request's timeout. Requests that wait, compute or involve other nodes get the server's own limit.
func timeLimit(path string) time.Duration {
	route, query, _ := strings.Cut(path, "?")
	if route == "/v1/events" {
		values, _ := url.ParseQuery(query)                //nolint:errcheck // Events has encoded the query
		wait, _ := time.ParseDuration(values.Get("wait")) //nolint:errcheck // Events has formatted the duration
		return answerTimeout + min(wait, maxWait)
	}
	slow := []string{"/v1/reload", previewPath, provisionalPath, "/v1/keys", "/v1/foresee", "/v1/checks/", doctorPath}
	if slices.ContainsFunc(slow, func(prefix string) bool { return strings.HasPrefix(route, prefix) }) {
		return writeTimeout
	}
	return answerTimeout
}

// unreachable explains a transport error.
func (c *Client) unreachable(req *http.Request, err error) error {
	if limit := timeLimit(req.URL.RequestURI()); errors.Is(err, context.DeadlineExceeded) {
		advice := "it may be stopped or frozen; see systemctl status rhid"
		if req.Method != http.MethodGet {
			advice += ", and check with rhid status later whether the command has taken effect"
		}
		return fmt.Errorf("%w on %s within %s: %s", ErrUnreachable, c.socket, limit, advice)
	}
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w this user on %s: use sudo, or join the socket's group, normally rhid (%w)",
			ErrUnreachable, c.socket, fs.ErrPermission)
	}
	return fmt.Errorf("%w on %s: %w", ErrUnreachable, c.socket, err)
}

// ask sends a request to the daemon and decodes the JSON response.
func ask[T any](ctx context.Context, c *Client, method, path string, body io.Reader) (out T, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeLimit(path))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://rhid"+path, body)
	if err != nil {
		return out, fmt.Errorf("asking the daemon: %w", err)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return out, c.unreachable(req, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	var p control.Problem
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return out, c.unreachable(req, err)
	case err != nil: // reported below
	case resp.StatusCode == http.StatusOK:
		err = json.Unmarshal(oneLine(text), &out)
	case resp.StatusCode == http.StatusNotFound && !json.Valid(text):
		advice := fmt.Sprintf("the daemon does not support %s, so nothing was done: restart it with this version of rhid", req.URL.Path)
		return out, &answerError{advice, http.StatusNotImplemented}
	default:
		err = json.Unmarshal(text, &p)
	}
	if err != nil {
		return out, fmt.Errorf("reading the daemon's answer (HTTP %d): %w", resp.StatusCode, err)
	}
	if resp.StatusCode != http.StatusOK {
		return out, control.WithCode(&answerError{p.Error, resp.StatusCode}, p.Code)
	}
	return out, nil
}

// answerError is an error from the daemon. It wraps the sentinel error of its HTTP status, if any.
type answerError struct {
	text   string
	status int
}

func (e *answerError) Error() string { return e.text }

func (e *answerError) Unwrap() error {
	switch e.status {
	case http.StatusNotFound:
		return control.ErrNotFound
	case http.StatusBadGateway:
		return control.ErrAway
	default:
		return nil
	}
}

// oneLine replaces the escaped line breaks in a JSON response, so that text from a checked service cannot forge a line
// of rhid's output.
func oneLine(text []byte) []byte {
	return []byte(strings.NewReplacer(
		`\\`, `\\`, `\t`, " ", `\r\n`, "; ", `\n`, "; ", `\r`, "; ", `\f`, "; ",
		`\u000b`, "; ", `\u000c`, "; ", "\u0085", "; ", `\u2028`, "; ", `\u2029`, "; ",
	).Replace(string(text)))
}
