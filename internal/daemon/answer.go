package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/override"
	"rhid/internal/monitoring/peers"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/conncount"
)

// askChecks is the subject of the request for the checks of a node.
const askChecks = "checks"

// Checks are returned in pages, so that thousands of them fit into messages of bounded size.
const (
	pageChecks = 100
	maxPages   = 256
)

// checksQuestion requests one page of a node's checks.
type checksQuestion struct {
	Of    string `json:"of,omitempty"`    // a service; empty means all
	After string `json:"after,omitempty"` // the ID of the last check on the previous page
}

// checksAnswer is one page of checks, ordered by ID. A page that is not full is the last.
type checksAnswer struct {
	Now     time.Time            `json:"now"` // the sender's clock, to which all timestamps refer
	Checks  []control.CheckState `json:"checks"`
	Missing string               `json:"missing,omitempty"` // why the requested service was not found
}

// answerer handles one subject of another node's requests.
type answerer func(ctx context.Context, from, argument string) ([]byte, error)

func (d *Daemon) answer(ctx context.Context, from, subject, argument string) ([]byte, error) {
	if answer := d.answerers[subject]; answer != nil {
		return answer(ctx, from, argument)
	}
	return nil, fmt.Errorf("version %s of rhid does not support %q", d.opts.Version, subject)
}

func (q *queries) answerLocal(ctx context.Context, _, _ string) ([]byte, error) {
	s, err := q.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	status := report.Status(s)
	local := report.Locally(s, &status, q.journal.after(ctx, 0))
	local.CountConnections(s, q.Connections(ctx))
	return json.Marshal(local)
}

// Connections counts the clients' connections on this host. It does not wait for a slow count, so that a page stays quick.
func (q *queries) Connections(ctx context.Context) conncount.Counts {
	ctx, cancel := context.WithTimeout(ctx, countPatience)
	defer cancel()
	return q.counter.Count(ctx)
}

