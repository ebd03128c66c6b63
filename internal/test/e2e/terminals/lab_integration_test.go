//go:build integration

package terminals

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
	"rhid/internal/test/testfile"
)

const (
	patience  = time.Minute
	proxyFile = "/etc/haproxy/haproxy.cfg"
)

var nodes = []string{"a1", "a2", "b1"}

// variant says how a lab differs from one with BGP and the service atm.
type variant struct {
	ospf     bool
	services []string      // each is at home on a1, and has a VIP of each family
	delay    string        // of a fail-back; 2s by default
	prepare  func(b *bank) // runs when HAProxy has its file, before it and rhid start
}

// bank is a1 and a2 on one LAN, and b1 in another site. They have the package, and the files of `rhid init`.
type bank struct {
	*lab.Lab
	variant

	t        *testing.T
	hosts    map[string]*hostlab.Host
	operator *hostlab.Host // has the files in /root
}

// startBank returns when every service is at rest on a1.
func startBank(t *testing.T, v variant) *bank {
	t.Helper()
	if v.services == nil {
		v.services = []string{"atm"}
	}
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	b := &bank{Lab: lab.Start(t, "testdata/terminals.clab.yml", lab.Options{}), variant: v, t: t}
	b.Node("servers").ServeBackend(9000)
	b.hosts = hostlab.BootWithSSH(t, b.Lab, deb, nodes...)
	b.operator = b.hosts["a1"]
	for _, h := range b.hosts {
		h.Run("dpkg -i /root/*.deb")
	}
	b.writeFiles()
	b.reportRoutesOnFailure(v.services[0])
	b.startRouter("a", "1", "2")
	b.startRouter("b", "2", "1")
	for name, h := range b.hosts {
		testfile.Write(t, h.File(proxyFile), b.generated("haproxy.cfg"), 0o644)
		if v.ospf {
			testfile.Write(t, h.File("/root/host.conf"), b.generated("host-"+name+".conf"), 0o600)
			h.Run("rhid prepare-host /root/host.conf")
		}
	}
	if v.prepare != nil {
		v.prepare(b)
	}
	for _, h := range b.hosts {
		h.StartHAProxy()
	}
	b.rhid("rollout rhid.yaml")
	b.awaitRest()
	return b
}

// writeFiles runs `rhid init`, and adds only the delay of the fail-back.
func (b *bank) writeFiles() {
	flags := "--node a:a1=10.1.0.11,a2=10.1.0.12,b:b1=10.2.0.11 --haproxy 10.4.0.2:9000 --port 8001"
	if b.ospf {
		flags += " --ospf frr --interface eth1 --router-interface lan"
	} else {
		flags += " --asn 65010 --router a=10.1.0.1,fd00:1::1,b=10.2.0.1,fd00:2::1 --router-asn a=65001,b=65002"
	}
	for i, name := range b.services {
		flags += fmt.Sprintf(" --vip %[1]s=10.255.0.%[2]d,fd00:ff::%[2]d --main %[1]s=a1", name, i+1)
	}
	b.operator.Run("cd /root; rhid init " + flags)
	config := strings.ReplaceAll(b.generated("rhid.yaml"), "    order:", "    failback: {delay: "+cmp.Or(b.delay, "2s")+"}\n    order:")
	if stated := regexp.MustCompile(`(?m)^[^#\n]*(keep_connections|mode:)`).FindString(config); stated != "" {
		b.t.Fatalf("the file of rhid init states %q", stated)
	}
	testfile.Write(b.t, b.operator.File("/root/rhid.yaml"), config, 0o644)
}

func (b *bank) generated(name string) string {
	return testfile.Read(b.t, b.operator.File("/root"), name)
}

// The routers' configurations of the line between the sites. The arguments are the numbers of this site and of the other.
const (
	wanWithBGP = `router bgp 6500%[1]s
 no bgp ebgp-requires-policy
 coalesce-time 0
 neighbor 10.0.0.%[2]s remote-as external
 neighbor 10.0.0.%[2]s timers connect 1
 neighbor fd00::%[2]s remote-as external
 neighbor fd00::%[2]s timers connect 1
 address-family ipv4 unicast
  no neighbor fd00::%[2]s activate
 exit-address-family
 address-family ipv6 unicast
  neighbor fd00::%[2]s activate
 exit-address-family
`
	wanWithOSPF = `router ospf
 ospf router-id 10.%[1]s.0.1
exit
router ospf6
 ospf6 router-id 10.%[1]s.0.1
exit
interface wan
 ip ospf network point-to-point
 ip ospf hello-interval 1
 ip ospf area 0
 ipv6 ospf6 network point-to-point
 ipv6 ospf6 hello-interval 1
 ipv6 ospf6 area 0
`
)

