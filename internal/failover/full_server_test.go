package failover

import (
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

func TestCheckThatSaysFullCountsLikeAFullQueue(t *testing.T) {
	for name, tt := range map[string]struct {
		full bool
		seen clientwatch.PortReport
		want services.Code
	}{
		"the server is not full":    {false, clientwatch.PortReport{Failed: 2, Ignored: true, Working: 6}, services.CodeSteppedDown},
		"it is full":                {true, clientwatch.PortReport{Failed: 2, Ignored: true, Working: 6}, services.CodeHealthy},
		"clients wait in its queue": {true, clientwatch.PortReport{Failed: 2, Ignored: true, Waiting: 9}, services.CodeHealthy},
		"its terminals fail too":    {true, clientwatch.PortReport{Failed: 2, Ignored: true, Stalled: 6}, services.CodeSteppedDown},
	} {
		t.Run(name, func(t *testing.T) {
			r := restingRig(t, threeNodes(atm("self, peer", "ports: [443]")), Options{PathProbes: true, ClientWatch: true})
			verdict := r.checksAre("web", checks.Up)
			verdict[0].Degraded = tt.full
			verdict[0].Full = tt.full
			r.send(verdict, probesReach("self"), r.says("peer", "atm", missesSelf()))
			ports := map[clientwatch.Port]clientwatch.PortReport{{Number: 443}: tt.seen}
			senders := map[clientwatch.Port]clientwatch.Senders{{Number: 443}: clientwatch.Clients | clientwatch.Probes}
			for end := r.node.Now.Add(5 * time.Second); r.node.Now.Before(end); r.wait(clientwatch.Interval) {
				r.send(r.WithFullServers(clientwatch.Reports{atmVIP: {Packets: true, Connections: true, Ports: ports, Senders: senders}}))
			}
			r.wantCode("atm", tt.want)
		})
	}
}

func TestHandshakesAtAFullServerServeNobody(t *testing.T) {
	r := watchingRig(t, "ports: [443]")
	received := ProbesChanged{{VIP: atmVIP}: {Nodes: []string{"self"}, Service: pathprobe.ServiceResult{Received: true}}}
	r.send(r.peerProbes(cluster.Path{Service: cluster.ServiceVerified}), received)
	full := r.checksAre("web", checks.Up)
	full[0].Degraded = true
	full[0].Full = true
	r.send(full)
	for range 5 {
		r.wait(time.Second)
		handshakes := map[clientwatch.Port]clientwatch.PortReport{{Number: 443}: {Completed: 3}}
		r.send(r.WithFullServers(clientwatch.Reports{atmVIP: {Ports: handshakes}}))
	}
	state := r.published("atm")
	r.equal("announcing", state.Announcing, true)
	r.equal("the verdict", state.SpotChecks[0].Verdict, cluster.ClientsOverloaded)
	r.equal("the symptom", state.SpotChecks[0].Symptom, cluster.SymptomFull)

	r.send(r.checksAre("web", checks.Up))
	r.equal("the spot checks with room", len(r.published("atm").SpotChecks), 0)
}