func (q *queries) answerChecks(ctx context.Context, _, argument string) ([]byte, error) {
	var question checksQuestion
	if err := json.Unmarshal([]byte(argument), &question); err != nil {
		return nil, fmt.Errorf("reading the request: %w", err)
	}
	all, err := q.ownChecks(ctx, question.Of)
	a := checksAnswer{Now: time.Now(), Checks: pageOf(all, question.After)}
	if errors.Is(err, control.ErrNotFound) {
		a.Missing = strings.TrimPrefix(err.Error(), control.ErrNotFound.Error()+": ")
		err = nil
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// Local fetches the state that only the given node has.
func (q *queries) Local(ctx context.Context, node string) (*report.Local, error) {
	return q.peers.AskForLocal(ctx, node, peers.SubjectLocal)
}

// Checks returns the checks of a service, or all checks, on this node or another.
func (d *Daemon) Checks(ctx context.Context, of, node string) ([]control.CheckState, error) {
	err := d.inLoop(ctx, func(l *loop) (err error) {
		node, of, err = l.resolveChecksQuery(of, node)
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case node != "":
		return d.askForChecks(ctx, node, of)
	default:
		return d.ownChecks(ctx, of)
	}
}

// resolveChecksQuery returns the node to query ("" for this node) and the service. The first argument may name a node
// instead of a service.
func (l *loop) resolveChecksQuery(of, node string) (string, string, error) {
	_, isNode := l.m.Config.Node(of)
	if node == "" && isNode && len(l.m.Called(of)) == 0 {
		node = of
	}
	if of == node {
		of = ""
	}
	if node == "" || node == l.m.Self.Name {
		return "", of, nil
	}
	return node, of, override.RequireNode(l.m, node)
}

// ownChecks returns this node's checks, or those of one service, sorted by ID.
func (q *queries) ownChecks(ctx context.Context, of string) ([]control.CheckState, error) {
	var users map[string][]string
	if err := q.inLoop(ctx, func(l *loop) (err error) { users, err = l.usersOf(of); return err }); err != nil {
		return nil, err
	}
	out := []control.CheckState{}
	for _, st := range q.runner.Status() {
		if names, wanted := users[st.ID]; wanted {
			out = append(out, control.CheckState{Status: st, Services: names, Recent: q.runner.Recent(st.ID)})
		}
	}
	return out, nil
}

// usersOf maps the checks of a service, or of the whole node, to the services that use them.
func (l *loop) usersOf(of string) (map[string][]string, error) {
	out := map[string][]string{}
	called := l.m.Called(of)
	local := false
	for i := range l.m.Specs {
		out[l.m.Specs[i].ID] = []string{}
	}
	for _, s := range l.m.Services {
		if slices.Contains(called, s.Name) {
			local = true
		}
		for _, id := range s.Members {
			out[id] = append(out[id], s.Name)
		}
	}
	maps.DeleteFunc(out, func(_ string, users []string) bool {
		return of != "" && !slices.ContainsFunc(users, func(name string) bool { return slices.Contains(called, name) })
	})
	switch {
	case of == "" || local:
		return out, nil
	case len(called) > 0:
		return nil, fmt.Errorf("%w: node %s has no part in service %s, ask a node of its order (--node)", control.ErrNotFound, l.m.Self.Name, of)
	default:
		return nil, fmt.Errorf("%w: there is no service %q on node %s, nor a node of that name", control.ErrNotFound, of, l.m.Self.Name)
	}
}

// pageOf returns the page of checks that follows the ID after.
func pageOf(all []control.CheckState, after string) []control.CheckState {
	i := slices.IndexFunc(all, func(c control.CheckState) bool { return c.ID > after })
	if i < 0 {
		return nil
	}
	return all[i:min(i+pageChecks, len(all))]
}

// askForChecks fetches all pages of another node's checks.
func (q *queries) askForChecks(ctx context.Context, node, of string) ([]control.CheckState, error) {
	all := []control.CheckState{}
	question := checksQuestion{Of: of}
	for range maxPages {
		argument, err := json.Marshal(question)
		if err != nil {
			return nil, fmt.Errorf("asking %s: %w", node, err)
		}
		b, err := q.peers.Cluster.Ask(ctx, node, askChecks, string(argument))
		if errors.Is(err, cluster.ErrUnanswered) {
			return nil, fmt.Errorf("%w: %w", control.ErrAway, err)
		}
		if err != nil {
			return nil, fmt.Errorf("asking for checks: %w", err)
		}
		page, err := readChecks(b, question.After, time.Now())
		if errors.Is(err, control.ErrNotFound) {
			return nil, err
		}
		if err != nil {
			return nil, fmt.Errorf("asking %s for its checks: %w", node, err)
		}
		all = append(all, page...)
		if len(page) < pageChecks {
			return all, nil
		}
		question.After = all[len(all)-1].ID
	}
	return nil, fmt.Errorf("%s has more than %d checks, the limit for remote queries: ask its own daemon", node, len(all))
}

var (
	errPage  = errors.New("the answer is out of order")
	errTimes = errors.New("the answer has invalid timestamps")
)

// readChecks decodes the page that follows the ID after. It converts timestamps to the local clock, so that clock skew
// does not distort their age.
func readChecks(b []byte, after string, now time.Time) ([]control.CheckState, error) {
	var a checksAnswer
	if err := json.Unmarshal(b, &a); err != nil {
		return nil, fmt.Errorf("reading the answer: %w", err)
	}
	if a.Missing != "" {
		return nil, fmt.Errorf("%w: %s", control.ErrNotFound, a.Missing)
	}
	for i := range a.Checks {
		c := &a.Checks[i]
		if c.ID <= after {
			return nil, errPage
		}
		after = c.ID
		if !shiftCheck(c, now.Sub(a.Now)) {
			return nil, errTimes
		}
	}
	return a.Checks, nil
}

// shiftCheck adds by to all timestamps of c. It reports false if one of them can no longer be encoded as JSON.
func shiftCheck(c *control.CheckState, by time.Duration) bool {
	times := []*time.Time{&c.Since, &c.NextRun, &c.Last.Start}
	for i := range c.Recent {
		times = append(times, &c.Recent[i].Start)
	}
	for _, t := range times {
		if t.IsZero() {
			continue
		}
		*t = t.Add(by)
		if t.Year() < 0 || t.Year() > 9999 {
			return false
		}
	}
	return true
}
