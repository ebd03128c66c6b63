package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// scenario runs a script under each policy, with and without reflected routes. before is in force from the start.
func scenario(t *testing.T, base setup, under []Policy, script func(*scene), before ...change) {
	t.Helper()
	for _, base.Policy = range under {
		for _, base.Reflect = range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, reflection %v", base.Policy, base.Reflect), func(t *testing.T) {
				w := newScene(t, base, 1)
				w.apply(before...)
				w.boot()
				if script(w); len(w.Violations) > 0 {
					t.Error(w)
				}
			})
		}
	}
}

var (
	policies     = []Policy{PlainBGP, SlowWAN, SlowReflection, PreferSiteA, Redistribution, HostOSPF}
	fastPolicies = []Policy{PlainBGP, Redistribution, HostOSPF} // deliver every update within a second
	firewalls    = []Firewall{AtHosts, AtB1, AtRouters, BetweenSites, B1ProbesOff}
)

// movePenalty is the outage of a planned move in a sound network: none, unless a policy hides the new route
// until the old one is gone. Then the routers need one round of updates, whatever rhid does.
func (w *World) movePenalty() (outages int, longest time.Duration) {
	if w.Policy == PreferSiteA || w.Policy == Redistribution {
		return 1, 2 * spfDelay
	}
	return 0, 0
}

func TestDrainWaitsForTheAdvertisementInterval(t *testing.T) {
	scenario(t, setup{}, []Policy{SlowWAN, SlowReflection}, func(w *scene) {
		for _, step := range []struct{ subject, successor string }{{"node:a1", "a2"}, {"site:a", "b1"}} {
			w.apply(drain(step.subject))
			w.settle()
			w.expectAnnouncers(step.successor)
			w.expectMoves(1)
			w.expectOutages(0, 0)
			w.expectAlarms()
		}
	})
}

func TestFailedGuardedWithdrawalIsRepeatedOnlyOnRequest(t *testing.T) {
	scenario(t, setup{}, fastPolicies, func(w *scene) {
		for range 2 {
			w.apply(drain("site:a"))
			w.Advance(3 * time.Minute)
			if w.clients[0].outages != 1 {
				w.Violatef("%d guarded withdrawals, want 1", w.clients[0].outages)
			}
			w.expectOutages(1, guardBound)
			w.expectAnnouncers("a1", "b1")
			w.expectAlarms(control.AlarmHandoverBlocked)
		}
		w.undo(filters(wanRouter, "b1"))
		w.Advance(time.Second)
		w.apply(drain("site:a"))
		w.Advance(5 * time.Second)
		w.expectAnnouncers("b1")
		w.expectAlarms()
	}, filters(wanRouter, "b1"))
}

func TestHoldForbidsAnUnverifiedWithdrawal(t *testing.T) {
	scenario(t, setup{Cluster: "unverified_handover: hold"}, []Policy{PlainBGP}, func(w *scene) {
		w.apply(filters(wanRouter, "b1"), drain("site:a"))
		w.Advance(2 * time.Minute)
		w.expectOutages(0, 0)
		w.expectAlarms(control.AlarmHandoverBlocked)
	})
}

func TestNoFailbackToACutOffSite(t *testing.T) {
	scenario(t, setup{}, fastPolicies, func(w *scene) {
		w.apply(crash("a1"), crash("a2"), uplinkCut("a"))
		w.Advance(10 * time.Second)
		w.resetClients()
		w.undo(crash("a1"), crash("a2"))
		w.Advance(3 * time.Minute)
		w.expectOutages(0, time.Hour)
		if route := w.VIPs[0].announced["b1"]; route.Origin == "" || route.Attrs.Rank != 0 {
			w.Violatef("b1 announces %+v, want rank 0", route.Attrs)
		}
		w.undo(uplinkCut("a"))
		w.settle()
		w.expectAnnouncers("a1")
		w.expectAlarms()
	})
}

