package demo

import (
	"net/netip"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/internal/config"
	"rhid/internal/operate/setup/starter"
)

// TestTimersAreThoseOfInit keeps the demo's claim true: only the fail-back delay and the damping differ from `rhid init`.
func TestTimersAreThoseOfInit(t *testing.T) {
	l := newLayout(10, privateDir)
	l.ServicePort = 8080
	l.WebPort = 9152
	text, err := l.configuration()
	if err != nil {
		t.Fatal(err)
	}
	got := parse(t, text)

	setup := starter.Setup{
		Service: service, Vendor: "frr", RouterASN: routerASN, ASN: nodeASN,
		Routers: []netip.Addr{l.Sites[0].Router}, VIPs: []netip.Prefix{l.vipPrefix()}, Ports: []uint16{l.ServicePort},
	}
	for _, n := range l.nodes() {
		setup.Nodes = append(setup.Nodes, starter.Node{Name: n.Name, Address: n.Address})
	}
	files, err := setup.Files()
	if err != nil {
		t.Fatal(err)
	}
	want := parse(t, files[0].Content)

	want.Services[0].Failback.Delay = failbackDelay
	want.Services[0].Damping.Penalty = 0
	want.Cluster.KeyFile = got.Cluster.KeyFile
	want.Cluster.StateDir = got.Cluster.StateDir
	timers := func(c *config.Config) []any {
		return []any{c.Cluster, c.BGP, c.Stop, c.VIP, c.Sites[0].Routers[0].BFD, c.Services}
	}
	everyField := cmp.Exporter(func(reflect.Type) bool { return true })
	if diff := cmp.Diff(timers(want), timers(got), everyField, cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{})); diff != "" {
		t.Errorf("(-rhid init +demo):\n%s", diff)
	}
}

func parse(t *testing.T, text string) *config.Config {
	t.Helper()
	cfg, err := config.Parse(configName, []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}
