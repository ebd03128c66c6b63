package report

import (
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/dns/feed"
)

func TestDNSServerAlarms(t *testing.T) {
	now := time.Unix(1e9, 0)
	earlier := now.Add(-dnsServerGrace)
	failing := feed.Report{Error: "failed"}
	for name, tt := range map[string]struct {
		server feed.Status
		behind time.Time
		want   string
	}{
		"current":        {server: feed.Status{Connected: true, Since: earlier}},
		"restarting":     {server: feed.Status{Since: now}},
		"absent":         {server: feed.Status{Since: earlier}, want: control.AlarmDNSServerDown},
		"cannot listen":  {server: feed.Status{Connected: true, Report: failing}, want: control.AlarmDNSServerDown},
		"loading":        {server: feed.Status{Connected: true}, behind: now},
		"rejected table": {server: feed.Status{Connected: true, Report: failing}, behind: earlier, want: control.AlarmDNSStale},
	} {
		m := &model.Model{Config: &config.Config{DNS: new(config.DNS)}}
		s := Snapshot{Now: now, Model: m, DNS: DNS{Server: &tt.server, BehindSince: tt.behind}}
		got := ""
		for _, alarm := range s.dnsAlarms() {
			got += alarm.Code
		}
		if got != tt.want {
			t.Errorf("%s: alarms %q, want %q", name, got, tt.want)
		}
	}
}
