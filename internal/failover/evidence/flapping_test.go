package evidence

import (
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
)

// longestGap is how long gossip or probes may stay away because of one gap, with the default loss_time.
const longestGap = 4*time.Second + timing.Rejoin

func TestOtherSiteCanServe(t *testing.T) {
	onlyB1 := inTurn(steady("b1"), says("b2", unhealthy))
	check(t, func(w *world) bool { return w.tried.MayLeaveSiteFor(control.SignUnsteadyRouters) },
		when("a node there is fit", true, onlyB1),
		when("… and has just gone silent", true, onlyB1, dies("b1"), wait(longestGap-time.Millisecond)),
		when("… and stays silent", false, onlyB1, dies("b1"), wait(longestGap)),
	)
}

func TestIsCutOffFromAnnouncers(t *testing.T) {
	check(t, (*world).isCutOffFromAnnouncers,
		when("probes get to the announcer", false, steady("b1"), uplinkUp("b1")),
		when("they are lost for one gap", false, steady("b1"), uplinkDown("b1"), wait(longestGap-time.Millisecond)),
		when("they stay lost", true, steady("b1"), uplinkDown("b1"), wait(longestGap)),
		when("the announcer is in this site", false, steady("a2"), uplinkDown("a2"), wait(longestGap)),
	)
}

func TestStaleRouteHidesFitNodeUntilItExpires(t *testing.T) {
	silentBesideFitNode := inTurn(steady("a2"), announces("b1"), uplinkUp("b1"), dies("a2"))
	check(t, (*world).StaleRouteHidesFitNode,
		when("the active node has gone silent", true, silentBesideFitNode),
		when("the routers' hold time has passed", false, silentBesideFitNode, wait(10*time.Minute)),
	)
}
