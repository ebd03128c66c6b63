//go:build integration

package clients

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/services"
)

// In this lab the servers of a site fail. Beijing's three services differ: atm has backups in Shanghai, pos has none,
// and esign has backups and is active in both sites.

const (
	refusal = "reject with tcp reset"
	silence = "drop"

	// moveTime outlasts the move of a service whose servers have gone silent.
	moveTime = 16 * time.Second
	// closeTime outlasts the connections of a silent server.
	closeTime = 33 * time.Second
)

// serverClient is a branch's new connections to a service.
type serverClient struct {
	*lab.Prober

	service, branch string
}

// serverLab is the reference deployment with clients of Beijing's services at both branches.
type serverLab struct {
	*bank

	addresses map[string]string // by service
	clients   []serverClient
}

func TestServicesFollowTheirServers(t *testing.T) {
	for _, protocol := range []banklab.Protocol{banklab.BGP, banklab.OSPF} {
		t.Run(string(protocol), func(t *testing.T) {
			l := startServerLab(t, protocol)
			plan := l.plannedOutages("node:lb-bj-1", "atm")
			refusalLimit := time.Duration(plan.RefusingServers.TotalMS) * time.Millisecond
			silenceLimit := time.Duration(plan.SilentServers.TotalMS) * time.Millisecond
			t.Logf("the plan says %v for a refusal, and %v for silence", refusalLimit, silenceLimit)

			l.pauseServers()
			l.loseBeijingsServers(refusal, 1600*time.Millisecond, min(2500*time.Millisecond, refusalLimit))
			l.loseBeijingsServers(silence, 3900*time.Millisecond, silenceLimit)
			l.loseAllServers(refusal)
			l.loseAllServers(silence)
			l.keepOnlyBeijingsNodesAndShanghaisServers()
		})
	}
}

