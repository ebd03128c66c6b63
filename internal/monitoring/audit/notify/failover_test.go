package notify

import (
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

func TestFailoverIsAWarningWithDescriptions(t *testing.T) {
	cfg := &config.Config{
		Services: []config.Service{{Name: "atm", Description: "自动柜员机"}},
		Nodes:    []config.Node{{Name: "a", Description: "rack\n4"}},
		Sites:    []config.Site{{Name: "bj", Description: "北京"}},
	}
	for severity, want := range map[string]string{
		"warning":  "warning: failover atm taken over at a (自动柜员机, rack 4, 北京): from b to a",
		"critical": "",
	} {
		h := newHost(t, "a", config.Notify{Severity: severity})
		h.Descriptions = func() *Descriptions { return DescriptionsOf(cfg) }
		h.Journal.Add(control.Event{
			Time: time.Now(), Kind: control.EventFailover, Subject: "atm", Service: "atm", What: "taken over", Detail: "from b to a",
		})
		h.readJournal()
		if got := (Message{Alerts: h.queue}).Text(); got != want {
			t.Errorf("severity %s: %q, want %q", severity, got, want)
		}
	}
}
