//go:build integration

package daemon

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"rhid/internal/monitoring/audit/notify"
)

// alertLog is a webhook receiver.
type alertLog struct {
	mu     sync.Mutex
	alerts []string
}

func (l *alertLog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var m notify.Message
	if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range m.Alerts {
		if isServiceFault(a.Name) {
			l.alerts = append(l.alerts, fmt.Sprintf("%s %s %s at %s (%s)", a.Name, a.Subject, a.State, a.Host, a.Description()))
		}
	}
}

func (l *alertLog) sorted() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(slices.Values(l.alerts))
}

// isServiceFault leaves out the alarms of the test bed, such as its unencrypted gossip.
func isServiceFault(code string) bool {
	return slices.Contains([]string{"cannot-serve", "no-standby", "failover"}, code)
}

func (f *fleet) awaitServiceFaults(node string, want ...string) {
	f.t.Helper()
	f.eventually("the alarms of "+node, func() error {
		status, err := f.nodes[node].client.Status(f.t.Context())
		if err != nil {
			return err
		}
		var got []string
		for _, a := range status.Alarms {
			if isServiceFault(a.Code) {
				got = append(got, strings.TrimSpace(a.Code+" "+a.What+" "+a.Node))
			}
		}
		slices.Sort(got)
		return same(got, want)
	})
}

func expectInBody(t *testing.T, url string, want ...string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	for _, text := range want {
		if !strings.Contains(string(body), text) {
			t.Errorf("%s lacks %q (%v):\n%s", url, text, err, body)
		}
	}
}

// The second service runs on a2 alone, with a check that exits 1: b2 must report both.
func TestThreeDeadProxiesOfFourAreReportedEverywhere(t *testing.T) {
	var received alertLog
	webhook := httptest.NewServer(&received)
	t.Cleanup(webhook.Close)
	proxyPort := freePort(t, "127.101.1.1")
	web := fmt.Sprint("127.101.0.2:", freePort(t, "127.101.0.2"))
	f := newFleet(t, fmt.Sprintf(`- {name: atm, description: 自动柜员机, vips: [10.255.0.10/32], order: [a1, b2, a2, b1],
     check: {type: tcp, address: "self:%d"}}
  - {name: solo, vips: [10.255.0.11/32], order: [a2], check: {type: exec, command: [/bin/false], warning_is: ok}}`, proxyPort),
		"a1", "a2", "b1", "b2")
	proxies := make([]net.Listener, len(f.names))
	for i, node := range f.names {
		proxies[i] = listen(t, fmt.Sprintf("127.101.1.%d:%d", i+1, proxyPort))
		f.append(node, fmt.Sprintf("notify: [{name: noc, every: 1s, webhook: {url: %q}}]\n", webhook.URL))
	}
	f.append("b2", fmt.Sprintf("web: {listen: %q}\n", web))
	f.start(f.names...)
	f.holders("a1", "a2")
	for _, proxy := range proxies[:3] {
		if err := proxy.Close(); err != nil {
			t.Fatal(err)
		}
	}
	f.holders("a2", "b2")

	for _, node := range []string{"a1", "b1", "b2"} {
		f.awaitServiceFaults(node, "cannot-serve atm@a1", "cannot-serve atm@a2", "cannot-serve atm@b1", "no-standby atm")
	}
	expectInBody(t, "http://"+web+"/", "a1, a2, b1 cannot serve atm; atm has moved to b2; atm has no standby", "solo")
	expectInBody(t, "http://"+web+"/api/v1/status", "自动柜员机")
	expectInBody(t, "http://"+web+"/metrics",
		`rhid_service_standbys{service="atm"} 0`, `rhid_service_standbys_expected{service="atm"} 3`,
		`rhid_service_cannot_serve{node="b1",reason="check-down",service="atm"} 1`,
		`rhid_service_holders{service="solo"} 1`)
	f.eventually("one notification for each fault", func() error {
		return same(received.sorted(), []string{
			"cannot-serve atm@a2 begins at a2 (自动柜员机)",
			"cannot-serve atm@b1 begins at b1 (自动柜员机)",
			"failover atm taken over at b2 (自动柜员机)", // It stands for the alarm about a1. no-standby follows from those alarms.
		})
	})
}
