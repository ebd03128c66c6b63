//go:build integration

package lab_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
)

// TestQuickReturnNeedsNoWait undrains a node while the branches remember its withdrawal. Left to themselves, the hosts would have
// forgotten it. The old node must not wait for a rejected route, and no client may fail.
func TestQuickReturnNeedsNoWait(t *testing.T) {
	t.Parallel()
	const shortTimer = 2 * time.Second
	n := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.OSPF, NoMonitor: true})
	n.RestartFlushTimer(shortTimer, slices.Concat(banklab.Nodes(), banklab.SiteRouters())...)
	time.Sleep(shortTimer)
	n.RestartFlushTimer(banklab.FlushTimer, "branch-bj", "branch-sh")
	client := n.Node("client-sh").ProbeHTTP(atmAddress, 100*time.Millisecond)
	operator := n.Node("lb-sh-2")
	operator.Rhid("drain", "node:lb-bj-1", "--wait", "1m")
	time.Sleep(3 * shortTimer)
	operator.Rhid("undrain", "node:lb-bj-1", "--wait", (banklab.RejectedLSAWait - time.Second).String())
	time.Sleep(3 * shortTimer)
	if result := client.Stop(); result.Failed > 0 {
		t.Errorf("want a move without a failure, got %+v", result)
	}
}

// TestQuickReturnLosesNoClient undrains a node whose host has forgotten its withdrawal, as after a reboot. Some FRR routers remember
// it, and reject the node's route at first.
func TestQuickReturnLosesNoClient(t *testing.T) {
	t.Parallel()
	n := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.OSPF, NoMonitor: true})
	for _, c := range []struct {
		remembering, node, service string
		forgetting                 []string
	}{
		{"the branches", "lb-bj-1", atmAddress, banklab.SiteRouters()},
		{"the other site and the branches", "lb-sh-1", "10.255.0.30:8003", []string{"tor-sh", "tor-sh2"}},
		{"all routers but one", "lb-bj-2", "10.255.0.20:8002", []string{"tor-bj"}},
	} {
		clients := map[string]*lab.Prober{}
		for _, branch := range []string{"client-bj", "client-sh"} {
			clients[branch] = n.Node(branch).ProbeHTTP(c.service, 100*time.Millisecond)
		}
		operator := n.Node("lb-sh-2")
		operator.Rhid("drain", "node:"+c.node, "--wait", "1m")
		const flushTime = 6 * time.Second // MinLSInterval, in which the withdrawal also reaches every router
		time.Sleep(flushTime)
		n.ForgetFlushedLSAs(slices.Concat(banklab.Nodes(), c.forgetting)...)
		operator.Rhid("undrain", "node:"+c.node, "--wait", "1m")
		time.Sleep(flushTime)
		for branch, client := range clients {
			result := client.Stop()
			cameThroughStandby := func(answer string) bool { return !strings.HasSuffix(answer, "through "+c.node) }
			if result.Failed > 0 || !slices.ContainsFunc(slices.Collect(maps.Keys(result.Who)), cameThroughStandby) {
				t.Errorf("while %s remember the withdrawal, want a move without a failure at %s, got %+v", c.remembering, branch, result)
			}
		}
	}
}
