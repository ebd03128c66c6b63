package announce

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

const (
	address = "10.255.0.10/32 metric 0"   // in the format of wantRoutes
	route   = "10.255.0.10/32 metric 100" // as above
)

// The address lingers from the moment that the withdrawal is read back.
func TestAddressFirstRouteLast(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, 5*time.Second)
		r.wantTrace("up", "0s address put 10.255.0.10/32 metric 0", "0s bgp put 10.255.0.10/32 metric 100")
		unbound := r.bgp.untilRead() + 3*time.Second
		r.set(Withdraw, 100, unbound+time.Millisecond)
		r.wantTrace("down", "0s bgp remove 10.255.0.10/32", unbound.String()+" address remove 10.255.0.10/32")
		r.set(Announce, 100, time.Second)
		r.wantTrace("up again", "0s address put 10.255.0.10/32 metric 0", "0s bgp put 10.255.0.10/32 metric 100")
		unbound = r.bgp.untilRead() + 3*time.Second
		r.Set(nil, true)
		synctest.Sleep(10 * time.Second)
		r.wantTrace("no longer configured", "0s bgp remove 10.255.0.10/32", unbound.String()+" address remove 10.255.0.10/32")
		if got := r.Status(); len(got)+len(r.address.objects)+len(r.routes[0].objects) != 0 {
			t.Errorf("not forgotten: %+v", got)
		}
	})
}

// The VIP stays local until the withdrawal has been sent, and stays in the status until the withdrawal is confirmed.
func TestAddressStaysUntilWithdrawalIsSent(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, time.Second)
		r.resetTrace()
		r.bgp.overridePlace(Place{Name: "here", State: Leaving})
		r.set(Withdraw, 100, 30*time.Second)
		r.wantTrace("while leaving", "0s bgp remove 10.255.0.10/32")
		r.addr.wantRoutes("while leaving", address)
		r.bgp.overridePlace(Place{Name: "here", State: Unconfirmed}) // sent, but not confirmed
		synctest.Sleep(10 * time.Second)
		r.addr.wantRoutes("after")
		if st := r.status(); st.Settled() || st.Differs.IsZero() {
			t.Errorf("an unconfirmed withdraw passes for settled: %+v", st)
		}
		r.Set(nil, true)
		synctest.Sleep(time.Minute)
		if n := len(r.Status()); n != 1 {
			t.Errorf("%d VIPs in the status while the withdraw is not confirmed, want 1", n)
		}
		r.bgp.overridePlace()
		synctest.Sleep(time.Second)
		if n := len(r.Status()); n != 0 {
			t.Errorf("%d VIPs in the status after that", n)
		}
	})
}

// A route is settled only after read-back, because its places are unknown until then. Read-back follows within two ReadGaps.
func TestAnnouncedMeansReadBack(t *testing.T) {
	withRig(t, func(r *rig) {
		synctest.Sleep(time.Second)
		r.bgp.set("read", errTest)
		r.set(Announce, 100, 10*time.Second)
		r.bgp.wantRoutes("taken", route)
		if st := r.status(); st.Settled() || time.Since(st.Differs) < 9*time.Second {
			t.Errorf("what was not read back passes for settled: %+v", st)
		}
		r.bgp.set("read", nil)
		synctest.Sleep(2 * time.Second)
		if st := r.status(); !st.Settled() || !st.Differs.IsZero() {
			t.Errorf("read back, and not settled: %+v", st)
		}
		for _, action := range []Action{Withdraw, Announce} {
			r.set(action, 200, 2*DefaultPace().ReadGap)
			if st := r.status(); !st.Settled() || st.Wanted != (action == Announce) {
				t.Errorf("%s takes long to be settled: %+v", action, st)
			}
		}
	})
}

// A daemon that stops during its first announcement must not treat the route as withdrawn because it has not been read back yet.
func TestStopDuringTheAnnouncementWaitsForTheWithdraw(t *testing.T) {
	withRig(t, func(r *rig) {
		synctest.Sleep(time.Second)
		r.bgp.slow = time.Second
		r.set(Announce, 100, 500*time.Millisecond)
		r.Set(one(Withdraw, 100), true)
		if st, known := r.Status()[0].Routes["bgp"]; !known || st.Released() || st.Settled() {
			t.Errorf("while the announcement is on its way: known %v, %+v", known, st)
		}
		synctest.Sleep(5 * time.Second)
		r.bgp.wantRoutes("in the end")
		if st := r.status(); !st.Released() || !st.Settled() {
			t.Errorf("after the withdraw: %+v", st)
		}
	})
}

