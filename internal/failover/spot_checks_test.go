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

func watchingRig(t *testing.T, settings ...string) *rig {
	t.Helper()
	return restingRig(t, threeNodes(atm("self, peer", settings...)), Options{PathProbes: true, ClientWatch: true})
}

// peerProbes has the peer report that its probes reach this node.
func (r *rig) peerProbes(path cluster.Path) Event {
	path.VIP = atmVIP
	path.Nodes = []string{"self"}
	state := healthyStandby()
	state.Paths = []cluster.Path{path}
	return r.says("peer", "atm", state)
}

func TestOnlyPortsWithoutProbesAreLookedAt(t *testing.T) {
	look := func(ports ...clientwatch.Port) clientwatch.Request {
		return clientwatch.Request{Mode: clientwatch.Look, Ports: ports}
	}
	verified := cluster.Path{Service: cluster.ServiceVerified}
	for name, tt := range map[string]struct {
		settings string
		probes   cluster.Path
		want     clientwatch.Request
	}{
		"the probes connect": {"ports: [443, 8583]", verified, clientwatch.Request{}},
		"no ports":           {"scope: cluster", cluster.Path{}, clientwatch.Request{}},
		"they never passed":  {"ports: [443]", cluster.Path{}, look(clientwatch.Port{Number: 443})},
		"one port is silent": {
			"ports: [443, 8583]", cluster.Path{Service: cluster.ServiceAnswers, Unanswered: []uint16{8583}}, look(clientwatch.Port{Number: 8583}),
		},
		"UDP": {"ports: [53], udp_ports: [53]", verified, look(clientwatch.Port{Number: 53, UDP: true})},
	} {
		r := watchingRig(t, tt.settings)
		r.send(r.peerProbes(tt.probes), ProbesChanged{{VIP: atmVIP}: {Nodes: []string{"self"}, Service: pathprobe.ServiceResult{Received: true}}})
		r.wait(2 * time.Second)
		r.equal(name, r.watched[atmVIP], tt.want)
	}
}

func TestFailingClientsAloneMoveNothing(t *testing.T) {
	r := watchingRig(t, "ports: [443]")
	dropped := map[clientwatch.Port]clientwatch.PortReport{{Number: 443}: {Failed: 50, Ignored: true}}
	for range 60 {
		r.send(ClientsObserved{atmVIP: {Ports: dropped}})
		r.wait(time.Second)
	}
	state := r.published("atm")
	r.wantCode("atm", services.CodeHealthy)
	r.equal("announcing", state.Announcing, true)
	r.equal("the rules' verdicts", len(state.Clients), 0)
	r.equal("the spot check", state.SpotChecks[0].Verdict, cluster.ClientsFailing)

	r.send(r.reload(threeNodes(atm("self, peer", "ports: [443]"), pos("self, peer"))))
	r.equal("the spot check after a reload", r.published("atm").SpotChecks[0].Verdict, cluster.ClientsFailing)
	r.equal("the mode after a reload", r.watched[atmVIP].Mode, clientwatch.Look)

	r.send(r.reload(threeNodes(atm("self, peer"))))
	r.equal("the spot check without ports", r.published("atm").SpotChecks[0].Verdict, cluster.ClientsFailing)
	r.wait(2 * time.Minute)
	r.equal("the spot checks after the last client", len(r.published("atm").SpotChecks), 0)
	r.wait(15 * time.Minute)
	r.equal("the mode without ports, listeners and clients", r.watched[atmVIP].Mode, clientwatch.Off)
}

func TestNewServiceIsNoOutageBeforeItsFirstChecks(t *testing.T) {
	r := watchingRig(t)
	r.send(r.reload(threeNodes(atm("self, peer"), pos("peer, self"))), r.checksAre("app", checks.Up))
	r.wait(5 * time.Second)
	r.equal("short before the peer's first check", !r.Service("pos").Short.IsZero(), false)
	r.send(r.says("peer", "pos", peerState(services.Out, services.CodeCheckDown)), r.checksAre("app", checks.Down))
	r.wait(5 * time.Second)
	r.equal("short once the checks have failed", !r.Service("pos").Short.IsZero(), true)
}
