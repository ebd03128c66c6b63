package starter

import (
	"crypto/rand"
	"crypto/sha256"
	"net/netip"
	"path/filepath"
	"slices"

	"rhid/internal/config"
	"rhid/internal/operate/setup/routerconf"
	"rhid/internal/sys/owned"
)

// HostScriptName is the file name of the script that prepares a host for OSPF.
const HostScriptName = "prepare-host.sh"

const ospfPasswordFile = "/etc/rhid/ospf.password"

// hostScript has no logic, because an upgrade could not correct the operator's copy.
const hostScript = `#!/bin/sh
# Prepares a host to carry rhid's routes into OSPF. Install rhid on each node, and run this as root with that node's file:
#     sh prepare-host.sh host-NODE.conf
# To see what it does, run rhid prepare-host --help, or add --print.
if ! rhid prepare-host --help 2>/dev/null | grep -q -e --routes; then
	echo "$(uname -n): install or upgrade rhid on this host first" >&2
	exit 1
fi
exec rhid prepare-host "$@"
`

func (s *Setup) hasIPv6VIPs() bool {
	return slices.ContainsFunc(s.VIPs, func(vip netip.Prefix) bool { return vip.Addr().Is6() })
}

// Tiers returns the OSPF costs of a takeover route and of each rank, or nil if the routing daemon needs no tiers. The worst
// rank is the number of nodes. The ranks are as far apart as tiers allow, so that they outweigh the cost of the path to a node.
func (s *Setup) Tiers() (tiers []int) {
	const takeover, best, worst, mostSteps = 5, 10, 250, 12
	if s.OSPF.Daemon != routerconf.FRR {
		return nil
	}
	tiers = []int{takeover}
	steps := min(len(s.Nodes), mostSteps)
	for rank := range steps + 1 {
		tiers = append(tiers, best+rank*(worst-best)/steps)
	}
	return tiers
}

// TierDevices returns a device for each tier, if there are IPv6 VIPs.
func (s *Setup) TierDevices() (devices []string) {
	if !s.hasIPv6VIPs() {
		return nil
	}
	for tier := range s.Tiers() {
		devices = append(devices, owned.TierDevice(tier))
	}
	return devices
}

// RouterID returns an OSPF router ID for a node whose address cannot be one, or "". The ID is a digest of the address
// in 0.0.0.0/8, so that it differs from those of other clusters and from every router's address.
func (s *Setup) RouterID(n Node) string {
	if !s.UsesOSPF() || n.Address.Is4() {
		return ""
	}
	digest := sha256.Sum256(n.Address.AsSlice())
	return netip.AddrFrom4([4]byte{0, digest[0], digest[1], digest[2]}).String()
}

// FRRDaemons returns the daemons that FRR must run for OSPF.
func (s *Setup) FRRDaemons() []string {
	if s.hasIPv6VIPs() {
		return []string{"ospfd", "ospf6d", "bfdd"}
	}
	return []string{"ospfd", "bfdd"}
}

// LeavesOSPF6Unsigned reports that there are IPv6 VIPs, and that hosts and routers share no OSPFv3 authentication.
func (s *Setup) LeavesOSPF6Unsigned() bool {
	return s.UsesOSPF() && s.hasIPv6VIPs() && !s.CanSignOSPF6()
}

// CanSignOSPF6 reports whether hosts and routers share a kind of OSPFv3 authentication.
func (s *Setup) CanSignOSPF6() bool {
	return routerconf.CanAuthenticateOSPF6(s.OSPF.Daemon, s.Vendor, s.OSPF.FRRVersion)
}

// ospfFiles returns a new key, the texts of the hosts and the routers, and the script that prepares a host.
// Without cfg it returns only the key.
func (s *Setup) ospfFiles(cfg *config.Config) ([]File, error) {
	const randomLength = 15 // 75 bits; OSPFv2 takes 16 characters, and Cisco wants a letter first
	key := "R" + rand.Text()[:randomLength]
	files := []File{
		{Name: filepath.Base(ospfPasswordFile), Purpose: "signs their OSPF packets; keep it secret", Content: key + "\n", Secret: true},
	}
	if cfg == nil {
		return files, nil
	}
	common := routerconf.Options{Via: config.ViaKernel, Prerequisites: true, OSPFPassword: func() (string, error) { return key, nil }}
	for _, site := range s.Sites() {
		o := common
		o.Side = routerconf.SideRouter
		o.Node = site.Nodes[0].Name
		text, err := routerconf.Write(cfg, o)
		if err != nil {
			return nil, err
		}
		name := "router-" + site.Name + ".conf"
		files = append(files, File{Name: name, Purpose: "for that site's routers; it has the password", Content: text, Secret: true})
	}
	for _, node := range s.Nodes {
		o := common
		o.Side = routerconf.SideHost
		o.Node = node.Name
		text, err := routerconf.Write(cfg, o)
		if err != nil {
			return nil, err
		}
		name := "host-" + node.Name + ".conf"
		files = append(files, File{Name: name, Purpose: "for its routing daemon; it has the password", Content: text, Secret: true})
	}
	return append(files, File{Name: HostScriptName, Purpose: "loads a host's file, and lets rhid read OSPF", Content: hostScript}), nil
}
