package dns

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/observe/addressprobe"
	"rhid/internal/observe/pathprobe"
)

// threeSites has two nodes in the site that probes. Only IPv4 has name servers.
const threeSites = `
cluster: {insecure: true}
sites: [{name: a}, {name: b}, {name: c}]
nodes:
  - {name: self, site: a, address: 10.1.0.1}
  - {name: a2, site: a, address: 10.1.0.2}
  - {name: b1, site: b, address: 10.2.0.1}
  - {name: c1, site: c, address: 10.3.0.1}
services: [{name: web, order: [self, a2, b1, c1], check: {type: tcp}, servers: {addresses: ["self:443"]}}]
dns:
  zones:
    - zone: example
      nameservers: {ns1: [192.0.2.53], ns2: [198.51.100.53]}
      names:
        - name: www
          services: [web]
          answers:
            - {address: 192.0.2.1, site: a}
            - {address: 198.51.100.1, site: b}
            - {address: "2001:db8:b::1", site: b}
` + answersOfC

const answersOfC = `            - {address: 203.0.113.1, site: c}
            - {address: "2001:db8:c::1", site: c}
`

// filter reports whether the probes of a target are dropped.
type filter func(to netip.AddrPort) bool

// probeThrough runs the real prober for 20 s behind each filter in turn. It returns the addresses that are left out at any time.
func probeThrough(s *Steering, filters ...filter) (leftOut []string) {
	var requests []pathprobe.ServicePacket
	prober := addressprobe.New(func(packet pathprobe.ServicePacket) error {
		if packet.Kind == pathprobe.Request {
			requests = append(requests, packet)
		}
		return nil
	})
	var targets []addressprobe.Target
	for _, a := range s.addresses.targets {
		targets = append(targets, addressprobe.Target{To: a.To, IsControl: a.IsControl})
	}
	prober.Configure(targets, s.node.Config().Cluster.LossTime)
	for _, drops := range filters {
		for range 20 * time.Second / addressprobe.Interval {
			requests = nil
			prober.Tick()
			for _, packet := range requests {
				if !drops(netip.AddrPortFrom(packet.Server, packet.Port)) {
					packet.Kind = pathprobe.Accept
					prober.Deliver(packet)
				}
			}
			s.node.Now = s.node.Now.Add(addressprobe.Interval)
			s.ApplyAddressProbes(prober.Collect())
			s.Update(Health{})
			for address := range s.names["www.example"].Impaired {
				leftOut = append(leftOut, address.String())
			}
		}
	}
	slices.Sort(leftOut)
	return slices.Compact(leftOut)
}

func TestOnlyAnotherSitesFaultChangesAnswers(t *testing.T) {
	const b4, b6 = "198.51.100.1", "2001:db8:b::1"
	two := strings.TrimSuffix(threeSites, answersOfC)
	nothing := func(netip.AddrPort) bool { return false }
	everything := func(netip.AddrPort) bool { return true }
	pings := func(to netip.AddrPort) bool { return to.Port() == 0 }
	tcp := func(to netip.AddrPort) bool { return to.Port() != 0 }
	tcp4 := func(to netip.AddrPort) bool { return tcp(to) && to.Addr().Is4() }
	tcp6 := func(to netip.AddrPort) bool { return tcp(to) && to.Addr().Is6() }
	https := func(to netip.AddrPort) bool { return to.Port() == 443 }
	controls := func(to netip.AddrPort) bool { return !https(to) }
	addressOfB := func(to netip.AddrPort) bool { return to.Addr().String() == b4 }
	portOfB6 := func(to netip.AddrPort) bool { return https(to) && to.Addr().String() == b6 }
	portsOfB := func(to netip.AddrPort) bool { return portOfB6(to) || (https(to) && addressOfB(to)) }
	portOfBAndIPv6 := func(to netip.AddrPort) bool { return portsOfB(to) || to.Addr().Is6() }
	for name, tt := range map[string]struct {
		config        string
		always, fault filter
		want          []string
	}{
		"the own edge blocks TCP":            {two, nothing, tcp, nil},
		"it has always blocked pings":        {two, pings, tcp, nil},
		"it blocks TCP over IPv4":            {two, nothing, tcp4, nil},
		"it blocks TCP over IPv6":            {two, nothing, tcp6, nil},
		"it blocks TCP to two sites":         {threeSites, nothing, tcp, nil},
		"it blocks one port to two sites":    {threeSites, nothing, https, nil},
		"the own uplink dies":                {two, nothing, everything, nil},
		"it dies, and no control has passed": {two, controls, everything, nil},
		"it dies beside two sites":           {threeSites, controls, everything, nil},
		"b's port fails":                     {two, nothing, portsOfB, []string{b4, b6}},
		"b's address fails":                  {two, nothing, addressOfB, []string{b4}},
		"b's address fails, without pings":   {two, pings, addressOfB, []string{b4}},
		"b's port and the own IPv6 fail":     {two, nothing, portOfBAndIPv6, []string{b4}},
		"b's port fails beside a third site": {threeSites, controls, portsOfB, []string{b4, b6}},
		"b's IPv6 fails beside a third site": {threeSites, controls, portOfB6, []string{b6}},
	} {
		faulty := func(to netip.AddrPort) bool { return tt.always(to) || tt.fault(to) }
		if got := probeThrough(newSteeringOf(t, tt.config), tt.always, faulty, tt.always); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v are left out, want %v", name, got, tt.want)
		}
	}
}

func TestAddressThatASitePeerReachesStaysInUse(t *testing.T) {
	port := netip.MustParseAddrPort("198.51.100.1:443")
	s := newSteeringOf(t, threeSites)
	s.node.Cluster.Nodes[0].State = &cluster.State{
		DNS: &cluster.DNSState{Addresses: map[netip.AddrPort]cluster.AddressState{port: cluster.AddressUp}},
	}
	if got := probeThrough(s, func(netip.AddrPort) bool { return false }, func(to netip.AddrPort) bool { return to == port }); got != nil {
		t.Errorf("%v are left out", got)
	}
}
