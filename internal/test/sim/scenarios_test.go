package sim

import (
	"fmt"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// scenario runs a script under each policy, with and without reflected routes. before is in force from the start.
func scenario(t *testing.T, base setup, under []policy, script func(*world), before ...change) {
	t.Helper()
	for _, base.Policy = range under {
		for _, base.Reflect = range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, reflection %v", base.Policy, base.Reflect), func(t *testing.T) {
				w := newWorld(t, base, 1)
				w.apply(before...)
				w.boot()
				if script(w); len(w.violations) > 0 {
					t.Error(w)
				}
			})
		}
	}
}

// fastPolicies deliver every update within a second.
var fastPolicies = []policy{plainBGP, redistribution, hostOSPF}

func TestDrainWaitsForTheAdvertisementInterval(t *testing.T) {
	scenario(t, setup{}, []policy{slowWAN, slowReflection}, func(w *world) {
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
	scenario(t, setup{}, fastPolicies, func(w *world) {
		for range 2 {
			w.apply(drain("site:a"))
			w.advance(3 * time.Minute)
			if w.clients[0].outages != 1 {
				w.violate("%d guarded withdrawals, want 1", w.clients[0].outages)
			}
			w.expectOutages(1, guardBound)
			w.expectAnnouncers("a1", "b1")
			w.expectAlarms(control.AlarmHandoverBlocked)
		}
		w.undo(filters(wanRouter, "b1"))
		w.advance(time.Second)
		w.apply(drain("site:a"))
		w.advance(5 * time.Second)
		w.expectAnnouncers("b1")
		w.expectAlarms()
	}, filters(wanRouter, "b1"))
}

func TestHoldForbidsAnUnverifiedWithdrawal(t *testing.T) {
	scenario(t, setup{Cluster: "unverified_handover: hold"}, []policy{plainBGP}, func(w *world) {
		w.apply(filters(wanRouter, "b1"), drain("site:a"))
		w.advance(2 * time.Minute)
		w.expectOutages(0, 0)
		w.expectAlarms(control.AlarmHandoverBlocked)
	})
}

func TestNoFailbackToACutOffSite(t *testing.T) {
	scenario(t, setup{}, fastPolicies, func(w *world) {
		w.apply(crash("a1"), crash("a2"), uplinkCut("a"))
		w.advance(10 * time.Second)
		w.resetClients()
		w.undo(crash("a1"), crash("a2"))
		w.advance(3 * time.Minute)
		w.expectOutages(0, time.Hour)
		if rank := w.routing[0].announced["b1"].rank; rank != 0 {
			w.violate("b1 announces at rank %d", rank)
		}
		w.undo(uplinkCut("a"))
		w.settle()
		w.expectAnnouncers("a1")
		w.expectAlarms()
	})
}

func TestBackupServesWhileTheActiveSiteIsCutOff(t *testing.T) {
	for _, duration := range []time.Duration{3 * time.Second, 2 * time.Minute} {
		scenario(t, setup{}, fastPolicies, func(w *world) {
			w.apply(uplinkCut("a"))
			w.advance(duration)
			w.expectAnnouncers("a1", "b1")
			w.expectAlarms(control.AlarmRouteGone)
			w.expectOutages(1, failoverBound)
			w.undo(uplinkCut("a"))
			w.advance(time.Minute)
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
		scenario(t, setup{GossipLag: 200 * time.Millisecond}, fastPolicies, func(w *world) {
			w.advance(phase)
			before := w.routeChanges
			w.apply(uplinkCut("a"))
			w.advance(10 * time.Second)
			w.expectAnnouncers("a1", "b1")
			w.expectOutages(1, failoverBound)
			if changes := w.routeChanges - before; changes != 1 {
				w.violate("%d route changes, want only b1's announcement", changes)
			}
		})
	}
}

// The other site reaches a2 by a1's LSA until that is flushed, and the next LSA comes 5 s later. The filter makes that gap.
func TestBackupLeavesAfterAGapThatFollowsATakeover(t *testing.T) {
	scenario(t, setup{}, []policy{redistribution}, func(w *world) {
		w.apply(crash("a1"))
		w.advance(2 * time.Second)
		w.expectAnnouncers("a2")
		w.apply(filters(wanRouter, "a2"))
		w.advance(5 * time.Second)
		w.expectAnnouncers("a2", "b1")
		w.undo(filters(wanRouter, "a2"))
		w.advance(time.Second)
		w.resetClients()
		w.advance(time.Minute)
		w.expectAnnouncers("a2")
		w.expectOutages(w.movePenalty())
	})
}

func TestFailedNodeWithdrawsAgainstLocalPreference(t *testing.T) {
	for _, s := range []setup{{Service: "all_down: keep"}, {Cluster: "max_withdrawals: 1"}, {Service: "all_down: keep", Firewall: atHosts}} {
		scenario(t, s, []policy{preferSiteA}, func(w *world) {
			w.apply(drain("node:a2"), serviceFails("a1"))
			w.advance(time.Minute)
			w.expectAnnouncers("b1")
			w.expectOutages(1, failoverBound)
		})
	}
}

func TestSwitchSucceedsAgainstLocalPreference(t *testing.T) {
	scenario(t, setup{}, []policy{preferSiteA}, func(w *world) {
		w.apply(switchTo("b1"))
		w.advance(30 * time.Second)
		w.expectAlarms()
		w.advance(10 * time.Second)
		w.expectAnnouncers("b1")
		w.expectOutages(w.movePenalty())
	})
}

func TestOnlyWorkingNodeNeverWithdrawsToLook(t *testing.T) {
	for _, s := range []setup{{}, {Firewall: atHosts}} {
		scenario(t, s, []policy{hostOSPF}, func(w *world) {
			w.apply(filters("a", "a1"))
			w.advance(3 * time.Minute)
			w.expectOutages(1, failoverBound)
			w.expectAlarms(control.AlarmRouteGone)
			w.undo(filters("a", "a1"))
			w.apply(failback())
			w.advance(10 * time.Second)
			w.expectAnnouncers("a1")
			w.expectOutages(0, 0)
		})
	}
}

func TestOneFilteredVIPGetsABackup(t *testing.T) {
	scenario(t, setup{TwoVIPs: true}, fastPolicies, func(w *world) {
		w.apply(filtersFirstVIP("a1"))
		w.advance(2 * time.Minute)
		w.expectOutages(1, failoverBound)
		w.expectAnyAlarm()
	})
}

func TestFilterFromTheStartGetsABackup(t *testing.T) {
	scenario(t, setup{}, fastPolicies, func(w *world) {
		w.advance(time.Minute)
		w.expectOutages(0, 0)
		w.expectAnyAlarm()
	}, filters("a", "a1"))
}

func TestStoppingNodeSkipsAFilteredStandby(t *testing.T) {
	scenario(t, setup{}, []policy{plainBGP, hostOSPF}, func(w *world) {
		w.apply(filters("a", "a2"), sigterm("a1"))
		w.advance(2 * time.Minute)
		w.expectOutages(1, 2*spfDelay) // a backup has the same rank as a1, so routers switch only when a1 withdraws
	})
}

func TestRefusalAlarmOutlastsTheTakeover(t *testing.T) {
	scenario(t, setup{BMP: true}, []policy{plainBGP}, func(w *world) {
		w.apply(filters("a", "a1"))
		w.advance(10 * time.Second)
		for range 90 {
			w.advance(time.Second)
			w.expectAlarms(control.AlarmRouteRefused)
		}
		w.undo(filters("a", "a1"))
		w.advance(2 * time.Minute)
		w.expectAnnouncers("a1")
		w.expectAlarms()
		w.expectOutages(1, failoverBound)
	})
}

func TestMissingProbesCauseNoMoveAndNoAlarm(t *testing.T) {
	setups := []setup{{Loss: 0.05}}
	for _, f := range firewalls {
		setups = append(setups, setup{Firewall: f})
	}
	for _, s := range setups {
		scenario(t, s, []policy{plainBGP}, func(w *world) {
			w.apply(drain("site:a"))
			w.advance(3 * time.Second)
			for range 60 {
				w.expectAnnouncers("b1")
				w.expectAlarms()
				w.advance(time.Second)
			}
			w.expectMoves(1)
		})
	}
}

func TestNewFirewallCausesNoBackup(t *testing.T) {
	for _, f := range []firewall{atHosts, atRouters} {
		scenario(t, setup{}, []policy{plainBGP}, func(w *world) {
			w.Firewall = f
			w.advance(time.Minute)
			w.expectAnnouncers("a1")
			w.expectAlarms()
			w.apply(drain("site:a"))
			w.advance(time.Minute)
			w.expectAnnouncers("b1")
			w.expectMoves(1)
		})
	}
}

func TestGuardedWithdrawalIsUndoneAfterAReload(t *testing.T) {
	scenario(t, setup{}, fastPolicies, func(w *world) {
		w.reorder(t, "b1, b2")
		w.advance(3 * time.Minute)
		w.expectAnnouncers("a1", "b1")
		w.expectOutages(1, guardBound)
		w.expectAlarms(control.AlarmHandoverBlocked)
	}, filters(wanRouter, "b1"), filters(wanRouter, "b2"))
}

func TestNewFirewallBetweenSitesCanBeAccepted(t *testing.T) {
	scenario(t, setup{}, fastPolicies, func(w *world) {
		w.Firewall = betweenSites
		w.advance(time.Minute)
		w.expectAnyAlarm()
		w.override("forget-paths", "cluster", "", true)
		w.advance(time.Minute)
		w.override("forget-paths", "cluster", "", false)
		w.advance(2 * time.Minute)
		w.expectAnnouncers("a1")
		w.expectAlarms()
		w.expectOutages(w.movePenalty())
	})
}
