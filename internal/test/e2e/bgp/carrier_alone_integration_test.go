//go:build integration

package bgp

import (
	"regexp"
	"strings"
	"testing"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// The hold time is 9 s, gossip stays up and the router advertises nothing to the hosts,
// so only the link state can cause a failover in time.
func TestCarrierLossEndsSessions(t *testing.T) {
	t.Parallel()
	p := startBGPPair(t, pairSetup{router: func(text string) string {
		return regexp.MustCompile(`\S+ \S+ out\n`).ReplaceAllString(text, "route-map NOTHING out\n") + "route-map NOTHING deny 10\n"
	}})
	lab.Measure(t, func() []string {
		defer p.Heal("router:eth1")
		outage := labcluster.OutageDuring(p.Lab, "client", "lb1", "lb2", func() {
			p.WaitFor("a single route at the router", networkUp, func() bool { return len(p.Node("router").FRRBGP("10.255.0.10/32")) == 1 })
			p.Cut("router:eth1")
		})
		for _, n := range p.MustStatus(p.Node("lb1")).Neighbours {
			if n.Established || !strings.HasPrefix(n.Why, "carrier lost on eth1") {
				t.Errorf("session with %s is %s (%s), want it down for loss of carrier", n.Name, n.State, n.Why)
			}
		}
		return labcluster.CheckOutage(t, "carrier loss", outage, labcluster.FailureOutage)
	})
	labcluster.OutageDuring(p.Lab, "client", "", "lb1", func() {}) // the sessions and the service return
}
