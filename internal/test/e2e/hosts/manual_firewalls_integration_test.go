//go:build integration

package hosts

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

const (
	serviceCount = 24
	firewallLog  = "/var/log/firewall.log"
	stranger     = "10.1.0.3" // the lab's bystander

	// The kernel discards what a network namespace logs, so the tests send the same rules' packets to the nflog group 5.
	// followLog writes them to a file, in the form that the port-scan jail looks for.
	followLog = `tcpdump -Z root -i nflog:5 -n -l -t --immediate-mode 2>/tmp/tcpdump.err | while read -r family source rest; do
		address=$(echo "$source" | sed -E 's/^([0-9]+(\.[0-9]+){3}|[0-9a-f]*:[0-9a-f:]*).*/\1/')
		echo "$(date '+%b %e %T') kernel: [UFW BLOCK] SRC=$address $source $rest"
	done >>` + firewallLog
	divertUFWLog = `for ip in iptables ip6tables; do
		$ip-save -t filter | sed 's/-j LOG --log-prefix/-j NFLOG --nflog-group 5 --nflog-prefix/' >/tmp/rules; $ip-restore /tmp/rules
	done`
	divertFirewalldLog = `echo delete table inet firewalld >/tmp/rules
		nft list table inet firewalld | sed 's/log prefix/log group 5 prefix/' >>/tmp/rules; nft -f /tmp/rules`

	// fail2ban ships no jail for ufw's log. This one bans a source that ufw has blocked five times.
	portScanFilter = "[Definition]\nfailregex = \\[UFW BLOCK\\] SRC=<ADDR>\\s\n"
	portScanJail   = "[sshd]\nenabled = false\n[portscan]\nenabled = true\nbackend = polling\nbanaction = ufw\nmaxretry = 5\nlogpath = " +
		firewallLog + "\n"

	// ospfNeighbour is BIRD's configuration for a host or the router, with the router ID, the interface and the priority.
	ospfNeighbour = `router id %s; protocol device {}
		protocol ospf v2 { ipv4 { import none; }; area 0 { interface "%[2]s" { hello 1; wait 2; dead 20; priority %[3]d; }; }; }
		protocol ospf v3 { ipv6 { import none; }; area 0 { interface "%[2]s" { hello 1; wait 2; dead 20; priority %[3]d; }; }; }`
)

// manualsBlock returns the first code block under a heading of the page about firewalls.
func manualsBlock(t *testing.T, heading string) string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/how-to/firewall.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)\n#+ " + heading + "\n.*?```[^\n]*\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatalf("the page has no code under %q", heading)
	}
	return string(block[1])
}

// restTime is how long a cluster is watched at rest. The short time has a round of standby probes.
func restTime() time.Duration {
	if os.Getenv("RHID_FULL") != "" {
		return 5 * time.Minute
	}
	return 16 * time.Second
}

// prepareEveryFeature prepares a pair with 24 services, standby probes, kept connections, BGP with BFD, and OSPF neighbours.
func prepareEveryFeature(t *testing.T) *pair {
	t.Helper()
	var services strings.Builder
	for i := 1; i < serviceCount; i++ {
		fmt.Fprintf(&services, "  - {name: web%02d, vips: [10.255.0.%d/32], ports: [9100], order: [lb1, lb2], failback: {delay: 1s},\n"+
			"     check: {type: interface, device: lo}}\n", i, 100+i)
	}
	p := prepare(t, keepConnections, services.String())
	p.editConfig("families:", "bfd: {interval: 1s}, families:")
	router := p.Node("router")
	router.Must("/usr/lib/frr/bfdd", "-d")
	p.loadRouterText()
	startOSPF(router, fmt.Sprintf(ospfNeighbour, "10.1.0.254", "br0", 1))
	for i, n := range p.Hosts {
		startOSPF(n, fmt.Sprintf(ospfNeighbour, fmt.Sprint("10.1.0.", i+1), "eth1", 0))
	}
	return p
}

func startOSPF(n *lab.Node, config string) {
	n.WriteFile("/tmp/bird.conf", config)
	n.Start("bird", "bird", "-f", "-c", "/tmp/bird.conf")
}

// copyToStandby copies a directory from lb1 to lb2, which is faster than repeating a firewall's commands there.
func (p *pair) copyToStandby(directory string) {
	p.lb2.WriteFile("/tmp/copy", p.lb1.Must("sh", "-c", "tar -C "+directory+" -cz . | base64"))
	shell(p.lb2, "base64 -d /tmp/copy | tar -C "+directory+" -xz")
}