func TestReannounceWhileLingering(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, time.Second)
		r.set(Withdraw, 100, 2*time.Second)
		r.resetTrace()
		r.set(Announce, 100, 10*time.Second)
		r.wantTrace("taken back", "0s bgp put 10.255.0.10/32 metric 100")
		r.addr.wantRoutes("taken back", address)
	})
}

func TestNoRouteWithoutTheAddress(t *testing.T) {
	withRig(t, func(r *rig) {
		r.addr.set("put", errTest)
		r.bgp.addLeftovers(Route{Prefix: pfx(vip1)}) // left by an earlier process
		r.set(Announce, 100, 10*time.Second)
		r.bgp.wantRoutes("without the address")
		if st := r.Status()[0].Local; st.Err != errTest.Error() || st.Attempts < 9 || st.Differs.IsZero() {
			t.Errorf("status does not tell: %+v", st)
		}
		r.addr.set("put", nil)
		synctest.Sleep(1100 * time.Millisecond) // the longest pause between attempts is 1 s
		r.bgp.wantRoutes("with it", route)
	})
}

// An address that is removed externally is restored at the next read, without touching its route. If it cannot be
// restored, the route is withdrawn.
func TestForeignRemoval(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, 5*time.Second)
		r.resetTrace()
		read := r.addr.untilRead()
		r.addr.removeExternally()
		synctest.Sleep(5 * time.Second)
		r.wantTrace("the address", read.String()+" address put 10.255.0.10/32 metric 0")
		read = r.bgp.untilRead()
		r.bgp.removeExternally()
		synctest.Sleep(5 * time.Second)
		r.wantTrace("the route", read.String()+" bgp put 10.255.0.10/32 metric 100")
		r.addr.set("put", errTest)
		r.addr.removeExternally()
		synctest.Sleep(time.Second)
		r.bgp.wantRoutes("VIP lost for a second", route)
		synctest.Sleep(2 * time.Second)
		r.bgp.wantRoutes("VIP lost for longer")
	})
}

// An address without its local route does not make the VIP local, so the route is withdrawn after the grace period.
func TestAddressWithoutEffect(t *testing.T) {
	withRig(t, func(r *rig) {
		r.set(Announce, 100, 5*time.Second)
		r.addr.overridePlace(Place{Name: "here", State: Pending})
		synctest.Sleep(time.Second)
		r.bgp.wantRoutes("within the grace", route)
		synctest.Sleep(2 * time.Second)
		r.bgp.wantRoutes("after it")
		r.addr.overridePlace()
		synctest.Sleep(1100 * time.Millisecond)
		r.bgp.wantRoutes("repaired", route)
	})
}

// Leftovers stay until the inputs are complete. Those that are still desired are adopted unchanged.
func TestAdoption(t *testing.T) {
	withRig(t, func(r *rig) {
		stale := Route{Prefix: pfx("10.255.0.99/32")}
		r.addr.addLeftovers(stale, Route{Prefix: pfx(vip1), Local: LocalAddress})
		r.bgp.addLeftovers(stale, Route{Prefix: pfx(vip1), Attrs: Attrs{Metric: 100}})
		r.Set(one(Leave, 100), false)
		synctest.Sleep(20 * time.Second)
		r.wantTrace("before the inputs are complete")
		r.set(Announce, 100, 20*time.Second)
		r.addr.wantRoutes("leftovers", address)
		r.bgp.wantRoutes("leftovers", route)
		if wantTrace := strings.Join(r.trace, "\n"); strings.Contains(wantTrace, vip1) {
			t.Errorf("adoption touched what was wanted:\n%s", wantTrace)
		}
	})
}

