package cli

import (
	"slices"
	"strings"

	"rhid/internal/sys/prose"
	"rhid/services"
)

// This file prints how long clients would wait after each kind of fault.

// printOutageEstimates shows each distinct estimate of the outage once, with the services that it applies to. Estimates that
// differ only in the name of their health check count as one, unless the output is wide.
func printOutageEstimates(w page, effects []services.Effect) {
	type estimate struct {
		services.Recovery

		names []string
	}
	var estimates []*estimate
	byTimers := map[services.Recovery]*estimate{}
	for _, e := range effects {
		if e.Recovery == nil {
			continue
		}
		timers := *e.Recovery
		if !w.wide() {
			_, caveat, _ := strings.Cut(timers.FailedCheck.DetectedBy, "; ")
			timers.FailedCheck.DetectedBy = "each service's health check" + prefixed("; ", caveat)
		}
		shared := byTimers[timers]
		if shared == nil {
			shared = &estimate{Recovery: *e.Recovery}
			byTimers[timers] = shared
			estimates = append(estimates, shared)
		}
		if shared.Recovery != *e.Recovery {
			shared.Recovery = timers
		}
		if !slices.Contains(shared.names, e.Service) {
			shared.names = append(shared.names, e.Service)
		}
	}
	for _, shared := range estimates {
		w.say("expected outage of %s at a client:", prose.List(shared.names, maxListedRows))
		if shared.ProxyExit == (services.Outage{}) {
			printOutage(w, "failed health check", shared.FailedCheck)
		} else {
			printOutage(w, "proxy exits", shared.ProxyExit)
			printOutage(w, "hung proxy or failed health check", shared.FailedCheck)
		}
		if silent := shared.SilentServers; silent != (services.Outage{}) {
			w.say("  servers fail: up to %.1f s if they refuse connections and %.1f s if they do not answer, noticed by %s%s",
				float64(shared.RefusingServers.TotalMS)/1000, float64(silent.TotalMS)/1000,
				silent.DetectedBy, prefixed("; to shorten it: ", silent.Advice))
		}
		printOutage(w, "unreachable host", shared.SilentHost)
		if shared.AfterMoveMS > 0 {
			w.say("  just after another move: up to %.1f s more, because OSPF routers drop an update that follows sooner (kernel.spacing)",
				float64(shared.AfterMoveMS)/1000)
			w.say("  not included: the routers' own SPF delay, up to 10 s if they drop an LSA, and up to 20 s if FRR rejects a route " +
				"that returns within a minute from a host with FRR before 8.4, without read-back, or after a reboot; " +
				"faster timers on the routers shorten these")
		}
	}
}

// printNetworkOutages gives a bound only for the faults that a move can cure for some service, and names the services for which none can.
func printNetworkOutages(w page, n *services.NetworkOutages, effects []services.Effect) {
	inOneSite, allInOneSite := servicesWhere(effects, func(e *services.Effect) bool { return e.InOneSite })
	switch {
	case n == nil:
	case *n == services.NetworkOutages{}:
		w.say("cluster.path_probes is off, so a black hole or a refused route lasts until you act")
	default:
		printProbedOutages(w, n, effects, !allInOneSite)
	}
	if inOneSite != nil {
		w.say("no other site can take over %s, so these last until they are repaired: a lost site, a router or gateway that forwards "+
			"nothing, and the failure of servers that all its nodes use", prose.List(inOneSite, maxListedRows))
	}
}

func printProbedOutages(w page, n *services.NetworkOutages, effects []services.Effect, hasSecondSite bool) {
	withoutPorts, allLackPorts := servicesWhere(effects, func(e *services.Effect) bool { return e.LacksPorts })
	blackHoles := []string{"black hole", "refused route"}
	intermittent := "intermittent fault"
	if !allLackPorts {
		blackHoles = append(blackHoles, "lost flows")
		intermittent += ", or one at one port"
	}
	if hasSecondSite {
		blackHoles = append(blackHoles, "lost site")
	}
	if hasSecondSite && !allLackPorts {
		intermittent += " or a site's last node"
	}
	last := len(blackHoles) - 1
	w.say("expected outage after a fault of the network, which the probes notice:")
	w.say("  %s or %s: up to %.1f s", strings.Join(blackHoles[:last], ", "), blackHoles[last], float64(n.BlackHoleMS)/1000)
	if n.StalledRouterMS > 0 {
		w.say("  router or gateway that forwards nothing: up to %.1f s", float64(n.StalledRouterMS)/1000)
	}
	w.say("  %s: up to %.1f s", intermittent, float64(n.IntermittentMS)/1000)
	if withoutPorts != nil {
		w.say("  no ports or udp_ports are listed for %s: there, lost flows and a fault at one port or a site's last node last until you act",
			prose.List(withoutPorts, maxListedRows))
	}
	w.say("  a fault that no move cures, or that no node sees, lasts until you act")
}

// servicesWhere returns the services that have an estimate and pass a test, and whether all with an estimate pass it.
func servicesWhere(effects []services.Effect, test func(*services.Effect) bool) (names []string, areAll bool) {
	areAll = true
	for i := range effects {
		switch e := &effects[i]; {
		case e.Recovery == nil:
		case !test(e):
			areAll = false
		case !slices.Contains(names, e.Service):
			names = append(names, e.Service)
		}
	}
	return names, areAll
}

func printOutage(w page, fault string, o services.Outage) {
	w.say("  %s: up to %.1f s, noticed by %s%s", fault, float64(o.TotalMS)/1000, o.DetectedBy, prefixed("; to shorten it: ", o.Advice))
}
