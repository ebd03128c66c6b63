//go:build integration

package migration

import (
	"fmt"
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

const (
	pilotPage = "docs/getting-started/pilot.md"
	webVIP    = "10.1.0.101"
	webName   = "www.bank.example"
	atmPort   = vrrpVIP + ":8583"
	cardsPort = "10.255.0.10:8005"
	nodeLoop  = "for node in lb-1 lb-2;"

	// sharedLogins saves the CPU time of many logins. A login that a cut link has stalled ends by itself.
	sharedLogins = "ControlMaster auto\nControlPath %d/.ssh/shared-%C\nControlPersist 5m\nServerAliveInterval 3\n"
)

type pilotOptions struct {
	protocol    string   // the word in the page's "only" comments
	order       []string // in which the page's loops visit the nodes
	moreHAProxy string   // is added to the pair's file
}

// pilot is the keepalived pair of the pilot's page, and a reader of that page.
type pilot struct {
	*hostlab.Reader
	pilotOptions

	unread      string // the rest of the page
	webServers  *lab.Server
	certificate string            // of the web VIP, in PEM
	before      map[string]string // each host's state before the pilot
}

// TestPilotPage types the whole page. Only the terminals whose host loses its link may be reset.
func TestPilotPage(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"OSPF", "BGP"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			p := startPilot(t, pilotOptions{protocol: protocol, order: []string{"lb-1", "lb-2"}})
			clients := p.startClients()
			p.cutOver()
			p.drill()
			clients.wantNoLoss("the cut-over and the drills")
			p.cutLink()

			clients = p.startClients()
			p.addThirdVIP()
			p.giveVIPsBack()
			p.removeRhid()
			clients.wantNoLoss("the third VIP and the way back")
			p.wantBackupToResetTerminals()
		})
	}
}

// TestPilotPageInTheOtherOrder visits lb-2 first. Its terminals' host loses its power as soon as rhid has stopped.
func TestPilotPageInTheOtherOrder(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"OSPF", "BGP"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			p := startPilot(t, pilotOptions{protocol: protocol, order: []string{"lb-2", "lb-1"}})
			clients := p.startClients()
			p.cutOver()
			p.takeUntil("## 7. The way back")
			p.giveVIPsBack()
			clients.wantNoLoss("the cut-over and the way back")
			p.wantBackupToResetTerminals()
		})
	}
}

// startPilot returns when keepalived serves the terminals' VIP on lb-1, and the web VIP on lb-2.
func startPilot(t *testing.T, options pilotOptions) *pilot {
	t.Helper()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	l := lab.Start(t, "testdata/pilot/pilot.clab.yml", lab.Options{})
	p := &pilot{Reader: &hostlab.Reader{T: t, Lab: l, Desk: hostlab.JumpHost}, pilotOptions: options, before: map[string]string{}}
	p.unread = hostlab.SelectVariant(testfile.Read(t, testfile.Root(t), pilotPage), p.protocol)
	l.Node("tor").Must("vtysh", "-c", testfile.Read(t, "testdata/pilot", "tor-"+strings.ToLower(p.protocol)+".conf"))
	p.webServers = l.Node("servers").ServeHTTP(":8080")
	l.Node("servers").ServeBackend(9000)
	p.Hosts = hostlab.BootWithSSH(t, l, deb, "lb-1", "lb-2")
	jump := hostlab.BootJumpHost(t, l.Node("branch"), deb)
	jump.WriteInHome(".ssh/config", hostlab.SSHConfig+sharedLogins, 0o600)
	p.certificate = hostlab.Output(t, "sh", "-c", "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 "+
		"-subj /CN="+webName+" -addext subjectAltName=DNS:"+webName+" -keyout - 2>/dev/null")
	for i, name := range []string{"lb-1", "lb-2"} {
		h := p.Hosts[name]
		h.AdmitOperator(jump, "NOPASSWD: ALL")
		h.ForbidRootLogin()
		jump.Run(fmt.Sprintf("echo 10.1.0.%d %s >>/etc/hosts", 11+i, name))
		vrrp := strings.NewReplacer(
			"ATM_PRIORITY", fmt.Sprint(110-10*i), "WEB_PRIORITY", fmt.Sprint(100+10*i),
			"OWN_ADDRESS", fmt.Sprintf("10.1.0.%d", 11+i), "PEER_ADDRESS", fmt.Sprintf("10.1.0.%d", 12-i),
		).Replace(testfile.Read(t, "testdata/pilot", "keepalived.conf"))
		testfile.Write(t, h.File("/etc/keepalived/keepalived.conf"), vrrp, 0o644)
		testfile.Write(t, h.File("/etc/keepalived/notify.sh"), "#!/bin/sh\nlogger -t notify \"$2 $3\"\n", 0o755)
		testfile.Write(t, h.File("/etc/haproxy/www.pem"), p.certificate, 0o600)
		proxy := testfile.Read(t, h.File("/etc/haproxy"), "haproxy.cfg") + testfile.Read(t, "testdata/pilot", "haproxy.cfg") + p.moreHAProxy
		testfile.Write(t, h.File("/etc/haproxy/haproxy.cfg"), proxy, 0o644)
		h.StartHAProxy()
		h.Run("systemctl -q enable --now haproxy keepalived")
	}
	p.Hosts[jump.Name] = jump
	p.Hosts["lb-1"].Until("each host is the master of one VIP", func() bool { return p.vips("lb-1") == vrrpVIP && p.vips("lb-2") == webVIP })
	for _, name := range p.order {
		p.before[name] = p.hostState(name)
	}
	return p
}