func TestBindModes(t *testing.T) {
	for _, tt := range []struct {
		bind             Bind
		before, up, down []string
	}{
		{BindAnnouncing, nil, []string{address}, nil},
		{BindAlways, []string{address}, []string{address}, []string{address}},
		{BindNever, nil, nil, nil},
	} {
		withRig(t, func(r *rig) {
			set := func(action Action, local, routes []string) {
				v := one(action, 100)
				v[0].Bind = tt.bind
				r.Set(v, true)
				synctest.Sleep(10 * time.Second)
				r.addr.wantRoutes(fmt.Sprint(tt.bind, action), local...)
				r.bgp.wantRoutes(fmt.Sprint(tt.bind, action), routes...)
			}
			set(Withdraw, tt.before, nil)
			set(Announce, tt.up, []string{route})
			set(Withdraw, tt.down, nil)
			r.Set(nil, true)
			synctest.Sleep(10 * time.Second)
			r.addr.wantRoutes("no longer configured")
		})
	}
}

// Each change to a VIP reaches the target as one replacing announcement. An unchanged VIP is not sent again.
func TestEveryChangeReachesTheTarget(t *testing.T) {
	withRig(t, func(r *rig) {
		v := one(Announce, 100)
		for name, change := range map[string]func(*VIP){
			"nothing yet":       func(*VIP) {},
			"rank":              func(v *VIP) { v.Attrs.Rank = 1 },
			"metric":            func(v *VIP) { v.Attrs.Metric = 300 },
			"prepend":           func(v *VIP) { v.Attrs.Prepend = 2 },
			"local preference":  func(v *VIP) { v.Attrs.LocalPref = 50 },
			"origin":            func(v *VIP) { v.Attrs.Origin = OriginEGP },
			"bandwidth":         func(v *VIP) { v.Attrs.Bandwidth = 1000 },
			"communities":       func(v *VIP) { v.Attrs.Communities = Communities{65010 << 16} },
			"large communities": func(v *VIP) { v.Attrs.LargeCommunities = []LargeCommunity{{65010, 1, 0}} },
			"one router":        func(v *VIP) { v.Towards.Attrs = map[string]Attrs{"10.1.0.1": {Metric: 7}} },
			"no router":         func(v *VIP) { v.Towards.Except = []string{"10.1.0.1"} },
		} {
			next := *v[0]
			change(&next)
			v = []*VIP{&next}
			r.Set(v, true)
			synctest.Sleep(time.Second)
			if got := r.bgp.have[next.Prefix]; !reflect.DeepEqual(next.Attrs, got.Attrs) || !reflect.DeepEqual(next.Towards, got.Towards) {
				t.Errorf("%s: there is %+v, want %+v", name, got, next)
			}
			again := next
			r.resetTrace()
			r.Set([]*VIP{&again}, true)
			synctest.Sleep(time.Minute)
			r.wantTrace(name + ", and the same again")
		}
	})
}

// many returns n VIPs, all announced except the one at index without.
func many(n, without int) []*VIP {
	out := make([]*VIP, n)
	for i := range out {
		v := *one(Announce, 100)[0]
		v.Prefix = pfx(fmt.Sprintf("10.255.1.%d/32", i))
		v.Bind = BindNever
		if i == without {
			v.Action = Withdraw
		}
		out[i] = &v
	}
	return out
}

// Only the VIPs that changed are touched, regardless of their position in the set, and all in one pass.
func TestOnlyChangedVIPsAreTouched(t *testing.T) {
	withRig(t, func(r *rig) {
		all := many(20, 10)
		r.Set(all, true)
		synctest.Sleep(time.Millisecond)
		if n := len(r.bgp.have); n != 19 {
			t.Errorf("%d routes are there at once, want 19", n)
		}
		synctest.Sleep(5 * time.Second)
		r.resetTrace()
		changed := *all[15]
		changed.Attrs.Metric = 300
		all = slices.Concat(all[:15], []*VIP{&changed}, all[16:19])
		r.Set(all, true)
		synctest.Sleep(5 * time.Second)
		if len(r.trace) != 2 || len(r.Status()) != 19 { // the last one is removed
			t.Errorf("changes are %q, want two; status has %d", r.trace, len(r.Status()))
		}
		r.resetTrace()
		other := slices.Concat(many(20, 12)[12:13], all[13:]) // the first 12 are removed, and the rest move up
		r.Set(other, true)
		synctest.Sleep(time.Millisecond)
		if n := len(r.bgp.have); n != 6 {
			t.Errorf("%d routes are left at once, want 6", n)
		}
		synctest.Sleep(5 * time.Second)
		if n := len(r.trace); n != 12 { // one of the first 13 was not announced
			t.Errorf("%d changes, want 12:\n%s", n, strings.Join(r.trace, "\n"))
		}
		if got := r.Status(); len(got) != 7 || got[0].Prefix != other[0].Prefix || got[6].Prefix != all[18].Prefix {
			t.Errorf("status has %+v", got)
		}
	})
}