func TestBackupServesWhileTheActiveSiteIsCutOff(t *testing.T) {
	for _, duration := range []time.Duration{3 * time.Second, 2 * time.Minute} {
		scenario(t, setup{}, fastPolicies, func(w *scene) {
			w.apply(uplinkCut("a"))
			w.Advance(duration)
			w.expectAnnouncers("a1", "b1")
			w.expectAlarms(control.AlarmRouteGone)
			w.expectOutages(1, singleFaultBound)
			w.undo(uplinkCut("a"))
			w.Advance(time.Minute)
			w.expectAnnouncers("a1")
			w.expectAlarms()
			w.expectOutages(w.movePenalty())
		})
	}
}

// Whichever of b1 and b2 probes next finds the loss first, and may confirm it before the other's report arrives.
func TestBackupFollowsTheTakeoverOrderWhenGossipIsSlow(t *testing.T) {
	const probeInterval = 250 * time.Millisecond
	for phase := time.Duration(0); phase < probeInterval; phase += probeInterval / 5 {
		scenario(t, setup{GossipLag: 200 * time.Millisecond}, fastPolicies, func(w *scene) {
			w.Advance(phase)
			before := w.routeChanges
			w.apply(uplinkCut("a"))
			w.Advance(10 * time.Second)
			w.expectAnnouncers("a1", "b1")
			w.expectOutages(1, singleFaultBound)
			if changes := w.routeChanges - before; changes != 1 {
				w.Violatef("%d route changes, want only b1's announcement", changes)
			}
		})
	}
}

// The other site reaches a2 by a1's LSA until that is flushed, and the next LSA comes 5 s later. The filter makes that gap.
func TestBackupLeavesAfterAGapThatFollowsATakeover(t *testing.T) {
	scenario(t, setup{}, []Policy{Redistribution}, func(w *scene) {
		w.apply(crash("a1"))
		w.Advance(2 * time.Second)
		w.expectAnnouncers("a2")
		w.apply(filters(wanRouter, "a2"))
		w.Advance(5 * time.Second)
		w.expectAnnouncers("a2", "b1")
		w.undo(filters(wanRouter, "a2"))
		w.Advance(time.Second)
		w.resetClients()
		w.Advance(time.Minute)
		w.expectAnnouncers("a2")
		w.expectOutages(w.movePenalty())
	})
}

func TestFailedNodeWithdrawsAgainstLocalPreference(t *testing.T) {
	for _, s := range []setup{
		{Service: "all_down: keep"}, {Cluster: "max_withdrawals: 1"}, {Service: "all_down: keep", Firewall: AtHosts},
	} {
		scenario(t, s, []Policy{PreferSiteA}, func(w *scene) {
			w.apply(drain("node:a2"), serviceFails("a1"))
			w.Advance(time.Minute)
			w.expectAnnouncers("b1")
			w.expectOutages(1, singleFaultBound)
		})
	}
}

func TestSwitchSucceedsAgainstLocalPreference(t *testing.T) {
	scenario(t, setup{}, []Policy{PreferSiteA}, func(w *scene) {
		w.apply(switchTo("b1"))
		w.Advance(30 * time.Second)
		w.expectAlarms()
		w.Advance(10 * time.Second)
		w.expectAnnouncers("b1")
		w.expectOutages(w.movePenalty())
	})
}

func TestOnlyWorkingNodeNeverWithdrawsToLook(t *testing.T) {
	for _, s := range []setup{{}, {Firewall: AtHosts, NoICMP: true}} {
		scenario(t, s, []Policy{HostOSPF}, func(w *scene) {
			w.apply(filters("a", "a1"))
			w.Advance(3 * time.Minute)
			w.expectOutages(1, singleFaultBound)
			w.expectAlarms(control.AlarmRouteGone)
			w.undo(filters("a", "a1"))
			w.apply(failback())
			w.Advance(10 * time.Second)
			w.expectAnnouncers("a1")
			w.expectOutages(0, 0)
		})
	}
}