func (p *pair) setUpNftables() {
	rules := manualsBlock(p.t, "nftables") + manualsBlock(p.t, "With nftables")
	for _, n := range p.Hosts {
		n.WriteFile("/tmp/nftables.conf", strings.ReplaceAll(rules, "log prefix", "log group 5 prefix"))
		n.Must("nft", "-f", "/tmp/nftables.conf")
	}
}

func (p *pair) setUpFirewalld() {
	start := func(n *lab.Node) {
		shell(n, "mkdir -p /run/dbus; dbus-daemon --system --fork")
		n.Start("firewalld", "firewalld", "--nofork", "--nopid")
		p.WaitFor("firewalld", patience, func() bool {
			time.Sleep(500 * time.Millisecond)
			_, ok := output(n, "nft list chain inet firewalld filter_IN_public_allow | grep -q 22 && firewall-cmd --state")
			return ok
		})
	}
	start(p.lb1)
	shell(p.lb1, manualsBlock(p.t, "firewalld"))
	shell(p.lb1, manualsBlock(p.t, "With firewalld"))
	p.copyToStandby("/etc/firewalld")
	start(p.lb2)
	for _, n := range p.Hosts {
		shell(n, divertFirewalldLog)
	}
}

// setUpUFW also starts fail2ban. Without the limit, fail2ban has no exemptions, so that it bans whatever ufw logs.
func (p *pair) setUpUFW(withLimit bool) {
	shell(p.lb1, manualsBlock(p.t, "ufw"))
	if withLimit {
		shell(p.lb1, manualsBlock(p.t, "With ufw"))
	}
	p.copyToStandby("/etc/ufw")
	shell(p.lb2, "/lib/ufw/ufw-init start")
	for _, n := range p.Hosts {
		shell(n, divertUFWLog)
		n.WriteFile(firewallLog, "")
		n.WriteFile("/etc/fail2ban/filter.d/portscan.conf", portScanFilter)
		n.WriteFile("/etc/fail2ban/jail.d/portscan.local", portScanJail)
		if withLimit {
			n.WriteFile("/etc/fail2ban/jail.d/rhid.local", manualsBlock(p.t, "With fail2ban"))
		}
		shell(n, "mkdir -p /run/fail2ban")
		n.Start("fail2ban", "fail2ban-server", "-xf", "start")
	}
}

// readyStandbys counts the services whose standby is ready, and returns the verdict for one of the others.
func (p *pair) readyStandbys() (ready int, other []control.Readiness) {
	services := p.MustStatus(p.lb1).Services
	for i := range services {
		verdicts := services[i].Readiness
		if len(verdicts) == 1 && verdicts[0].Node == "lb2" && verdicts[0].State == control.StandbyReady {
			ready++
		} else {
			other = verdicts
		}
	}
	return ready, other
}

func (p *pair) startFirewallLogs() {
	p.t.Helper()
	for _, n := range p.Hosts {
		n.Start("log", "sh", "-c", followLog)
		p.WaitFor("tcpdump", patience/4, func() bool {
			text, err := n.ReadFile("/tmp/tcpdump.err")
			return err == nil && strings.Contains(text, "listening")
		})
	}
}

// startAndSettle starts the logs before the daemons, so that they cover the start too.
func (p *pair) startAndSettle() {
	p.t.Helper()
	p.startFirewallLogs()
	p.start()
	if _, ok := lab.Poll(patience/2, func() bool {
		time.Sleep(500 * time.Millisecond)
		ready, _ := p.readyStandbys()
		return ready == serviceCount
	}); !ok {
		ready, other := p.readyStandbys()
		p.t.Fatalf("%d standbys are ready, and another is %+v; its log has:\n%s", ready, other, p.lb2.Must("head", "-20", firewallLog))
	}
}

