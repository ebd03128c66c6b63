package sim

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// rightCauses has the alarms that may lead after a fault. A node that is not affected may have none.
func rightCauses(fault string) []string {
	const movedAway = "stepped-down"
	kind, subject, _ := strings.Cut(fault, "@")
	if subject == "all" {
		return strings.Fields(map[string]string{
			"service-fails": "no-holder all-down", "ports-dropped": "clients-failing", "no-second-listener": "clients-failing",
			"probes-refused": "probes-filtered", "path-probes-dropped": "probes-filtered", "gossip-lost": "node-dead isolated",
		}[kind])
	}
	return strings.Fields(map[string]string{
		"crash": "node-dead", "daemon-paused": "node-dead", "host-frozen": "node-dead", "site-gossip-lost": "node-dead",
		"link-silent": "node-dead cannot-serve", "uplink-cut": "node-dead route-gone", "uplink-silent": "node-dead route-gone",
		"service-fails": "cannot-serve", "site-service-fails": "cannot-serve", "session-lost": "cannot-serve", "speaker-hangs": "cannot-serve",
		"router-drops-vip": movedAway, "host-drops-vip": movedAway, "host-drops-vip-10s": movedAway, "new-connections-dropped": movedAway,
		"no-listener": movedAway, "no-second-listener": movedAway,
		"router-stalls-3s": movedAway + " route-gone", // a partition, unless the active node is alone in its site
		"probes-refused":   "probes-filtered", "own-probes-dropped": "probes-filtered",
		"route-filtered": "route-refused route-gone stepped-down no-standby few-holders", "wan-filter": "route-gone", "stop": "few-holders",
	}[kind])
}

// The matrix's oracle checks that no alarm is critical while every client is served.
func TestSingleFaultHasOneLeadingAlarm(t *testing.T) {
	t.Parallel()
	for _, c := range singleCases() {
		cluster, policy, _ := strings.Cut(c.world, "/")
		if os.Getenv(wholeMatrixVariable) == "" && (policy != string(PlainBGP) || (cluster != "pair" && cluster != "fail-open")) {
			continue
		}
		t.Run(c.id(false).String(), func(t *testing.T) {
			t.Parallel()
			c.checkLeadingAlarms(t)
		})
	}
}

func (c *matrixCase) checkLeadingAlarms(t *testing.T) {
	t.Helper()
	w, err := c.start(newEngines)
	if err != nil {
		t.Fatal(err)
	}
	if err := (&Script{World: w, setup: c.setup}).runActions(c.faults[0].begin); err != nil {
		t.Fatal(err)
	}
	w.Advance(30*time.Second + w.slowness())
	for _, h := range w.Hosts {
		if w.stateOf(h) != "" || c.faults[0].name == "link-silent@"+h.Name { // only a whole daemon knows that it is cut off
			continue
		}
		leading := leadingCodes(w.driver.Alarms(h), h.Name)
		right := rightCauses(c.faults[0].name)
		if (strings.HasSuffix(c.world, "/terminals") && strings.HasPrefix(c.faults[0].name, "new-connections")) ||
			(strings.HasSuffix(c.world, "/one-port") && strings.HasPrefix(c.faults[0].name, "no-second")) { // no client meets the fault
			right = []string{control.AlarmProbesFiltered, control.AlarmPortRefused, control.AlarmCannotServe}
		}
		if len(leading) > 1 || (len(leading) == 1 && !slices.Contains(right, leading[0])) {
			t.Errorf("%s: %s leads with %v, want one of %v", c.id(false), h, leading, right)
		}
	}
}

func leadingCodes(alarms []control.Alarm, node string) (codes []string) {
	control.LinkAlarms(alarms, node)
	for _, a := range alarms {
		if a.Follows == "" && !slices.Contains(codes, a.Code) {
			codes = append(codes, a.Code)
		}
	}
	return codes
}
