package collector

import (
	"net/netip"
	"testing"
	"time"
)

func TestViewDoesNotCountDuringItsDump(t *testing.T) {
	var view coverage
	p := netip.MustParsePrefix("192.0.2.10/32")
	now := time.Now()
	for range 100 {
		view.recordRoute(p, now)
		if now = now.Add(dumpPause / 2); view.covers(p, now) {
			t.Fatal("the view counts while routes keep arriving")
		}
	}
	now = now.Add(dumpPause)
	if view.recordRoute(p, now); !view.covers(p, now) {
		t.Error("an update after the dump restarted it")
	}
}
