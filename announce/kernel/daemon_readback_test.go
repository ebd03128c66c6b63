package kernel

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/announce"
	"rhid/announce/kernel/readback"
)

func TestRouteStateInRoutingDaemon(t *testing.T) {
	d := &readback.Daemon{Name: readback.FRR, Title: "FRR"}
	now := time.Now()
	const silent = "ospfd does not answer since 12:00:00 UTC"
	for _, tt := range []struct {
		name  string
		here  bool
		a     readback.Answer
		stale bool
		state announce.PlaceState
		why   string
	}{
		{"announced, sent", true, readback.Answer{Has: true, Full: 2, Asked: now}, false, announce.Sent, "no OSPF neighbour has acknowledged it"},
		{"announced, not to be known", true, readback.Answer{Has: true, Full: 2, Ack: readback.Presumed, Asked: now},
			false, announce.Present, "sent, not confirmed"},
		{"announced, acknowledged", true, readback.Answer{Has: true, Full: 1, Ack: readback.Acked, Asked: now}, false, announce.Present, ""},
		{"announced, nobody there", true, readback.Answer{Has: true, Asked: now}, false, announce.Pending,
			"FRR has no OSPF neighbour: no other router has it"},
		{"announced, stub area", true, readback.Answer{Stub: true, Asked: now}, false, announce.Pending, "FRR" + readback.InStubArea},
		{"withdrawn, stub area", false, readback.Answer{Stub: true, Asked: now}, false, announce.Leaving, "FRR" + readback.InStubArea},
		{"announced, filtered", true, readback.Answer{Asked: now, Full: 1}, false, announce.Pending,
			"in the kernel, FRR's OSPF database does not have it; " +
				"the adjacency is up, so see whether the prefix list of FRR on this host permits the VIP"},
		{"announced, lost", true, readback.Answer{Asked: now}, false, announce.Pending, "in the kernel, FRR's OSPF database does not have it"},
		{"announced, not asked since", true, readback.Answer{Asked: now}, true, announce.Pending, notReadBackYet},
		{"announced, silent", true, readback.Answer{Has: true, Asked: now, Fault: silent}, false, announce.Pending, silent},
		{"withdrawn, gone", false, readback.Answer{Ack: readback.Acked, Asked: now}, false, announce.Gone, ""},
		{"withdrawn, nobody to tell", false, readback.Answer{Asked: now}, false, announce.Leaving,
			"FRR has no OSPF neighbour to notify: routers may keep it for their dead interval"},
		{"withdrawn, not acknowledged", false, readback.Answer{Full: 1, Asked: now}, false, announce.Unconfirmed,
			"withdrawn, and not every OSPF neighbour has acknowledged that"},
		{"withdrawn, still there", false, readback.Answer{Has: true, Asked: now}, false, announce.Leaving,
			"not in the kernel, FRR's OSPF database still has it"},
		{"withdrawn, not asked since", false, readback.Answer{Has: true, Asked: now}, true, announce.Leaving, notReadBackYet},
		{"withdrawn, silent before it was asked", false, readback.Answer{Has: true, Asked: now, Fault: silent},
			true, announce.Leaving, silent + "; its last reply listed the route"},
		{"withdrawn, silent and did not have it", false, readback.Answer{Asked: now, Fault: silent}, false, announce.Gone, ""},
		{"withdrawn, silent and not known", false, readback.Answer{Asked: now, Fault: silent}, true, announce.Leaving, silent},
		{"withdrawn, daemon gone with it", false, readback.Answer{Has: true, Asked: now, Fault: "refused", Gone: true},
			true, announce.Unconfirmed, "refused; its last reply listed the route"},
		{"withdrawn, daemon just gone with it", false, readback.Answer{Has: true, Asked: now, Fault: "refused", Gone: true, Stale: true},
			true, announce.Leaving, "refused; its last reply listed the route"},
		{"withdrawn, daemon gone without it", false, readback.Answer{Asked: now, Fault: "refused", Gone: true}, false, announce.Gone, ""},
	} {
		judge := withdrawn
		if tt.here {
			judge = announced
		}
		if state, why := judge(d, tt.a, !tt.stale); state != tt.state || why != tt.why {
			t.Errorf("%s: %v %q, want %v %q", tt.name, state, why, tt.state, tt.why)
		}
	}
}

