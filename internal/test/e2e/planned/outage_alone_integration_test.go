//go:build integration

package planned_test

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
)

// TestDrainReportsAnOutage has every site router drop a VIP's packets during a drain, as a routing loop would.
func TestDrainReportsAnOutage(t *testing.T) {
	const (
		cut       = 5 * time.Second
		tolerance = 1.5 // in seconds
	)
	b := startBank(t, banklab.BGP)
	for _, command := range []string{"drain", "undrain"} {
		out := b.operator.Rhid(command, "node:"+mainNode, "--wait", "1m")
		if strings.Contains(out, "outage") || !strings.HasSuffix(strings.TrimSpace(out), "connect to 4 services") {
			t.Errorf("a healthy %s:\n%s", command, out)
		}
	}
	onRouters := func(rules string) {
		for _, router := range banklab.SiteRouters() {
			b.Node(router).Must("nft", rules)
		}
	}
	client := b.Node("client-sh").ProbeHTTP(address, 50*time.Millisecond)
	onRouters("add table ip cut; add chain ip cut vip { type filter hook forward priority 0; }; " +
		"add rule ip cut vip ip daddr " + prefix + " drop")
	printed := make(chan string, 1)
	go func() { // The drain may fail, because its successor is not reached either.
		out, _ := b.operator.Run("sh", "-c", "rhid drain node:"+mainNode+" --wait 1m -o json 2>/tmp/drain.txt; true")
		printed <- out
	}()
	time.Sleep(cut)
	onRouters("delete table ip cut")

	var report struct{ Outages []control.ServiceOutage }
	if err := json.Unmarshal([]byte(<-printed), &report); err != nil {
		t.Fatal(err)
	}
	text := b.operator.Must("cat", "/tmp/drain.txt")
	t.Logf("the client: %+v\n%s", client.Stop(), text)
	isTheCut := func(o control.ServiceOutage) bool {
		return o.Service == service && !o.Ongoing && math.Abs(o.Seconds-cut.Seconds()) <= tolerance
	}
	if len(report.Outages) != 1 || !slices.ContainsFunc(report.Outages, isTheCut) || !strings.Contains(text, "outage: "+service) {
		t.Errorf("want one outage of about %s, got %+v", cut, report.Outages)
	}
}