// startRouter starts a site's router with the line to the other site, and with what `rhid init` has written for it.
func (b *bank) startRouter(site, number, otherNumber string) {
	router := b.Node("router-" + site)
	daemons := "bfdd|bgpd"
	if b.ospf {
		daemons = "bfdd|ospfd|ospf6d"
	}
	router.Must("sed", "-i", "-E", "s/^("+daemons+`)=no/\1=yes/`, "/etc/frr/daemons")
	// As the manual says. Otherwise FRR 8.4 deletes an IPv6 route before it adds the new one, and a connection in between is refused.
	router.Must("sed", "-i", "s/^zebra_options=./&--v6-rr-semantics /", "/etc/frr/daemons")
	router.Must("sh", "-c", "/usr/lib/frr/frrinit.sh start >/var/log/frr-start.log 2>&1")
	if b.ospf {
		labcluster.LoadFRRText(b.t, router, nil, fmt.Sprintf(wanWithOSPF, number)+b.generated("router-"+site+".conf"))
		return
	}
	text := fmt.Sprintf(wanWithBGP, number, otherNumber)
	if site == "b" { // Two FRR routers that connect at the same moment can leave their session stuck.
		text += " neighbor 10.0.0.1 passive\n neighbor fd00::1 passive\n"
	}
	text += b.generated("router-10."+number+".0.1.conf") + b.generated("router-fd00-"+number+"--1.conf")
	const placeholder = "IPV6-ADDRESS-OF-"
	addresses := strings.NewReplacer(placeholder+"a1", "fd00:1::11", placeholder+"a2", "fd00:1::12", placeholder+"b1", "fd00:2::11")
	labcluster.LoadFRRText(b.t, router, nil, addresses.Replace(text))
}

// rhid runs one of the operator's commands, which must exit with status 0. It returns both outputs in their order.
func (b *bank) rhid(arguments string) string {
	b.t.Helper()
	return b.rhidOn(b.operator.Name, arguments)
}

func (b *bank) rhidOn(node, arguments string) string {
	b.t.Helper()
	out, err := b.hosts[node].Stdout("rhid " + arguments + " 2>&1")
	if err != nil {
		b.t.Fatalf("rhid %s: %v\n%s", arguments, err, b.operator.Ask("rhid status -o wide; rhid events | tail -40"))
	}
	b.t.Logf("%s# rhid %s\n%s", node, arguments, out)
	return out
}

// await waits until each node has had a wanted status.
func (b *bank) await(what string, wanted func(control.Status) bool) {
	b.t.Helper()
	deadline := time.Now().Add(patience)
	for _, name := range nodes {
		h := b.hosts[name]
		for status := h.Status(); len(status.Services) == 0 || !wanted(status); status = h.Status() {
			if time.Now().After(deadline) {
				b.t.Fatalf("%s: waited in vain for %s:\n%s", name, what, h.Ask("rhid status -o wide; rhid events | tail -40"))
			}
			time.Sleep(200 * time.Millisecond) // Each status starts a process.
		}
	}
}

func isOnlyOn(s control.Service, node string) bool {
	return len(s.Holders) == 1 && s.Holders[0].Node == node && len(s.Handovers) == 0
}

func serviceOf(status control.Status, name string) control.Service {
	return status.Services[slices.IndexFunc(status.Services, func(s control.Service) bool { return s.Name == name })]
}

// awaitActive waits until a service has moved to a node, and checks that new connections arrive there.
func (b *bank) awaitActive(service, node string) {
	b.t.Helper()
	b.await(service+" on "+node, func(status control.Status) bool {
		s := serviceOf(status, service)
		return isOnlyOn(s, node) && s.Verified == control.ServiceVerified
	})
	for _, address := range b.addresses(service) {
		if got := b.Node("client").CountNewConnections(address, 1); got[node] != 1 {
			b.t.Fatalf("a new connection to %s has reached %v, want %s", address, got, node)
		}
	}
}

// awaitRest waits until every service is on a1 and has both standbys, and no node has an alarm.
func (b *bank) awaitRest() {
	b.t.Helper()
	isUnsettled := func(s control.Service) bool { return !isOnlyOn(s, "a1") || s.Standbys < len(nodes)-1 }
	b.await("every service at rest on a1, without an alarm", func(status control.Status) bool {
		return len(status.Alarms) == 0 && !slices.ContainsFunc(status.Services, isUnsettled)
	})
	for _, service := range b.services {
		b.awaitActive(service, "a1")
	}
}

// addresses returns where the clients reach a service, by IPv4 and by IPv6.
func (b *bank) addresses(service string) []string {
	number := slices.Index(b.services, service) + 1
	return []string{fmt.Sprintf("10.255.0.%d:8001", number), fmt.Sprintf("[fd00:ff::%d]:8001", number)}
}