// wantQuietRest requires that nothing moves, nothing is logged, and rhid's tables stay as they are.
func (p *pair) wantQuietRest() {
	p.t.Helper()
	router := p.Node("router")
	routes := []*lab.FIBWatch{router.WatchFIB(ipv4Lab().route), router.WatchFIB(ipv6Lab().route)}
	for i := 1; i < serviceCount; i++ {
		routes = append(routes, router.WatchFIB(fmt.Sprintf("10.255.0.%d/32", 100+i)))
	}
	listTables := func() string {
		return p.lb2.Must("sh", "-c", `nft list tables | grep rhid- | while read -r table; do nft --stateless --terse list $table; done`)
	}
	var tables string
	p.WaitFor("the start's first forwarding rules to be removed", patience, func() bool {
		tables = listTables()
		return !strings.Contains(tables, "chain admit-none-none")
	})
	lab.Poll(restTime(), func() bool { // The first line in a log ends the wait.
		time.Sleep(time.Second)
		return slices.ContainsFunc(p.Hosts, func(n *lab.Node) bool {
			log, err := n.ReadFile(firewallLog)
			return err != nil || log != ""
		})
	})
	for _, route := range routes {
		if events := route.Events(); len(events) > 0 {
			p.t.Errorf("a route has changed: %+v", events)
		}
		route.Close()
	}
	if now := listTables(); now != tables {
		p.t.Errorf("rhid's tables have changed from\n%s\nto\n%s", tables, now)
	}
	if ready, other := p.readyStandbys(); ready != serviceCount {
		p.t.Errorf("%d standbys are ready, and another is %+v", ready, other)
	}
	if up := strings.Count(router.Must("vtysh", "-c", "show bfd peers"), "Status: up"); up != 4 {
		p.t.Errorf("want 4 BFD sessions, got %d", up)
	}
	neighbours := router.Must("sh", "-c", "birdc show ospf neighbors ospf1; birdc show ospf neighbors ospf2")
	if strings.Count(neighbours, "Full/") != 4 {
		p.t.Errorf("want 4 OSPF adjacencies, got\n%s", neighbours)
	}
	p.wantNoAlarm()
	for _, n := range p.Hosts {
		if log := n.Must("head", "-20", firewallLog); log != "" {
			p.t.Errorf("the firewall of %s has logged:\n%s", n.Name, log)
		}
	}
}

// wantStrangerLogged shows that the log works: the bystander tries some closed ports of lb1.
func (p *pair) wantStrangerLogged() {
	p.t.Helper()
	shell(p.Node("bystander"), "for port in 1 2 3 4 5 6; do echo | socat -u - UDP-SENDTO:10.1.0.1:$port; done")
	p.WaitFor("the bystander in the log", patience/4, func() bool { return strings.Contains(p.lb1.Must("cat", firewallLog), "SRC="+stranger) })
}

func banned(n *lab.Node) string {
	return strings.TrimSpace(n.Must("fail2ban-client", "get", "portscan", "banip"))
}

func (p *pair) wantOnlyStrangerBanned() {
	p.t.Helper()
	p.WaitFor("a ban", patience/4, func() bool { return banned(p.lb1) != "" })
	if onActive, onStandby := banned(p.lb1), banned(p.lb2); onActive != stranger || onStandby != "" {
		p.t.Errorf("want only %s banned at lb1, got %q there and %q at lb2", stranger, onActive, onStandby)
	}
}

// wantLimitDiagnosed removes the exemption from `ufw limit` on both nodes, while clients are served.
// Doctor must then name the limit and its port.
func (p *pair) wantLimitDiagnosed() {
	p.t.Helper()
	terminals := p.Node("client").StartTerminals(service4, lab.TerminalOptions{Held: 3, RequestEvery: 200 * time.Millisecond})
	defer terminals.Stop()
	p.WaitFor("served clients", patience/4, func() bool { return terminals.Result().Requests > 3 })
	for _, n := range []*lab.Node{p.lb2, p.lb1} {
		shell(n, `iptables -S ufw-before-input | grep -e --remove | sed s/^-A/-D/ | xargs -L1 iptables`)
	}
	p.WaitFor("probes-filtered", patience/2, func() bool {
		time.Sleep(500 * time.Millisecond)
		return slices.ContainsFunc(p.MustStatus(p.lb1).Alarms, func(a control.Alarm) bool { return a.Code == control.AlarmProbesFiltered })
	})
	finding := p.waitFinding(p.lb1, p.lb1, control.SeverityWarning, control.AlarmProbesFiltered)
	opensThePort := strings.Contains(finding.Correction, "tcp dport 9100 accept") && !strings.Contains(finding.Correction, "7847")
	if !opensThePort || !strings.Contains(finding.Advice, "rate limit") {
		p.t.Fatalf("want a rate limit at TCP port 9100, got %+v", finding)
	}
	shell(p.lb1, "nft 'table inet filter { chain input { }; }'; "+finding.Correction) // nft must accept the command
}

