//go:build integration

package daemon

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/audit/notify"
)

// append adds to a node's configuration.
func (f *fleet) append(node, text string) {
	f.t.Helper()
	b, err := os.ReadFile(f.config(node))
	if err == nil {
		err = os.WriteFile(f.config(node), append(b, text...), 0o600)
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// The node that sends a cluster alarm is killed twice: before the receiver has responded, and after. Only the first
// kill repeats the alert, with the same ID, because its delivery is unknown. The remaining node sends the resolution.
func TestSenderDies(t *testing.T) {
	var mu sync.Mutex
	var got, from []string
	var f *fleet
	phone := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m notify.Message
		err := json.NewDecoder(r.Body).Decode(&m)
		mu.Lock()
		defer mu.Unlock()
		for _, a := range m.Alerts {
			if a.Name == "all-down" || err != nil {
				got = append(got, fmt.Sprintf("%s: %s %v", a.ID, a.State, err))
				from = append(from, m.Sender)
				if len(from) == 1 {
					f.nodes[m.Sender].kill()
				}
			}
		}
	}))
	defer phone.Close()
	srv := listen(t, "")
	f = newFleet(t, sharing(srv.Addr().String()), "a1", "a2", "b1")
	for _, n := range f.names {
		f.append(n, fmt.Sprintf("notify: [{name: phone, severity: critical, every: 1s, webhook: {url: %q}}]\n", phone.URL))
	}
	f.start(f.names...)
	f.holders("a1")
	srv.Close() //nolint:errcheck,gosec // a test server
	awaitAlerts := func(want ...string) {
		t.Helper()
		f.eventually("people hear of it", func() error {
			mu.Lock()
			defer mu.Unlock()
			if d := cmp.Diff(want, got); d != "" {
				return errors.New(d)
			}
			return nil
		})
	}
	begins := "all-down s: begins <nil>"
	awaitAlerts(begins, begins)
	began := time.Now()
	mu.Lock()
	sender := from[1]
	last := slices.DeleteFunc(slices.Clone(f.names), func(n string) bool { return slices.Contains(from, n) })[0]
	mu.Unlock()
	f.eventually(last+" knows that they did", func() error {
		all, err := f.records(last, sender)
		if !slices.ContainsFunc(all, func(r journal.Record) bool { return r.Kind == "notice" }) {
			return errors.Join(err, errors.New("not yet"))
		}
		return nil
	})
	t.Logf("%s has it on disk after %s", last, time.Since(began).Round(time.Millisecond))
	f.nodes[sender].kill()
	listen(t, srv.Addr().String())
	awaitAlerts(begins, begins, "all-down s: ends <nil>")
}
