//go:build integration

package rollout

import (
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// TestAddedNodeCannotAnnounce adds a node whose firewall drops the routing protocol.
func TestAddedNodeCannotAnnounce(t *testing.T) {
	t.Parallel()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	for _, c := range []struct{ name, flags, packets, cause string }{
		{"BGP", "--router 10.1.0.1 --router-asn 65000 --asn 65010", "ip saddr 10.1.0.1 ip protocol tcp", "no BGP session is established"},
		{"OSPF", "--ospf frr --interface eth1 --router-interface lan", "ip protocol 89", "OSPF adjacency"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := prepareThreeHosts(t, deb, c.flags)
			added := f.hosts[2]
			whole := f.config
			added.Network.Must("nft", "add table ip broken; add chain ip broken in { type filter hook input priority 0; }; "+
				"add rule ip broken in "+c.packets+" drop")
			if out := f.succeed(f.edit("  - {name: lb-3, site: main, address: 10.1.0.13}\n", "", ", lb-3]", "]"), ""); !strings.Contains(
				out, "lb-2: started and verified") {
				t.Error("a healthy node is not verified")
			}
			const cannot = "lb-3 cannot take over web: "
			testfile.Write(t, f.op.File("/root/rhid.yaml"), whole, 0o644)
			f.config = whole
			f.underLoad(func() {
				out := f.want(f.op, "rhid rollout rhid.yaml --wait 15s", false, "lb-3: started, but not verified", cannot, c.cause, "the change stays")
				if t.Log(out); strings.Contains(out, "outage:") {
					t.Error("no client has failed")
				}
			})
			f.wantEverywhere(f.hosts...)

			f.op.Run("rhid drain node:lb-3 --wait 30s")
			t.Log(f.want(f.op, "rhid undrain node:lb-3 --wait 2s", false, cannot, c.cause))
			added.Network.Must("nft", "delete table ip broken")
			f.op.Run("rhid drain node:lb-3")
			f.want(f.op, "rhid undrain node:lb-3 --wait 1m", true, " verified: ")
		})
	}
}

// prepareThreeHosts runs rhid init with the flags of a routing protocol, and configures the router and the hosts.
func prepareThreeHosts(t *testing.T, deb, flags string) *fleet {
	f := &fleet{t: t, lab: lab.Start(t, "testdata/rollout.clab.yml", lab.Options{})}
	names := []string{"lb-1", "lb-2", "lb-3"}
	hosts := hostlab.BootWithSSH(t, f.lab, deb, names...)
	for _, name := range names {
		hosts[name].Run("dpkg -i /root/*.deb")
		f.lab.Node(name).Serve(":8080")
		f.hosts = append(f.hosts, hosts[name])
	}
	f.op = f.hosts[0]
	f.op.Run("cd /root; rhid init --node lb-1=10.1.0.11,lb-2=10.1.0.12,lb-3=10.1.0.13 --vip 10.255.0.10 --port 8080 " + flags)
	f.config = f.op.Run("cat /root/rhid.yaml") + "\n"
	router := f.lab.Node("router")
	router.WriteFile("/tmp/rhid.conf", f.op.Run("cat /root/router*.conf"))
	if !strings.HasPrefix(flags, "--ospf") {
		router.Must("vtysh", "-f", "/tmp/rhid.conf")
		return f
	}
	router.Must("sh", "-c", "/usr/lib/frr/ospfd -d >/dev/null 2>&1 && vtysh -f /tmp/rhid.conf")
	f.op.Run(`cd /root; for n in 1 2 3; do
		scp prepare-host.sh host-lb-$n.conf 10.1.0.1$n:/tmp/ && ssh 10.1.0.1$n sh /tmp/prepare-host.sh /tmp/host-lb-$n.conf || exit; done`)
	return f
}
