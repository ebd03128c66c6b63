package clientwatch

import (
	"log/slog"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/sys/hostnet"
)

func TestCollect(t *testing.T) {
	w := NewWatcher(slog.New(slog.DiscardHandler), hostnet.NewView(""))
	publish := func(packets bool, counts PortReport) {
		w.publish(Reports{
			vip4: {Packets: packets, Ports: map[Port]PortReport{web: counts}}, vip6: {Ports: map[Port]PortReport{web: counts}},
		})
	}
	publish(true, PortReport{Completed: 1, Failed: 2, Refused: 3, Working: 4, Ignored: true, QueueFull: true})
	w.Watch(map[netip.Prefix]Request{vip6: {Mode: Packets}}) // its next report was made for the previous request
	publish(false, PortReport{Completed: 1, Failed: 1, Refused: 1, Working: 1})
	want := Reports{vip4: {Packets: true, Ports: map[Port]PortReport{web: {Completed: 2, Failed: 3, Refused: 4, Working: 1, Ignored: true}}}}
	if diff := cmp.Diff(want, w.Collect()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if again := w.Collect(); len(again) > 0 {
		t.Errorf("collected twice: %v", again)
	}
}
