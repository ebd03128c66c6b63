//go:build integration

package migration

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

const (
	pilotPage   = "docs/getting-started/pilot.md"
	webPort     = vrrpVIP + ":80"
	atmPort     = vrrpVIP + ":8583"
	masterFirst = "for node in lb-1 lb-2;"
)

// pilot is the keepalived pair of the pilot's page, and a reader of that page.
type pilot struct {
	*hostlab.Reader

	order      []string // in which the page's loops visit the nodes
	unread     string   // the rest of the page
	webServers *lab.Server
}

func TestPilotPage(t *testing.T) {
	t.Parallel()
	p := startPilot(t, "lb-1", "lb-2")
	p.cutOver()
	p.runAcceptance()
	p.goBack()
}

func TestPilotPageWithTheStandbyFirst(t *testing.T) {
	t.Parallel()
	p := startPilot(t, "lb-2", "lb-1")
	p.cutOver()
	p.takeUntil("<!-- the acceptance run is complete -->")
	p.goBack()
}

// startPilot returns when keepalived's master, lb-1, serves.
func startPilot(t *testing.T, order ...string) *pilot {
	t.Helper()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	l := lab.Start(t, "testdata/pilot/pilot.clab.yml", lab.Options{})
	p := &pilot{Reader: &hostlab.Reader{T: t, Lab: l}, order: order, unread: testfile.Read(t, testfile.Root(t), pilotPage)}
	p.webServers = l.Node("servers").ServeHTTP(":8080")
	l.Node("servers").ServeBackend(9000)
	p.Hosts = hostlab.BootWithSSH(t, l, deb, "lb-1", "lb-2")
	jump := hostlab.BootJumpHost(t, l.Node("branch"), deb)
	for i, name := range []string{"lb-1", "lb-2"} {
		h := p.Hosts[name]
		h.AdmitOperator(jump, "NOPASSWD: ALL")
		h.ForbidRootLogin()
		jump.Run(fmt.Sprintf("echo 10.1.0.%d %s >>/etc/hosts", 11+i, name))
		vrrp := strings.Replace(testfile.Read(t, "testdata/pilot", "keepalived.conf"), "PRIORITY", fmt.Sprint(110-10*i), 1)
		testfile.Write(t, h.File("/etc/keepalived/keepalived.conf"), vrrp, 0o644)
		proxy := testfile.Read(t, h.File("/etc/haproxy"), "haproxy.cfg") + testfile.Read(t, "testdata/pilot", "haproxy.cfg")
		testfile.Write(t, h.File("/etc/haproxy/haproxy.cfg"), proxy, 0o644)
		h.StartHAProxy()
		h.Run("systemctl -q enable --now keepalived")
	}
	p.Hosts[jump.Name] = jump
	p.Hosts["lb-1"].Until("keepalived has made it the master", func() bool { return p.hasAddress("lb-1") && !p.hasAddress("lb-2") })
	return p
}

func (p *pilot) hasAddress(node string) bool {
	return p.Hosts[node].Ask("ip -o address show dev eth1 to "+vrrpVIP) != ""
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
	p.Read(strings.ReplaceAll(part, masterFirst, "for node in "+strings.Join(nodes, " ")+";"))
}

// cutOver follows the page from the import until keepalived is stopped.
func (p *pilot) cutOver() {
	p.T.Helper()
	wantNoLoss := p.startClients()
	p.readInOrder(p.takeUntil("<!-- going live -->"), p.order...)
	goLive := p.takeUntil("<!-- end -->")
	p.readInOrder(goLive, p.order[0])
	first := p.Hosts[p.order[0]]
	first.Until("the first live node announces, or warns that it waits", func() bool {
		s := first.Status()
		if first.Name == "lb-1" {
			return len(s.Services) > 0 && len(s.Services[0].Holders) > 0
		}
		return hasAlarm(&s, control.AlarmHost) && s.Services[0].Evidence[0].Basis == control.BasisOtherProgram
	})
	p.readInOrder(goLive, p.order[1])
	p.readInOrder(p.takeUntil("<!-- the cut-over is complete -->"), p.order...)
	if p.hasAddress("lb-1") || p.hasAddress("lb-2") {
		p.T.Error("keepalived has left its address")
	}
	wantNoLoss("the cut-over")
}

func (p *pilot) runAcceptance() {
	p.T.Helper()
	p.Read(p.takeUntil("<!-- the acceptance run is complete -->"))
	doctor := p.Must(hostlab.JumpHost, "cat doctor.txt")
	drill := p.Must(hostlab.JumpHost, "cat drill.txt")
	p.T.Log(doctor, drill)
	if probe := p.Must("branch", "cat probe.txt"); !strings.Contains(probe, "\noutages: ") {
		p.T.Errorf("the branch has no summary:\n%s", probe)
	}
	if strings.Contains(doctor, "PROBLEM") || !strings.Contains(drill, "completed") || strings.Contains(drill, "Not tested") {
		p.T.Error("the acceptance run has not passed")
	}
}

func (p *pilot) goBack() {
	p.T.Helper()
	wantNoLoss := p.startClients()
	p.readInOrder(p.unread, p.order...)
	wantNoLoss("the way back")
}

// startClients starts terminals and web clients behind the router and on the LAN. Its result expects that lb-1 has served all of them.
func (p *pilot) startClients() (wantNoLoss func(during string)) {
	terminals := map[string]*lab.Terminals{}
	browsers := map[string]*lab.Prober{}
	options := lab.TerminalOptions{Held: 4, Idle: 1, RequestEvery: 200 * time.Millisecond, TransactionEvery: 200 * time.Millisecond}
	for _, name := range []string{"branch", "app"} {
		terminals[name] = p.Lab.Node(name).StartTerminals(atmPort, options)
		browsers[name] = p.Lab.Node(name).ProbeHTTP(webPort, 100*time.Millisecond)
	}
	return func(during string) {
		p.T.Helper()
		// The clients must need the last state too, so they forget which host had the address.
		for _, name := range []string{"tor", "app"} {
			p.Lab.Node(name).Must("ip", "neighbour", "flush", "to", vrrpVIP)
		}
		for name, client := range terminals {
			const more = 15
			before := client.Result().Transactions["lb-1"]
			p.Lab.WaitFor("further transactions of "+name, patience, func() bool { return client.Result().Transactions["lb-1"] > before+more })
		}
		for name, client := range terminals {
			held := client.Stop()
			web := browsers[name].Stop()
			p.T.Logf("%s, %s: %v; web requests: %d, failed %d", during, name, held, web.OK, web.Failed)
			if held.Losses() > 0 || held.Transactions["lb-2"] > 0 || web.Failed > 0 || web.OK == 0 {
				p.T.Errorf("the clients at %s have suffered from %s", name, during)
			}
		}
	}
}

func hasAlarm(s *control.Status, code string) bool {
	return slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool { return a.Code == code })
}
