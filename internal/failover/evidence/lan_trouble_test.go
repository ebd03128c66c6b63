package evidence

import (
	"testing"
	"time"

	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
)

func TestLANIsInTrouble(t *testing.T) {
	all := port80.With(pathprobe.Echo())
	served := inTurn(steady("a2"), connect("a2"))
	vipIsLost := pathLost(pathprobe.ServiceResult{Lost: all})
	gateway := func(result pathprobe.Result) step {
		return func(w *world) {
			w.net.ApplyGatewayProbe(pathprobe.Target{Kind: pathprobe.GatewayToSite, VIP: firstVIP()}, result)
		}
	}
	gatewayWorks := gateway(pathprobe.Result{Nodes: []string{"a1"}})
	gatewayFails := gateway(pathprobe.Result{Lost: true})
	routesGo := func(w *world) { w.net.WayOut(firstVIP()).Routes = observed.Gap{Began: w.node.Now} }
	check(t, (*world).LANIsInTrouble,
		when("all is well", false, served, gatewayWorks),
		when("only the VIP is lost", false, served, vipIsLost),
		when("the gateway fails", true, served, gatewayWorks, gatewayFails),
		when("… and is replaced", false, served, gatewayWorks, gatewayFails, gatewayWorks),
		when("the OSPF routes go", true, with(viaKernel), served, wait(time.Second), routesGo),
		when("the router stalls", true, served, says("a3", losing), newFirewall, vipIsLost),
		when("… but a neighbour reaches the VIP", false, served, says("a3", reaching("a2")), newFirewall, vipIsLost),
	)
}

func TestNeighbourMustSuspectForAMomentToClearTheRouters(t *testing.T) {
	routesGo := func(w *world) { w.net.WayOut(firstVIP()).Routes = observed.Gap{Began: w.node.Now} }
	inGap := inTurn(with(viaKernel), active, wait(time.Second), routesGo)
	blamesRouters := func(w *world) bool { return w.LANFault() != "" }
	check(t, blamesRouters,
		when("the OSPF routes go", true, inGap),
		when("a neighbour's probes return one by one", true, inGap, says("a2", suspects), wait(timing.LossConfirm-time.Millisecond)),
		when("its suspicion lasts", false, inGap, says("a2", suspects), wait(timing.LossConfirm)),
	)
}
