//go:build integration

package deployment

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// This file has the week's jobs on the servers. Each host has its own stand-in for them.

// restartTime outlasts the wait of the alarm server-down, and that of its alert.
const restartTime = 35 * time.Second

func (d *deployment) connectionsTo(server string) (connections int) {
	var listed control.Servers
	d.decode(operatorHost, "rhid status servers -o json", &listed)
	for i := range listed.Servers {
		if listed.Servers[i].IsCalled(server) {
			connections += listed.Servers[i].Connections
		}
	}
	return connections
}

// replaceServer follows the job while terminals use the old server. The wait must last until they have left.
func (d *deployment) replaceServer() {
	const old = "atm-2"
	steps := d.job("Replace a server")
	beforePush, afterPush, found := strings.Cut(steps, "The push stops")
	if !found {
		d.T.Fatal("the job no longer describes the push")
	}
	d.follow(beforePush)
	d.Must(d.Desk, d.push())
	d.logf("while the old server drains:\n%s", d.Hosts[operatorHost].Ask("rhid status servers"))
	held := d.connectionsTo(old)
	d.wantFailure(operatorHost, "rhid status servers --empty "+old+" --wait 2s", fmt.Sprintf("has %d connections, from %s", held, atm.main))

	left := make(chan time.Time, 1)
	terminals := d.service(atm.name).terminals
	d.service(atm.name).terminals = nil
	time.AfterFunc(5*time.Second, func() {
		left <- time.Now()
		for _, group := range terminals {
			if result := group.Stop(); result.Losses() > 0 {
				d.whole.Errorf("the replacement has cut terminals: %v", result)
			}
		}
	})
	d.Must(operatorHost, "rhid status servers --empty "+old+" --wait 1m")
	if len(left) == 0 {
		d.T.Error("the wait has ended before the terminals left")
	}
	d.follow(afterPush)
}

// releaseApplication follows the job. Each cut terminal connects again at once, and must not be cut a second time.
func (d *deployment) releaseApplication() {
	began := time.Now()
	first, rest := d.cut(d.job("Release the application"), "<!-- Shanghai's servers restart -->")
	second, third := d.cut(rest, "<!-- Beijing's servers restart -->")
	terminals := d.service(atm.name).terminals
	usual := d.Must(d.Desk, "cat haproxy-*.cfg")
	d.follow(first)
	const colleague = "# a colleague's change\n"
	d.Must(d.Desk, `sed -i "1i `+strings.TrimSpace(colleague)+`" haproxy-beijing.cfg && `+d.push())
	d.restartServers("10.9.2.1", func() {})
	d.follow(second)
	for _, group := range terminals {
		if result := group.Result(); result.Losses() > 0 {
			d.T.Errorf("Shanghai's release has cut terminals: %v", result)
		}
		group.mayLose = true
	}
	d.restartServers("{ 10.9.1.1, 10.9.1.11, 10.9.1.12 }", d.connectTerminals)
	d.follow(third)
	if diff := cmp.Diff(colleague+usual, d.Must(d.Desk, "cat haproxy-*.cfg")); diff != "" {
		d.T.Errorf("the release must leave the usual files, with the colleague's change (-want +got):\n%s", diff)
	}
	d.logf("after the release:\n%s", d.Hosts[operatorHost].Ask("rhid status servers -o wide"))
	if d.connectionsTo("atm-3") == 0 || !slices.ContainsFunc(terminals, func(g *terminalGroup) bool { return g.Result().Losses() > 0 }) {
		d.T.Error("the terminals have not gone from Beijing's servers to Shanghai's")
	}
	since := fmt.Sprintf("%.0fs", time.Since(began).Seconds())
	alarms := d.Must(operatorHost, "rhid audit show --kind alarm --since "+since+" | grep begins || true")
	if strings.TrimSpace(alarms) != "" {
		d.T.Errorf("the release has raised alarms:\n%s", alarms)
	}
	const query = `promtool query instant http://localhost:9090 'max_over_time(ALERTS{alertstate="firing"}[%s])'`
	if alerts := d.Must(monitorHost, fmt.Sprintf(query, since)); strings.TrimSpace(alerts) != "" {
		d.T.Errorf("the release has sent mail or a page:\n%s", alerts)
	}
}

// restartServers has some servers reset their connections and refuse new ones for a while.
func (d *deployment) restartServers(addresses string, reconnect func()) {
	onEachNode := func(rules string) {
		for _, name := range d.nodes() {
			d.Lab.Node(name).Must("nft", rules)
		}
	}
	onEachNode("table ip restart { chain input { type filter hook input priority -1; ip daddr " + addresses +
		" tcp dport 9000 reject with tcp reset; }; }")
	reconnect()
	time.Sleep(restartTime)
	onEachNode("delete table ip restart")
}

