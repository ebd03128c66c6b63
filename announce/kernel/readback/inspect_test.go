package readback

import (
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

const (
	ospfdInterfaces = `eth1 is up
  Transmit Delay is 1 sec, State DROther, Priority 0
  Timer intervals configured, Hello 10s, Dead 40s, Wait 40s, Retransmit 5
eth2 is down
  OSPF is enabled, but not running on this interface
`
	ospf6dInterfaces = `eth1 is up, type BROADCAST
  State DROther, Transmit Delay 1 sec, Priority 0
   Hello 10(3.1), Dead 40, Retransmit 5
eth2 is down, type BROADCAST
lo is up, type LOOPBACK
   OSPF not enabled on this interface
`
	birdInterfaces = "ospf1:\nInterface eth1 (IID 0)\n\tType: broadcast\n\tState: DROther\n\tHello timer: 10\n\tDead timer: 40\n" +
		"Interface eth2 (IID 0)\n\tState: Loopback"
)

func TestInterfacesAndNeighboursOfEachDaemon(t *testing.T) {
	want := []Interface{
		{
			Name: "eth1", Broadcast: true, Hello: 10 * time.Second, Dead: 40 * time.Second,
			Neighbours: []Neighbour{{ID: netip.MustParseAddr("10.1.0.2"), State: StateTwoWay}},
		},
		{Name: "eth2", Down: true},
	}
	for row, got := range map[string][]Interface{
		"10.1.0.2  0 2-Way/DROther  5.1s  34.8s 10.1.0.2  eth1:10.1.0.1  0 0 0": parseFRRInterfaces(ospfdInterfaces),
		"10.1.0.2  0  00:00:34  Twoway/DROther  00:00:05 eth1[DROther]":         parseFRRInterfaces(ospf6dInterfaces),
		"10.1.0.2\t  0\t2-Way/Other\t34.8\teth1  fe80::2":                       parseBIRDInterfaces(strings.Split(birdInterfaces, "\n")),
	} {
		addNeighbours(got, []string{"Neighbor ID Pri State", row})
		address := netip.Addr{} // ospf6d's table has none
		for _, shown := range []string{"10.1.0.2", "fe80::2"} {
			if strings.Contains(row, " "+shown) {
				address = netip.MustParseAddr(shown)
			}
		}
		want[0].Neighbours[0].Address = address
		if diff := cmp.Diff(want, got, cmpopts.EquateComparable(netip.Addr{})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", row, diff)
		}
	}
}

func FuzzInspection(f *testing.F) {
	for _, seed := range []string{birdState, ospfdInterfaces, ospf6dInterfaces, birdInterfaces + "\n10.1.0.2 1 Full/DR eth1 up"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		lines := strings.Split(text, "\n")
		interfaces := append(parseFRRInterfaces(text), parseBIRDInterfaces(lines)...)
		addNeighbours(interfaces, lines)
		setAreaTypes(interfaces, parseBIRDAreas(lines))
		parseFRRPointToPointLinks(text)
		topology := parseBIRDTopology(lines)
		in := Instance{RouterID: topology.self, Interfaces: interfaces, Networks: append(topology.networks, parseFRRNetworks(text)...)}
		in.hasOnlyUnlinked()
		hasBFDSessionUp(withChannel(lines, channelIPv4), false)
		for _, i := range interfaces {
			if i.Dead < 0 {
				t.Errorf("%+v has a negative dead interval", i)
			}
		}
	})
}

func TestNoAdjacencyFromTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &daemon{adjacencies: strings.Replace(neighbours(0), "Full", "2-Way", 1)}
		r, answer := startReadback(t, d)
		if a, alone := answer(), r.Alone(); a.Full != 0 || len(alone) != 0 {
			t.Errorf("while the adjacency may still form: %+v, %+v", a, alone)
		}
		if unready := r.Unready(); len(unready) != 1 {
			t.Errorf("unready while the adjacency may still form: %+v", unready)
		}
		<-time.After(adjacencySetupTime + 1500*time.Millisecond)
		if alone := r.Alone(); len(alone) != 1 || alone[0].Reason != NeverAdjacent {
			t.Errorf("afterwards: %+v", alone)
		}
		d.set(func() { d.adjacencies = neighbours(0) })
		<-time.After(2 * time.Second)
		if alone := append(r.Alone(), r.Unready()...); len(alone) != 0 {
			t.Errorf("with an adjacency: %+v", alone)
		}
	})
}

func TestUnlinkedAdjacencyIsAFaultAfterItsSetupTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var linked atomic.Bool
		var inspections atomic.Int32
		r, answer := startReadback(t, &daemon{inspect: func(in *Instance, _ *conn) error {
			inspections.Add(1)
			in.RouterID = netip.MustParseAddr("10.1.0.1")
			in.Interfaces = []Interface{{PointToPoint: true, Neighbours: []Neighbour{{State: StateFull, PointToPoint: linked.Load()}}}}
			return nil
		}})
		<-time.After(linkSetupTime - time.Second)
		if alone := r.Alone(); len(alone) != 0 {
			t.Errorf("while the LSAs may still come: %+v", alone)
		}
		<-time.After(2 * linkCheckInterval)
		if a, alone := answer(), r.Alone(); !a.Unlinked || len(alone) != 1 || alone[0].Reason != Unlinked {
			t.Errorf("afterwards: %+v, %+v", a, alone)
		}
		linked.Store(true)
		<-time.After(2 * linkCheckInterval)
		inspections.Store(0)
		<-time.After(linkSetupTime)
		if alone := r.Alone(); len(alone) != 0 || inspections.Load() != 0 {
			t.Errorf("at rest: %+v, and %d inspections", alone, inspections.Load())
		}
	})
}