func TestOneFilteredVIPGetsABackup(t *testing.T) {
	scenario(t, setup{VIPs: 2}, fastPolicies, func(w *scene) {
		w.apply(filtersFirstVIP("a1"))
		w.Advance(2 * time.Minute)
		w.expectOutages(1, singleFaultBound)
		w.expectAnyAlarm()
	})
}

func TestFilterFromTheStartGetsABackup(t *testing.T) {
	scenario(t, setup{}, fastPolicies, func(w *scene) {
		w.Advance(time.Minute)
		w.expectOutages(0, 0)
		w.expectAnyAlarm()
	}, filters("a", "a1"))
}

func TestStoppingNodeSkipsAFilteredStandby(t *testing.T) {
	scenario(t, setup{}, []Policy{PlainBGP, HostOSPF}, func(w *scene) {
		w.apply(filters("a", "a2"), sigterm("a1"))
		w.Advance(2 * time.Minute)
		w.expectOutages(1, 2*spfDelay) // a backup has the same rank as a1, so routers switch only when a1 withdraws
	})
}

func TestRefusalAlarmOutlastsTheTakeover(t *testing.T) {
	scenario(t, setup{BMP: true}, []Policy{PlainBGP}, func(w *scene) {
		w.apply(filters("a", "a1"))
		w.Advance(10 * time.Second)
		for range 90 {
			w.Advance(time.Second)
			w.expectAlarms(control.AlarmRouteRefused)
		}
		w.undo(filters("a", "a1"))
		w.Advance(2 * time.Minute)
		w.expectAnnouncers("a1")
		w.expectAlarms()
		w.expectOutages(1, singleFaultBound)
	})
}

func TestMissingProbesCauseNoMoveAndAtMostAWarning(t *testing.T) {
	setups := []setup{{Loss: 0.05}}
	for _, f := range firewalls {
		setups = append(setups, setup{Firewall: f}, setup{Firewall: f, NoICMP: true})
	}
	for _, s := range setups {
		scenario(t, s, []Policy{PlainBGP}, func(w *scene) {
			w.apply(drain("site:a"))
			w.Advance(3 * time.Second)
			for range 60 {
				if w.expectAnnouncers("b1"); s.Firewall == "" || s.NoICMP || !slices.Equal(w.alarms(), []string{control.AlarmProbesFiltered}) {
					w.expectAlarms()
				}
				w.Advance(time.Second)
			}
			w.expectMoves(1)
		})
	}
}

func TestNewFirewallCausesNoBackup(t *testing.T) {
	for _, f := range []Firewall{AtHosts, AtRouters} {
		scenario(t, setup{}, []Policy{PlainBGP}, func(w *scene) {
			w.SetFirewall(f)
			w.Advance(time.Minute)
			w.expectAnnouncers("a1")
			w.expectAlarms(control.AlarmProbesFiltered)
			w.apply(drain("site:a"))
			w.Advance(time.Minute)
			w.expectAnnouncers("b1")
			w.expectMoves(1)
		})
	}
}

func TestGuardedWithdrawalIsUndoneAfterAReload(t *testing.T) {
	scenario(t, setup{}, fastPolicies, func(w *scene) {
		w.reorder("b1, b2")
		w.Advance(3 * time.Minute)
		w.expectAnnouncers("a1", "b1")
		w.expectOutages(1, guardBound)
		w.expectAlarms(control.AlarmHandoverBlocked)
	}, filters(wanRouter, "b1"), filters(wanRouter, "b2"))
}

func TestNewFirewallBetweenSitesCanBeAccepted(t *testing.T) {
	scenario(t, setup{NoICMP: true}, fastPolicies, func(w *scene) {
		w.SetFirewall(BetweenSites)
		w.Advance(time.Minute)
		w.expectAnyAlarm()
		w.override("forget-paths", "cluster", "", true)
		w.Advance(time.Minute)
		w.override("forget-paths", "cluster", "", false)
		w.Advance(2 * time.Minute)
		w.expectAnnouncers("a1")
		w.expectAlarms()
		w.expectOutages(w.movePenalty())
	})
}
