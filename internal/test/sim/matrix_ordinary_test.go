package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// This file has the events of an ordinary day in the reference deployment, on which rhid must do nothing.

const (
	ordinaryFamily = "ordinary"

	// harmsOrdinaryDay is the family's own failure: a move, a lost terminal or a critical alarm.
	harmsOrdinaryDay Failure = "harms-ordinary-day"
)

// ordinaryEvent is something that ends by itself, and that no node should act on.
type ordinaryEvent struct {
	name, actions string
	policy        Policy // the only one that has the event, if set
	lossTime      time.Duration

	// restartsProxies allows moves within the site, and two resets of each terminal.
	restartsProxies bool
}

func ordinaryEvents(nodes []string) []ordinaryEvent {
	events := []ordinaryEvent{
		{name: "some-packets-lost@all", actions: "lose-packets 0.03 70s"},
		{name: "many-packets-lost@all", actions: "lose-packets 0.2 10s"},
		{name: "health-page-stalls@all", actions: "stall-health-page all 12s"}, // The proxy's first check of a busy server takes 8 s.
		{name: "scanners@all", actions: "strangers scanners\nwait 60s\nundo strangers scanners"},
		{name: "clients-vanish@wan", actions: "lose-way-back 9s"},
		{name: "servers-restart-unchecked@all", actions: "fail-behind-proxy refused all 1500ms"}, // The clients' retries succeed.
		{name: "clients-reconnect@a1", actions: "black-hole full a1\nwait 1500ms\nundo black-hole full a1"},
		{name: "router-pauses@b~3s", actions: "stall-router b 3s"},
	}
	for _, gap := range []string{"600ms", "800ms", "1s"} {
		events = append(events, ordinaryEvent{name: "line-goes-silent@all~" + gap, actions: "silence-line " + gap})
		for _, pause := range []string{"2s", "5s"} {
			flap := fmt.Sprintf("flap %s %s silence-line", gap, pause)
			events = append(events, ordinaryEvent{
				name: fmt.Sprintf("line-keeps-going-silent@all~%s,%s", gap, pause), actions: flap + "\nwait 150s\nundo " + flap,
			})
		}
	}
	for _, site := range []string{"a", "b"} {
		for _, gap := range []string{"1s", "3s", "3.6s", "3.9s"} {
			events = append(events,
				ordinaryEvent{name: "gateway-fails-over@" + site + "~" + gap, actions: "lose-gateway " + site + " " + gap, policy: PlainBGP},
				ordinaryEvent{name: "lan-routes-return@" + site + "~" + gap, actions: "lose-lan-routes " + site + " " + gap, policy: HostOSPF})
		}
		events = append(events, ordinaryEvent{ // HSRP's default timers
			name: "gateway-fails-over@" + site + "~10s", actions: "lose-gateway " + site + " 10s", policy: PlainBGP, lossTime: 6 * time.Second,
		})
	}
	backwards := slices.Clone(nodes)
	slices.Reverse(backwards)
	for _, order := range [][]string{nodes, backwards} {
		for _, pause := range []string{"2s", "20s"} {
			event := ordinaryEvent{name: fmt.Sprintf("proxies-restart-from@%s~%s", order[0], pause), restartsProxies: true}
			for _, node := range order {
				event.actions += fmt.Sprintf("exit-proxy %s 300ms\nwait %s\n", node, pause)
			}
			events = append(events, event)
		}
	}
	return events
}

// ordinaryCases has each event with one active node and with one in each site, with both protocols, and with busy and quiet clients.
func ordinaryCases() (cases []*matrixCase) {
	for _, world := range withBothProtocols(plainReference, perSiteReference) {
		for _, event := range ordinaryEvents(world.nodes()) {
			// If the other site announces too, the routers themselves take the clients there while a LAN has no routes.
			isRerouted := event.policy == HostOSPF && world.Service != ""
			if isRerouted || (event.policy != "" && event.policy != world.policy) {
				continue
			}
			for _, traffic := range []string{"busy", "quiet"} {
				c := world.newCase(traffic, fault{name: event.name, begin: strings.TrimSpace(event.actions)})
				c.setup.Loss = 0
				c.setup.Timers.LossTime = event.lossTime
				c.ordinary = &event
				cases = append(cases, c)
			}
		}
	}
	return cases
}

// ordinaryAccessListCases repeats the ordinary day behind routers that have always dropped some probes, or all but the service probes.
func ordinaryAccessListCases() (cases []*matrixCase) {
	for _, list := range []struct {
		firewall   Firewall
		management bool // Gossip has its own network.
	}{{AtRouters, false}, {OnlyServicePorts, false}, {OnlyServicePorts, true}, {AtVIPs, false}} {
		for _, c := range ordinaryCases() {
			isRouterEvent := c.faults[0].strikes("a~3s", "b~3s")
			c.sampled = (isRouterEvent && strings.HasPrefix(c.world, "reference/") && strings.HasSuffix(c.world, "/busy")) || c.seed%30 == 0
			c.world += "/access-list-" + string(list.firewall)
			if list.management {
				c.world += ",management-gossip"
			}
			c.setup.Firewall = list.firewall
			c.setup.InBandGossip = !list.management
			cases = append(cases, c)
		}
	}
	return cases
}

// watch checks the clients and the alarms at every sample, until the run ends.
func (e *ordinaryEvent) watch(w *World) {
	w.after(sampleInterval, func() { e.watch(w) })
	for _, c := range w.clients {
		home := c.visited[0]
		allowedResets := 0
		if e.restartsProxies {
			allowedResets = 2
		}
		isAway := func(h *Host) bool { return h != home && (!e.restartsProxies || h.Site != home.Site) }
		if slices.ContainsFunc(c.visited, isAway) || c.resets > allowedResets {
			w.record(harmsOrdinaryDay, NoException, "%s has gone to %v, and has been reset %d times", c, c.visited, c.resets)
		}
	}
	if alarm := w.VIPs[0].findAlarm(isCritical); alarm != nil {
		w.record(harmsOrdinaryDay, NoException, "%s raises %s: %s", alarm.Node, alarm.Code, alarm.Detail)
	}
}

// TestOrdinaryDay runs the whole family. It does not ask the list of known failures, so no failure can be accepted there.
func TestOrdinaryDay(t *testing.T) {
	runCases(t, allCases(ordinaryFamily), func(id caseID, findings []Finding) bool {
		if failuresOf(findings) != nil {
			t.Errorf("%s\n\t%v", id, findings)
		}
		return failuresOf(findings) == nil
	})
}