// A route that FRR keeps losing is reinstalled after FRR's normal delay, a limited number of times and with backoff.
func TestLostRouteIsReinstalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := readback.New(readback.Settings{From: []string{readback.FRR}, Interval: time.Second}, slog.New(slog.DiscardHandler))
		k, w := testWorld()
		w.route.confirmation = newConfirmation(back)
		r := want4(100, 0)
		if err := w.route.Put(context.Background(), r); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		var healed []time.Duration
		for range 600 {
			f := &w.route.confirmation
			f.recordLoss(r.Prefix, back.Daemons, time.Now())
			if f.needsRepair(r.Prefix) {
				healed = append(healed, time.Since(began))
				k.journal = nil
				if err := w.route.Put(context.Background(), r); err != nil {
					t.Fatal(err)
				}
				want := []string{"del 10.255.0.10/32 dev lo table 254 proto 151 metric 100", "add 10.255.0.10/32 dev lo table 254 proto 151 metric 100"}
				if diff := cmp.Diff(want, k.journal); diff != "" {
					t.Fatalf("(-want +got):\n%s", diff)
				}
			}
			<-time.After(time.Second)
		}
		s := time.Second
		if diff := cmp.Diff([]time.Duration{2 * s, 5 * s, 11 * s, 23 * s, 47 * s}, healed); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
		w.route.recordLoss(r.Prefix, nil, time.Now())
		if len(w.route.losses) != 0 {
			t.Error("a loss that is over is remembered")
		}
	})
}

// FRR never rediscovers a lost route by itself. Reinstalling repairs that, but must allow for BIRD's delay in
// re-announcing the route.
func TestReinstallAllowsForSlowDaemon(t *testing.T) {
	f := newConfirmation(readback.New(readback.Settings{From: []string{readback.BIRD, readback.FRR}, Interval: time.Second},
		slog.New(slog.DiscardHandler)))
	bird := f.back.Daemons[:1]
	frr := f.back.Daemons[1:]
	p := want4(100, 0).Prefix
	began := time.Now()
	f.recordLoss(p, frr, began)
	l := f.losses[p]
	if due := l.next.Sub(began); due != repairMargin {
		t.Errorf("healed first after %v", due)
	}
	healed := l.next
	l.tries = 1
	l.next = healed.Add(2 * (frr[0].Slow + repairMargin))
	for after := time.Duration(0); after < 3*time.Second; after += time.Second {
		f.recordLoss(p, bird, healed.Add(after))
	}
	if due := l.next.Sub(healed); due != bird[0].Slow+repairMargin {
		t.Errorf("healed again %v after the first time", due)
	}
}

// A route is removed even if no routing daemon responds.
func TestWithdrawalDoesNotWaitForDaemon(t *testing.T) {
	k, w := testWorld()
	w.route.confirmation = newConfirmation(readback.New(readback.Settings{From: []string{readback.FRR}, Interval: time.Second},
		slog.New(slog.DiscardHandler)))
	settleKernel := func(want map[string]announce.PlaceState) {
		t.Helper()
		got := map[string]announce.PlaceState{}
		for p, s := range read(t, w.route) {
			for _, place := range s.Places {
				got[p+" "+place.Name] = place.State
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
	if err := w.route.Put(context.Background(), want4(100, 0)); err != nil {
		t.Fatal(err)
	}
	settleKernel(map[string]announce.PlaceState{vip4 + " table 254": announce.Present, vip4 + " frr": announce.Pending})
	remove(t, w.route, vip4)
	wantDump(t, k)
	settleKernel(map[string]announce.PlaceState{vip4 + " frr": announce.Leaving})
}