// vips returns the addresses that keepalived has put on a node, in order, with spaces between them.
func (p *pilot) vips(node string) string {
	return p.Hosts[node].Ask("ip -br address show eth1 | grep -ow '10.1.0.10[01]' | sort | xargs")
}

// hostState describes all that the pilot could leave behind on a host. The backups of the user database are not compared.
func (p *pilot) hostState(node string) string {
	p.T.Helper()
	return p.Hosts[node].Run(`
		find /etc -type f ! -name '*-' -print0 | sort -z | xargs -0 cksum
		find /etc/systemd -type l | sort
		find /etc /run /var/lib /var/log /usr/bin /usr/lib/systemd /home -iname '*rhid*' | sort
		sysctl net.ipv4.conf net.ipv6.conf net.ipv4.ip_forward net.ipv4.ip_nonlocal_bind
		ip -br address; ip route show table all | sort; ip rule; ip -6 rule; nft list ruleset
		systemctl list-units --plain --no-legend --state active,failed 'rhid*' 'frr*' 'haproxy*' 'keepalived*'`)
}

// takeUntil returns the page up to a mark, and passes over that part.
func (p *pilot) takeUntil(mark string) string {
	p.T.Helper()
	part, rest, found := strings.Cut(p.unread, mark)
	if !found {
		p.T.Fatalf("%s lacks %s", pilotPage, mark)
	}
	p.unread = rest
	return part
}

func (p *pilot) readInOrder(part string, nodes ...string) {
	p.T.Helper()
	p.Read(strings.ReplaceAll(part, nodeLoop, "for node in "+strings.Join(nodes, " ")+";"))
}

// readSlowly follows the page to the end of a marked loop. Between the two nodes, it waits for the effects on the first.
func (p *pilot) readSlowly(mark string, await func(first *hostlab.Host)) {
	p.T.Helper()
	p.readInOrder(p.takeUntil(mark), p.order...)
	loop := p.takeUntil("<!-- end -->")
	p.readInOrder(loop, p.order[0])
	await(p.Hosts[p.order[0]])
	p.awaitTransactions()
	p.readInOrder(loop, p.order[1])
}

// cutOver follows the page from the import until keepalived is stopped.
func (p *pilot) cutOver() {
	p.T.Helper()
	p.readSlowly("<!-- going live -->", func(first *hostlab.Host) {
		first.Until("the first live node announces its own VIP, and warns that it waits for the other", func() bool {
			s := first.Status()
			announces := slices.ContainsFunc(s.Services, func(s control.Service) bool { return len(s.Holders) > 0 })
			waits := slices.ContainsFunc(s.Services, func(s control.Service) bool {
				return len(s.Evidence) > 0 && s.Evidence[0].Basis == control.BasisOtherProgram
			})
			return announces && waits && hasAlarm(&s, control.AlarmHost)
		})
	})
	p.readSlowly("<!-- node by node -->", func(*hostlab.Host) { p.awaitBothVIPs(p.order[1]) })
	p.readInOrder(p.takeUntil("## 4. Run the acceptance test"), p.order...)
	if left := p.vips("lb-1") + p.vips("lb-2"); left != "" {
		p.T.Errorf("keepalived has left %s", left)
	}
}