// The rules and commands are taken from the manual as they stand.
func TestManualsFirewallsAtRest(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		setUp func(*pair)
		then  []func(*pair)
	}{
		{"nftables", (*pair).setUpNftables, nil},
		{"firewalld", (*pair).setUpFirewalld, nil},
		{"ufw", func(p *pair) { p.setUpUFW(false) }, []func(*pair){(*pair).wantOnlyStrangerBanned, (*pair).drainKeepingConnections}},
		{"ufw-limit", func(p *pair) { p.setUpUFW(true) }, []func(*pair){(*pair).wantOnlyStrangerBanned, (*pair).wantLimitDiagnosed}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			p := prepareEveryFeature(t)
			c.setUp(p)
			p.startAndSettle()
			p.wantQuietRest()
			p.wantStrangerLogged()
			for _, check := range c.then {
				check(p)
			}
		})
	}
}

// A node resets an unanswered service probe before it repeats it. When an outage ends, the active node therefore gets
// resets whose SYNs it has never seen. Here the router drops only the SYNs, so that such resets keep coming.
func TestManualsFirewallsLogNoResetOfALostProbe(t *testing.T) {
	t.Parallel()
	for name, setUp := range map[string]func(*pair){
		"nftables":  (*pair).setUpNftables,
		"firewalld": (*pair).setUpFirewalld,
		"ufw":       func(p *pair) { p.setUpUFW(false) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := prepare(t, "", "")
			setUp(p)
			p.startFirewallLogs()
			shell(p.Node("router"), `nft 'table inet acl { chain forward { type filter hook forward priority 0;
				tcp dport 9100 tcp flags syn drop; }; }'`)
			// The quotas are 20 resets of each family, because ufw logs none of the first 10.
			shell(p.lb1, `nft 'table inet watch { set exceeded { type nf_proto; flags dynamic; };
				chain input { type filter hook input priority -1;
					meta nfproto ipv4 tcp flags rst ct state invalid quota over 800 bytes add @exceeded { meta nfproto };
					meta nfproto ipv6 tcp flags rst ct state invalid quota over 1200 bytes add @exceeded { meta nfproto }; }; }'`)
			for _, n := range p.Hosts {
				n.StartRhid(configFile, "--node", n.Name)
			}
			p.WaitFor("the resets", patience, func() bool {
				time.Sleep(200 * time.Millisecond)
				families := p.lb1.Must("nft", "list", "set", "inet", "watch", "exceeded")
				return strings.Contains(families, "ipv4") && strings.Contains(families, "ipv6")
			})
			p.wantStrangerLogged() // Any earlier line has then reached the file too.
			if log := p.lb1.Must("head", "-20", firewallLog); strings.Contains(log, "Flags [R]") {
				t.Errorf("the firewall has logged resets:\n%s", log)
			}
		})
	}
}

// Each kind of packet that a probe draws must belong to a tracked flow: a SYN-ACK, a refusal, an echo reply and an ICMP error.
func TestAnswersToProbesAreNotInvalid(t *testing.T) {
	t.Parallel()
	p := prepare(t, "", "")
	p.editConfig("ports: [9100]", "ports: [9100, 9101]")
	p.lb2.Serve(":9101")
	p.lb1.Serve(":9101")
	shell(p.lb2, `nft 'table inet watch { counter wrong {}; counter refusals {}; counter echoes {}; counter errors {};
		chain input { type filter hook input priority 0; ct state invalid counter name wrong drop;
			tcp sport 9101 counter name refusals; icmp type echo-reply counter name echoes;
			icmp type destination-unreachable counter name errors; }; }'`)
	shell(p.Node("router"), `nft 'table inet acl { chain forward { type filter hook forward priority 0;
		udp dport 7847 reject; tcp dport 9101 reject with tcp reset; }; }'`)
	for _, n := range p.Hosts {
		n.StartRhid(configFile, "--node", n.Name)
	}
	hasCounted := func(name string) bool {
		return !strings.Contains(p.lb2.Must("nft", "list", "counter", "inet", "watch", name), "packets 0 ")
	}
	for _, name := range []string{"refusals", "echoes", "errors"} {
		p.WaitFor(name, patience/2, func() bool {
			time.Sleep(200 * time.Millisecond)
			return hasCounted(name)
		})
	}
	time.Sleep(12 * time.Second) // An entry that is not renewed has expired by then.
	if hasCounted("wrong") {
		t.Errorf("connection tracking has called packets invalid:\n%s", p.lb2.Must("nft", "list", "counters"))
	}
}