// stirCounters does what raises or resets HAProxy's counters without failing a client. One of atm's two servers in Beijing refuses new
// connections, clients reset theirs, and the proxies are reloaded.
func (d *deployment) stirCounters() {
	began := time.Now()
	d.Lab.Node(atm.main).Must("nft", "table ip dead { chain input { type filter hook input priority -1; "+
		"ip daddr 10.9.1.11 tcp dport 9000 tcp flags syn reject with tcp reset; }; }")
	for _, node := range d.nodes() {
		for range 100 {
			conn, err := d.Lab.Node(d.branches[0]).Dial(netip.MustParseAddrPort(atm.address()), attemptTime)
			if err != nil {
				d.T.Fatal(err)
			}
			_ = conn.(*net.TCPConn).SetLinger(0)
			conn.Close()
		}
		d.Must(node, "systemctl reload haproxy")
	}
	time.Sleep(pageWait - time.Since(began))
	d.Lab.Node(atm.main).Must("nft", "delete table ip dead")
	const query = `promtool query instant http://localhost:9090 'max_over_time(rhid_service_state{state=~"down|degraded"}[%.0fs]) > 0'`
	if states := d.Must(monitorHost, fmt.Sprintf(query, time.Since(began).Seconds())); strings.TrimSpace(states) != "" {
		d.T.Errorf("a service has not stayed up:\n%s", states)
	}
}

// removeBusyServer deletes a server from the files while it has terminals, which HAProxy's old worker keeps.
func (d *deployment) removeBusyServer() {
	const address = "10.9.1.1:9000"
	held := d.connectionsTo(address)
	d.Must(d.Desk, "mkdir usual && cp haproxy-*.cfg usual && sed -i '/server atm-1 /d' haproxy-*.cfg && "+d.push())
	d.logf("after the removal:\n%s", d.Hosts[operatorHost].Ask("rhid status servers"))
	if _, ok := lab.Poll(faultWait, func() bool { return d.connectionsTo(address) > 0 }); !ok || held == 0 {
		d.T.Errorf("the removed server had %d connections, and is not listed with them", held)
	}
	d.wantFailure(operatorHost, "rhid status servers --empty "+address+" --wait 1s", address+" has ")
	d.Must(d.Desk, "mv usual/* . && rmdir usual && "+d.push())
}

// awaitStatus returns a node's status screen once it has a text.
func (d *deployment) awaitStatus(node, text string) (screen string) {
	d.T.Helper()
	d.Hosts[node].Until("the status has "+text, func() bool {
		time.Sleep(time.Second)
		screen = d.Hosts[node].Ask("rhid status")
		return strings.Contains(strings.Join(strings.Fields(screen), " "), text)
	})
	return screen
}

// TestDeadServersAreOneEntry reads the screens for one dead server, and for the dead servers of a site, at a large bank.
func TestDeadServersAreOneEntry(t *testing.T) {
	t.Parallel()
	const services, longestScreen = 40, 50
	d := startFreshHosts(t, "BGP", testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb")))
	var flags strings.Builder
	for i := 101; i < 101+services-len([]bankService{atm, pos, counter, esign}); i++ {
		fmt.Fprintf(&flags, "--vip s%d=10.255.0.%[1]d --port s%[1]d=8100 ", i)
		fmt.Fprintf(&flags, "--haproxy s%[1]d=beijing:10.9.1.%[1]d:9000,shanghai:10.9.2.%[1]d:9000 ", i)
	}
	const lastRule = "tcp dport 8004 accept\n"
	d.follow(strings.NewReplacer(">cluster.flags", flags.String()+">cluster.flags", lastRule, lastRule+"    tcp dport 8100 accept\n").
		Replace(d.setupSteps()))
	d.awaitStatus(operatorHost, "4 of 4 nodes are up 40 of 40 services")
	for _, fault := range []struct{ servers, lastSign string }{
		{"10.9.1.11", "atm/atm-2 on lb-bj-1, lb-bj-2, lb-sh-1, lb-sh-2"},
		{"10.9.1.0/24", "atm/atm-1 on lb-bj-1, lb-bj-2, lb-sh-1"},
	} {
		for _, node := range d.nodes() {
			d.Lab.Node(node).Must("nft", "table ip dead { chain input { type filter hook input priority -1; ip daddr "+fault.servers+
				" tcp dport 9000 reject with tcp reset; }; }")
		}
		screen := d.awaitStatus("lb-bj-2", fault.lastSign)
		d.logf("without %s:\n%s\n%s\n%s", fault.servers, screen, d.Hosts["lb-bj-2"].Ask("rhid doctor"),
			d.Hosts["lb-bj-2"].Ask("rhid explain atm; rhid status servers | head -n 8"))
		lines := strings.Split(screen, "\n")
		if strings.Count(screen, "ALARM ") != 1 || !strings.HasPrefix(lines[2], "ALARM server-down") || len(lines) > longestScreen {
			d.T.Errorf("without %s, the status must begin with one entry for the servers, and fit a screen", fault.servers)
		}
	}
}
