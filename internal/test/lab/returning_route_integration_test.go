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

// TestQuickReturnLosesNoClient undrains a node while some FRR routers remember its withdrawal, and reject its route at first.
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