func (p *pilot) awaitBothVIPs(node string) {
	p.T.Helper()
	p.Hosts[node].Until("its keepalived has both VIPs", func() bool { return p.vips(node) == vrrpVIP+" "+webVIP })
}

func (p *pilot) drill() {
	p.T.Helper()
	p.Read(p.takeUntil("<!-- the link is cut -->"))
	doctor := p.Must(hostlab.JumpHost, "cat doctor.txt")
	drills := p.Must(hostlab.JumpHost, "cat drills.txt")
	p.T.Log(doctor, drills)
	if strings.Contains(doctor, "PROBLEM") || !strings.Contains(drills, "completed") || strings.Contains(drills, "Not tested") {
		p.T.Error("the acceptance run has not passed")
	}
}

// cutLink ends the acceptance run. The web VIP is on the other host, so its clients must not notice.
func (p *pilot) cutLink() {
	p.T.Helper()
	web := p.startBrowser("branch")
	p.Read(p.takeUntil("## 5. Add a third VIP"))
	if served, failures := web.stop(); served == 0 || len(failures) > 0 {
		p.T.Errorf("while lb-1 was cut off, lb-2 served %d web requests, and these failed: %v", served, failures)
	}
	if probe := p.Must("branch", "cat probe.txt"); !strings.Contains(probe, "\noutages: ") {
		p.T.Errorf("the branch has no summary:\n%s", probe)
	}
}

func (p *pilot) addThirdVIP() {
	p.T.Helper()
	p.readInOrder(p.takeUntil("## 7. The way back"), p.order...)
	for _, client := range []string{"branch", "app"} {
		if served := p.Lab.Node(client).CountNewConnections(cardsPort, 5); served["lb-2"] != 5 {
			p.T.Errorf("the third VIP's connections from %s went to %v, want all to lb-2", client, served)
		}
	}
}

// giveVIPsBack follows the way back until rhid is stopped. The first keepalived has time to take both VIPs.
func (p *pilot) giveVIPsBack() {
	p.T.Helper()
	p.readSlowly("<!-- keepalived returns -->", func(first *hostlab.Host) { p.awaitBothVIPs(first.Name) })
	p.readSlowly("<!-- node by node -->", func(*hostlab.Host) {
		other := p.Hosts[p.order[1]]
		other.Until("it is the only node", func() bool { return other.Alive() == 1 })
	})
	p.readInOrder(p.takeUntil("### Remove rhid entirely"), p.order...)
}

func (p *pilot) removeRhid() {
	p.T.Helper()
	p.readInOrder(p.unread, p.order...)
	for _, name := range p.order {
		if diff := cmp.Diff(strings.Split(p.before[name], "\n"), strings.Split(p.hostState(name), "\n")); diff != "" {
			p.T.Errorf("%s has changed (-before the pilot +now):\n%s", name, diff)
		}
	}
}

// wantBackupToResetTerminals cuts lb-1 off without a word, as a loss of power does. A terminal reconnects only once it is reset,
// so nothing of rhid may swallow its packets on lb-2.
func (p *pilot) wantBackupToResetTerminals() {
	p.T.Helper()
	const held = 4
	branch := p.Lab.Node("branch")
	terminals := branch.StartTerminals(atmPort, lab.TerminalOptions{Held: held, RequestEvery: 200 * time.Millisecond, Timeout: resetWait})
	p.Lab.Blackhole("lb-1:eth1")
	took := p.Lab.WaitFor("the end of all terminals' connections", patience, func() bool { return terminals.Result().Losses() == held })
	result := terminals.Stop()
	p.T.Logf("%s after lb-1 has lost its power: %v", took.Round(time.Millisecond), result)
	if result.Held["lb-1"] != held || lab.CountKinds(result.Lost)[lab.ConnReset] != held {
		p.T.Error("keepalived's backup has not reset the terminals at once")
	}
	if served := branch.CountNewConnections(atmPort, held); served["lb-2"] != held {
		p.T.Errorf("the terminals have reconnected to %v, want lb-2", served)
	}
}

// resetWait ends before a terminal's sixth retransmission, at 13 s. VRRP takes over in 3.6 s, so the fifth, at 6.5 s, must be answered.
const resetWait = 10 * time.Second

func hasAlarm(s *control.Status, code string) bool {
	return slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool { return a.Code == code })
}
