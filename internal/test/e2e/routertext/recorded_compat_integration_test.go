//go:build integration

package routertext

import (
	"bufio"
	"io/fs"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"rhid/internal/config"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// recordedDeployments has what the latest release has printed. Its commands.in files say how.
const recordedDeployments = "../../compat/testdata/" + lab.LatestRelease + "/routers/"

// TestTextsWorkWithTheRelease gives one end of a link the text that the latest release has printed, and the other end the
// text that this tree prints from the same file and flags. The texts may differ, but each node must be able to serve the client.
func TestTextsWorkWithTheRelease(t *testing.T) {
	t.Parallel()
	for _, deployment := range []struct{ name, ospfDaemon string }{
		{"bgp", ""},
		{"ospf-frr", "frr"},
		{"ospf-bird", "bird"},
		{"ospf-nssa", "frr"},
		{"ospf-defaults-frr", "frr"},
		{"ospf-defaults-bird", "bird"},
	} {
		for _, releasedEnd := range []string{"router", "hosts"} {
			t.Run(deployment.name+" with released "+releasedEnd, func(t *testing.T) {
				t.Parallel()
				d := startRecordedDeployment(t, deployment.name)
				d.startRouter(d.text("router-frr.conf", releasedEnd == "router"))
				for i, host := range d.hosts {
					if deployment.ospfDaemon != "" {
						d.startHostOSPF(host, deployment.ospfDaemon, d.text("host-"+host.Name+".conf", releasedEnd == "hosts"))
					}
					// An upgrade leaves a host's text as it is, so the second host runs this tree's rhid with the released text.
					binary := "/usr/bin/rhid"
					if releasedEnd == "hosts" && i == 0 {
						binary = host.InstallRelease(lab.LatestRelease)
					}
					host.Serve(":8080")
					host.Start("rhid", binary, "run", "--config", configFile, "--node", host.Name)
				}
				d.awaitServedBy(0)
				if len(d.hosts) > 1 {
					d.hosts[0].Rhid("drain", "node:lb1")
					d.awaitServedBy(1)
				}
			})
		}
	}
}

// recordedDeployment is the pair topology with both hosts on one LAN, and with the recorded files on each host.
type recordedDeployment struct {
	*generatedLab
	files  fs.FS
	config *config.Config
	hosts  []*lab.Node
}

func startRecordedDeployment(t *testing.T, name string) *recordedDeployment {
	t.Helper()
	d := &recordedDeployment{generatedLab: startGeneratedLab(t, "frr"), files: os.DirFS(recordedDeployments + name)}
	var err error
	if d.config, err = config.Parse("rhid.yaml", []byte(d.recorded("rhid.yaml")), nil); err != nil {
		t.Fatal(err)
	}
	d.router.Must("sh", "-ec", `ip link add lan type bridge mcast_snooping 0
		for port in eth1 eth2; do ip address flush dev $port; ip link set $port master lan; done
		ip link set lan up; ip address add 10.1.0.1/24 dev lan; ip address add fd00:1::1/64 dev lan`)
	for _, node := range d.config.Nodes {
		host := d.Node(node.Name)
		d.hosts = append(d.hosts, host)
		host.Must("sh", "-ec", `ip address flush dev eth1 scope global
			ip address add 10.1.0.$0/24 dev eth1; ip address add fd00:1::$0/64 dev eth1
			ip route replace default via 10.1.0.1; ip route replace default via fd00:1::1`, "1"+strings.TrimPrefix(node.Name, "lb"))
		host.WriteFile(configFile, d.recorded("rhid.yaml"))
		for file, dir := range map[string]string{"gossip.keys": "/var/lib/rhid/", "bgp.password": "/etc/rhid/", "ospf.password": "/etc/rhid/"} {
			if secret, err := fs.ReadFile(d.files, file); err == nil {
				host.WriteFile(dir+file, string(secret))
				host.Must("chmod", "600", dir+file)
			}
		}
	}
	return d
}

func (d *recordedDeployment) recorded(name string) string {
	d.t.Helper()
	content, err := fs.ReadFile(d.files, name)
	if err != nil {
		d.t.Fatal(err)
	}
	return string(content)
}

// text returns a text that the release has printed, or else repeats the recorded command with this tree's rhid.
func (d *recordedDeployment) text(name string, isReleased bool) string {
	d.t.Helper()
	if isReleased {
		return d.recorded("printed/" + name)
	}
	for line := range strings.SplitSeq(d.recorded("commands.in"), "\n") {
		if command, ok := strings.CutSuffix(line, " >printed/"+name); ok {
			return d.hosts[0].Rhid(strings.Fields(strings.ReplaceAll(command, "$DIR/rhid.yaml", configFile))...)
		}
	}
	d.t.Fatalf("no recorded command prints %s", name)
	return ""
}

func (d *recordedDeployment) startRouter(text string) {
	d.t.Helper()
	d.startOSPFDaemon(d.router) // includes the BFD daemon, which BGP needs too
	labcluster.LoadFRRText(d.t, d.router, nil, text)
}

// startHostOSPF does what `rhid prepare-host` does, without systemd.
func (d *recordedDeployment) startHostOSPF(host *lab.Node, daemon, text string) {
	d.t.Helper()
	if daemon == "bird" {
		startBIRDWith(host, text)
		return
	}
	for _, device := range d.config.Kernel.TierDevices {
		host.Must("sh", "-ec", `ip link add "$0" type veth peer name "$0p"; ip link set "$0p" up; ip link set "$0" up`, device)
	}
	d.startOSPFDaemon(host)
	labcluster.LoadFRRText(d.t, host, nil, text)
}

// awaitServedBy waits until the router has a route to each VIP, and the host with that index answers the client there.
func (d *recordedDeployment) awaitServedBy(index int) {
	d.t.Helper()
	host := d.hosts[index].Name
	for _, vip := range d.config.Services[0].VIPs {
		d.WaitFor("the router's route to "+vip.String(), generatedWait, func() bool { return len(d.router.Kernel(vip.String())) > 0 })
		address := netip.AddrPortFrom(vip.Addr(), 8080)
		d.WaitFor(host+" to serve the client at "+address.String(), generatedWait, func() bool {
			return d.whoServes(address) == host
		})
	}
}

// whoServes returns the name of the host that answers a new connection of the client, or "".
func (d *recordedDeployment) whoServes(address netip.AddrPort) string {
	conn, err := d.Node("client").Dial(address, time.Second)
	if err != nil {
		return ""
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Second)); err != nil {
		d.t.Fatal(err)
	}
	name, _ := bufio.NewReader(conn).ReadString('\n') // an error leaves no name
	return strings.TrimSpace(name)
}
