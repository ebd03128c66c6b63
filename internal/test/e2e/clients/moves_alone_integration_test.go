//go:build integration

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/services"
)

// TestGatewayFailsOverBeforeServers cuts the power of Beijing's gateway, so that the site's proxies lose all their servers for a while.
func TestGatewayFailsOverBeforeServers(t *testing.T) {
	t.Run("VRRP", func(t *testing.T) {
		startDeployment(t, banklab.Deployment{Protocol: banklab.BGP}).failGatewayOver()
	})
	t.Run("HSRP", func(t *testing.T) {
		raiseLossTime := func(dir string) { // The gateway must fail over in less than twice loss_time.
			file := filepath.Join(dir, "rhid.yaml")
			text, err := os.ReadFile(file)
			if err == nil {
				err = os.WriteFile(file, []byte(strings.Replace(string(text), "cluster: {", "cluster: {loss_time: 6s, ", 1)), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		b := startDeployment(t, banklab.Deployment{Protocol: banklab.BGP, EditFiles: raiseLossTime})
		b.network.UseHSRPTimers()
		b.failGatewayOver()
	})
}

func (b *bank) failGatewayOver() {
	const aftermath = 12 * time.Second // outlasts the waits for the routers and the servers
	watch := b.watchMoves()
	b.network.AwaitHello("tor-bj")
	b.network.PowerOff("tor-bj")
	took := b.WaitFor("the gateway's failover", patience, func() bool { return b.network.IsGateway("tor-bj2") })
	b.t.Logf("the gateway has failed over after %v", took.Round(100*time.Millisecond))
	time.Sleep(aftermath)
	for service, story := range watch.finish() {
		if len(story.nodes) != 1 || story.mostResets > 0 {
			b.t.Errorf("%s: want no move and no reset", service)
		}
	}
	watch.wantNever(findCriticalAlarms)
	watch.wantNever(findHoldDowns)
	for _, host := range b.Hosts {
		for _, service := range b.MustStatus(host).Services {
			if service.Fitness != services.Ready {
				b.t.Errorf("%s is not ready for %s after the failover: %+v", host.Name, service.Name, service.Reason)
			}
		}
	}
}

// findHoldDowns goes by the reason, because a standby also has the role "held down" for as long as its servers fail their checks.
func findHoldDowns(status control.Status) (findings []string) {
	for _, service := range status.Services {
		if code := service.Reason.Code; code == services.CodeFailback || code == services.CodeDamped {
			findings = append(findings, fmt.Sprintf("it is held down for %s (%s)", service.Name, code))
		}
	}
	return findings
}

// TestProxiesRestartInTurn restarts HAProxy on all four nodes, as the update of a library does.
func TestProxiesRestartInTurn(t *testing.T) {
	b := startDeployment(t, banklab.Deployment{Protocol: banklab.BGP})
	watch := b.watchMoves()
	b.restartProxiesInTurn(8 * time.Second)
	for service, story := range watch.finish() {
		if story.leavesSite() || story.mostResets > 2 {
			t.Errorf("%s: want it to stay in its site, and at most two resets of a terminal", service)
		}
	}
	watch.wantNever(findCriticalAlarms)
}

// TestServersCrashInLoop has Beijing's servers listen for 2 s without answering, and be away for 1 s, again and again.
func TestServersCrashInLoop(t *testing.T) {
	const crashes = 12 // The loop outlasts the 30 s for which a node remembers a loss.
	b := startDeployment(t, banklab.Deployment{Protocol: banklab.BGP})
	watch := b.watchMoves()
	b.servers.Mute(true)
	for range crashes {
		b.servers.Stop()
		time.Sleep(time.Second)
		b.servers.Resume()
		time.Sleep(2 * time.Second)
	}
	stories := watch.finish()
	for service, want := range map[string][]string{
		"atm":     {"lb-bj-1", "lb-sh-1"},
		"pos":     {"lb-bj-2", "lb-sh-2"},
		"esign":   {"lb-bj-2", "lb-sh-2"},
		"counter": {"lb-sh-1"},
	} {
		if !slices.Equal(stories[service].nodes, want) {
			t.Errorf("%s: want the nodes %v", service, want)
		}
	}
}
