//go:build integration

package bgp

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

func TestAcceptedRoutesAreNotRefused(t *testing.T) {
	t.Parallel()
	for name, setup := range map[string]pairSetup{
		"next_hop6": {nextHop6: true},
		"local_asn": {session: "local_asn: 65020,"},
		"BMP for IPv4 only": {nextHop6: true, router: func(text string) string {
			return strings.ReplaceAll(text, "bmp monitor ipv6", "! bmp monitor ipv6")
		}},
		"local-as": {service: "announcers: 2, metric: {step: 0}, prepend: 0,", router: func(text string) string {
			text = strings.ReplaceAll(text, "router bgp 65000", "router bgp 64999")
			return regexp.MustCompile(`( neighbor \S+) remote-as 65010\n`).ReplaceAllString(text, "$0$1 local-as 65000\n")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			startBGPPair(t, setup).drainWithoutRefusal()
		})
	}
}

func (p *bgpPair) drainWithoutRefusal() {
	p.t.Helper()
	lab.Measure(p.t, func() []string {
		defer p.Node("lb2").Rhid("undrain", "node:lb1")
		return labcluster.CheckOutage(p.t, "drain", labcluster.OutageDuring(p.Lab, "client", "", "lb2", func() {
			<-time.After(2 * pairAcceptTimeout) // no refusal may come
			p.Node("lb2").Rhid("drain", "node:lb1", "--wait", "15s")
		}), labcluster.PlannedOutage)
	})
	for _, host := range []string{"lb1", "lb2"} {
		if events := p.Node(host).Rhid("events", "--service", "atm", "-o", "json"); strings.Contains(events, "route-refused") {
			p.t.Errorf("%s took a route for refused:\n%s", host, p.Node(host).Rhid("events", "--service", "atm"))
		}
	}
}
