//go:build integration

package clients

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/monitoring/audit/notify"
)

const (
	// The receiver is beside the servers, where no fault of a VIP reaches it.
	receiverAddress = "10.9.1.1:9095"
	receiverConfig  = "\nnotify: [{name: duty, webhook: {url: \"http://" + receiverAddress + "/\"}}]\n"

	// pageLimit is how long after its start an outage that lasts must have paged.
	pageLimit = 15 * time.Second
	// senderDelay is how long a daemon runs before it may send the cluster's alarms.
	senderDelay = timing.Ready + 5*time.Second
)

// notification is an alert that has reached the receiver.
type notification struct {
	notify.Alert

	at   time.Time
	sent string // the alert as JSON
}

func (n notification) String() string { return n.at.Format("15:04:05.000 ") + n.sent }

// receiver is the webhook of the person on duty. A pair has one if its design is notified.
type receiver struct {
	mu  sync.Mutex
	got []notification
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var message struct{ Alerts []json.RawMessage }
	if err := json.NewDecoder(request.Body).Decode(&message); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest) // rhid then raises the alarm notify
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, text := range message.Alerts {
		n := notification{at: time.Now(), sent: string(text)}
		if err := json.Unmarshal(text, &n.Alert); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		r.got = append(r.got, n)
	}
}

func (p *pair) startReceiver() {
	p.t.Helper()
	listener, err := p.Node("servers").Listen(receiverAddress)
	if err != nil {
		p.t.Fatal(err)
	}
	server := &http.Server{Handler: &p.receiver, ReadHeaderTimeout: patience}
	go func() { _ = server.Serve(listener) }() // It ends with the error that the server is closed.
	p.t.Cleanup(func() {
		server.Close()
		if p.t.Failed() {
			p.t.Logf("notifications:%s", listNotifications(p.notifications()))
		}
	})
}

// awaitSender waits until the daemons have run for long enough to send alarms, and forgets what their start has sent.
func (p *pair) awaitSender() {
	p.t.Helper()
	for _, n := range p.hosts() {
		time.Sleep(time.Until(p.Status(n).Started.Add(senderDelay)))
	}
	p.forgetNotifications()
}

func (p *pair) forgetNotifications() {
	p.receiver.mu.Lock()
	defer p.receiver.mu.Unlock()
	p.receiver.got = nil
}

// notifications returns all that the receiver has got, including the ends of alarms.
func (p *pair) notifications() []notification {
	p.receiver.mu.Lock()
	defer p.receiver.mu.Unlock()
	return slices.Clone(p.receiver.got)
}

// pages returns the critical alarms whose beginning the receiver has got.
func (p *pair) pages() []notification { return p.firing(control.Critical) }

// warnings returns the failovers, and the warnings whose beginning the receiver has got.
func (p *pair) warnings() []notification { return p.firing(control.Warning) }

func (p *pair) firing(severity string) []notification {
	return slices.DeleteFunc(p.notifications(), func(n notification) bool { return n.Severity != severity || n.State == "ends" })
}

// wantPage waits for the first page, and requires that it has come within pageLimit of an outage's start.
func (p *pair) wantPage(outageBegan time.Time) notification {
	p.t.Helper()
	p.WaitFor("a page", patience, func() bool { return len(p.pages()) > 0 })
	page := p.pages()[0]
	after := page.at.Sub(outageBegan).Round(100 * time.Millisecond)
	p.t.Logf("paged after %v: %s", after, page.sent)
	if after > pageLimit {
		p.t.Errorf("the page came after %v, want it within %v", after, pageLimit)
	}
	return page
}

// wantNoPage waits until a fault at the given time would have paged, and requires that nothing has.
func (p *pair) wantNoPage(faultBegan time.Time) {
	p.t.Helper()
	time.Sleep(time.Until(faultBegan.Add(pageLimit)))
	if pages := p.pages(); len(pages) > 0 {
		p.t.Errorf("want no page, got:%s", listNotifications(pages))
	}
}

func listNotifications(all []notification) string {
	var text strings.Builder
	for _, n := range all {
		fmt.Fprintf(&text, "\n%s", n)
	}
	return text.String()
}