func startServerLab(t *testing.T, protocol banklab.Protocol) *serverLab {
	t.Helper()
	removeBackupsOfPOS := func(dir string) {
		for _, site := range []string{"beijing", "shanghai"} {
			file := filepath.Join(dir, "haproxy-"+site+".cfg")
			text, err := os.ReadFile(file)
			if err == nil {
				err = os.WriteFile(file, regexp.MustCompile(`(?m)^  server pos-.* backup\n`).ReplaceAll(text, nil), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	l := &serverLab{
		bank:      startDeployment(t, banklab.Deployment{Protocol: protocol, EditFiles: removeBackupsOfPOS}),
		addresses: map[string]string{"atm": bankATM, "pos": "10.255.0.20:8002", "esign": "10.255.0.40:8004"},
	}
	for _, service := range []string{"atm", "pos", "esign"} {
		for _, branch := range []string{"client-bj", "client-sh"} {
			l.clients = append(l.clients, serverClient{l.Node(branch).Probe(l.addresses[service], 50*time.Millisecond), service, branch})
		}
	}
	l.failBack()
	return l
}

// plannedOutages returns the waits that `rhid plan` now promises for a service, if the subject fails.
func (l *serverLab) plannedOutages(subject, service string) *services.Recovery {
	l.t.Helper()
	var outlooks []services.Outlook
	out, planErr := l.Node("lb-bj-1").Run("rhid", "plan", "--fail", subject, "-o", "json") // It exits 1 if another service would be lost.
	if err := json.Unmarshal([]byte(out), &outlooks); err != nil {
		l.t.Fatalf("the plan for %s: %v; %v", subject, err, planErr)
	}
	for _, effect := range outlooks[0].Services {
		if effect.Service == service && effect.Recovery != nil {
			return effect.Recovery
		}
	}
	l.t.Fatalf("the plan for %s has no wait for %s: %+v", subject, service, outlooks)
	return nil
}

// failServers applies a firewall's verdict to every packet for the servers of these machines. The result repairs them.
func (l *serverLab) failServers(verdict string, machines ...string) (repair func()) {
	for _, machine := range machines {
		l.Node(machine).Must("nft", "add table ip fault; add chain ip fault in { type filter hook input priority 0; }; "+
			"add rule ip fault in tcp dport 9000 "+verdict)
	}
	return func() {
		for _, machine := range machines {
			l.Node(machine).Must("nft", "delete table ip fault")
		}
	}
}

// startTerminals connects four terminals from Beijing's branch to each service. Two of them stay idle.
func (l *serverLab) startTerminals(names ...string) map[string]*lab.Terminals {
	terminals := map[string]*lab.Terminals{}
	for _, name := range names {
		options := lab.TerminalOptions{Held: 4, Idle: 2, RequestEvery: 200 * time.Millisecond, Timeout: time.Minute}
		terminals[name] = l.Node("client-bj").StartTerminals(l.addresses[name], options)
	}
	return terminals
}

func (l *serverLab) wantKept(what string, terminals map[string]*lab.Terminals) {
	l.t.Helper()
	for service, group := range terminals {
		if result := group.Stop(); result.Losses() > 0 {
			l.t.Errorf("%s: %s has lost terminals: %v", what, service, result)
		}
	}
}

// experience returns the longest time from the start of a connection until it, or a later one, was answered.
// It also returns the nodes that have answered, in their order.
func (c serverClient) experience() (longest time.Duration, nodes []string) {
	var nextAnswer time.Time
	for _, a := range slices.Backward(c.Attempts()) {
		if answered := a.Start.Add(a.Took); a.Error == "" && (nextAnswer.IsZero() || answered.Before(nextAnswer)) {
			nextAnswer = answered
			nodes = append(nodes, a.Who)
		}
		longest = max(longest, nextAnswer.Sub(a.Start))
	}
	slices.Reverse(nodes)
	return longest.Round(10 * time.Millisecond), slices.Compact(nodes)
}

func (c serverClient) home() string {
	if c.service == "esign" && c.branch == "client-sh" {
		return "lb-sh-2"
	}
	return map[string]string{"atm": "lb-bj-1", "pos": "lb-bj-2", "esign": "lb-bj-2"}[c.service]
}

func (c serverClient) lastServer() string {
	attempts := c.Attempts()
	if len(attempts) == 0 {
		return ""
	}
	return attempts[len(attempts)-1].Who
}

// judge checks what each client has met since the last call.
func (l *serverLab) judge(what string, check func(c serverClient, waited time.Duration, nodes []string) bool) {
	l.t.Helper()
	for _, c := range l.clients {
		waited, nodes := c.experience()
		line := fmt.Sprintf("%s: %s at %s has waited for %v, lost %d new connections, and met %v",
			what, c.service, c.branch, waited, c.Result().Failed, nodes)
		if check(c, waited, nodes) && c.lastServer() != "" {
			l.t.Log(line)
		} else {
			l.t.Error("NOT AS EXPECTED: " + line)
		}
		c.Reset()
	}
}

// failBack brings every service home, and waits until the routers are quiet.
func (l *serverLab) failBack() {
	const quietTime = 6 * time.Second // OSPF spaces the changes of a route by 5 s.
	time.Sleep(2 * time.Second)       // Every node has then seen the repair.
	l.Node("lb-bj-1").Rhid("failback", "--wait", "60s")
	time.Sleep(quietTime)
	for _, c := range l.clients {
		l.WaitFor(c.service+" to be at home", patience, func() bool { return c.lastServer() == c.home() })
		c.Reset()
	}
	time.Sleep(time.Second)
}

func (l *serverLab) pauseServers() {
	terminals := l.startTerminals("atm", "pos", "esign")
	repair := l.failServers(silence, "srv-bj")
	time.Sleep(2 * time.Second)
	repair()
	time.Sleep(6 * time.Second)
	l.wantKept("a pause", terminals)
	l.judge("a pause", func(c serverClient, _ time.Duration, nodes []string) bool {
		return slices.Equal(nodes, []string{c.home()})
	})
}

// loseBeijingsServers reloads the proxies first, so that the terminals are held by workers that run no checks.
func (l *serverLab) loseBeijingsServers(verdict string, withBackups, withoutBackups time.Duration) {
	early := l.startTerminals("atm", "pos", "esign")
	for _, node := range []string{"lb-bj-1", "lb-bj-2"} {
		l.network.ReloadHAProxy(node)
	}
	time.Sleep(time.Second)
	for _, c := range l.clients {
		c.Reset()
	}
	repair := l.failServers(verdict, "srv-bj")
	began := time.Now()
	time.Sleep(withBackups)
	throughBackups := l.startTerminals("atm", "esign")
	time.Sleep(moveTime - time.Since(began))
	if verdict == silence {
		time.Sleep(closeTime - time.Since(began))
	}
	for service, group := range early {
		if result := group.Result(); len(result.Lost) != 2 {
			l.t.Errorf("%s: want the sending terminals of %s closed, got %v", verdict, service, result)
		}
		l.t.Logf("%s: %s has reset %d of its 4 terminals", verdict, service, group.Stop().Losses())
	}
	l.judge(verdict, func(c serverClient, waited time.Duration, nodes []string) bool {
		limit := withBackups
		if c.service == "pos" {
			limit = withoutBackups
		}
		away := slices.DeleteFunc(nodes, func(node string) bool { return node == c.home() && node != "lb-sh-2" })
		return waited <= limit && len(away) == 1 && slices.Contains([]string{"lb-sh-1", "lb-sh-2"}, away[0])
	})
	repair()
	time.Sleep(3 * time.Second)
	l.judge("before the fail-back", func(_ serverClient, _ time.Duration, nodes []string) bool { return len(nodes) == 1 })
	l.failBack()
	l.wantKept("the move and the fail-back", throughBackups)
}

// loseAllServers is an outage that no move can end. It must end with the repair, on the same nodes.
func (l *serverLab) loseAllServers(verdict string) {
	const faultTime, returnLimit = 6 * time.Second, 1500 * time.Millisecond
	repair := l.failServers(verdict, "srv-bj", "srv-sh")
	time.Sleep(faultTime)
	repair()
	time.Sleep(4 * time.Second)
	l.judge("both sites, "+verdict, func(c serverClient, waited time.Duration, nodes []string) bool {
		isShared := c.service == "esign" // The site that notices the repair first serves both branches for a moment.
		return waited <= faultTime+returnLimit && c.lastServer() == c.home() && (len(nodes) == 1 || isShared)
	})
	l.failBack()
}

func (l *serverLab) keepOnlyBeijingsNodesAndShanghaisServers() {
	l.failServers(refusal, "srv-bj")
	time.Sleep(moveTime)
	limits := map[string]time.Duration{}
	for _, service := range []string{"atm", "esign"} {
		limits[service] = time.Duration(l.plannedOutages("site:shanghai", service).SilentHost.TotalMS) * time.Millisecond
	}
	l.t.Logf("the plan for Shanghai's silent hosts says %v", limits)
	for _, node := range []string{"lb-sh-1", "lb-sh-2"} {
		l.Blackhole(node + ":eth1")
		l.Blackhole(node + ":eth2")
	}
	l.clients = slices.DeleteFunc(l.clients, func(c serverClient) bool { return c.service == "pos" }) // It has no backups.
	for _, c := range l.clients {
		c.Reset()
	}
	time.Sleep(8 * time.Second)
	l.judge("crosswise", func(c serverClient, waited time.Duration, _ []string) bool {
		return waited <= limits[c.service] && slices.Contains([]string{"lb-bj-1", "lb-bj-2"}, c.lastServer())
	})
}