// Each change is signalled promptly and once, and Collect returns only the affected VIPs.
func TestChangesAreSignalled(t *testing.T) {
	withRig(t, func(r *rig) {
		told := func(what string, want ...string) {
			t.Helper()
			news := map[netip.Prefix]VIPStatus{}
			for end := time.After(time.Second); end != nil; {
				select {
				case <-end:
					end = nil
				case <-r.Changed():
					some := r.Collect()
					if len(some) == 0 {
						t.Errorf("%s: told of nothing", what)
					}
					maps.Copy(news, some)
				}
			}
			var got []string
			for p, st := range news {
				got = append(got, fmt.Sprintf("%s %q %s %d", p, st.Service, st.Action, len(st.Routes)))
			}
			if d := cmp.Diff(want, got); d != "" {
				t.Errorf("%s (-want +got):\n%s", what, d)
			}
		}
		r.Set(one(Announce, 100), true)
		told("announced", `10.255.0.10/32 "atm" announce 1`)
		told("nothing happened")
		r.bgp.overridePlace(Place{Name: "here", State: Refused})
		told("refused", `10.255.0.10/32 "atm" announce 1`)
		r.bgp.overridePlace()
		told("taken", `10.255.0.10/32 "atm" announce 1`)
		r.Set(nil, true)
		told("withdrawn", `10.255.0.10/32 "atm" withdraw 0`)
		synctest.Sleep(3 * time.Second)
		told("forgotten", `10.255.0.10/32 "" leave 0`)
	})
}

// The JSON that rhid status prints survives a round trip.
func TestStatusAsJSON(t *testing.T) {
	const text = `{"prefix":"10.255.0.10/32","service":"atm","action":"withdraw",` +
		`"attrs":{"rank":1,"metric":200,"communities":["65010:100"],"large_communities":["65010:1:0"],"origin":"incomplete"},` +
		`"local":{"wanted":false,"here":false},"routes":{"bgp":{"wanted":false,"here":true,` +
		`"places":[{"name":"10.1.0.1","state":"unconfirmed"}]}}}`
	var st VIPStatus
	if err := json.Unmarshal([]byte(text), &st); err != nil {
		t.Fatal(err)
	}
	want := Attrs{Rank: 1, Metric: 200, Communities: Communities{65010<<16 | 100},
		LargeCommunities: []LargeCommunity{{65010, 1, 0}}, Origin: OriginIncomplete}
	if d := cmp.Diff(want, st.Attrs); d != "" || st.Action != Withdraw || st.Routes["bgp"].Places[0].State != Unconfirmed {
		t.Errorf("read as %+v (-want +got):\n%s", st, d)
	}
	if got, err := json.Marshal(st); err != nil || string(got) != text {
		t.Errorf("written as %s, %v\nwant %s", got, err, text)
	}
	for _, bad := range []string{`["x"]`, `7`} {
		if err := json.Unmarshal([]byte(bad), new(Communities)); err == nil {
			t.Errorf("%s passes for communities", bad)
		}
	}
}

func TestTroubledListsVIPsThatDifferOrWereRepaired(t *testing.T) {
	withRig(t, func(r *rig) {
		want := func(when string, count int) {
			if synctest.Sleep(2 * time.Second); len(r.Troubled()) != count {
				t.Errorf("%s: %+v, want %d VIPs", when, r.Troubled(), count)
			}
		}
		r.set(Announce, 1, time.Second)
		want("announced", 0)
		r.bgp.overridePlace(Place{Name: "router", State: Refused})
		want("refused", 1)
		r.bgp.overridePlace()
		want("accepted", 0)
		r.bgp.removeExternally()
		want("repaired", 1)
	})
}
