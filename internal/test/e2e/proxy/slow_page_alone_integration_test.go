//go:build integration

package proxy

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// TestProxyFileWithASlowPageAndLoss adds only an HTTP check to the files of `rhid init`. The page takes 1.5 s, and the lines to the servers
// lose 3 % of the packets, so that clients often fail to connect while a check waits for the page. No server may go down for that.
func TestProxyFileWithASlowPageAndLoss(t *testing.T) {
	network := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.BGP, NoMonitor: true})
	t.Log(strings.SplitN(network.Node("lb-bj-1").Must("haproxy", "-v"), "\n", 2)[0])
	sites := []*bankServers{startBankServers(t, network.Node("srv-bj")), startBankServers(t, network.Node("srv-sh"))}
	for _, name := range banklab.Nodes() {
		node := network.Node(name)
		node.WriteFile(haproxyFile, withHTTPCheck(node.Must("cat", haproxyFile)+"\n"))
		network.ReloadHAProxy(name)
	}
	network.AwaitServicesAtHome()

	began := time.Now()
	for _, site := range sites {
		site.healthDelay.Store(int64(1500 * time.Millisecond))
	}
	// The receiver drops the packets. A sender's own firewall would report the loss to TCP, which then gives up a handshake.
	for _, name := range append(banklab.Nodes(), "srv-bj", "srv-sh") {
		network.Node(name).Must("nft", `table ip lossy { chain in { type filter hook input priority 0;
			ip saddr 10.9.0.0/16 numgen inc mod 33 0 drop; ip daddr 10.9.0.0/16 numgen inc mod 33 0 drop; }; }`)
	}
	clients := map[string]*lab.Terminals{}
	for _, address := range []string{atm, pos} {
		options := lab.TerminalOptions{Held: 10, TransactionEvery: 20 * time.Millisecond, Timeout: time.Minute}
		clients[address] = network.Node("client-bj").StartTerminals(address, options)
	}
	time.Sleep(40 * time.Second)

	for address, group := range clients {
		result := group.Stop()
		t.Logf("%s: %v", address, result)
		if result.Losses() > 0 || len(result.Transactions) != 1 {
			t.Errorf("%s: want no loss, and one node that serves", address)
		}
	}
	if sites[0].healthRequests.Load() == 0 {
		t.Error("HAProxy has not asked for the page")
	}
	cluster := labcluster.Join(t, network.Lab)
	for _, name := range banklab.Nodes() {
		for _, service := range cluster.MustStatus(network.Node(name)).Services {
			if service.Since.After(began) {
				t.Errorf("%s has changed its verdict on %s at %v", name, service.Name, service.Since)
			}
		}
	}
}

// withHTTPCheck has atm and pos check the servers' health page. It removes the backup servers, which would hide a wrong verdict.
func withHTTPCheck(file string) string {
	file = regexp.MustCompile(`(?m)^  server .* backup\n`).ReplaceAllString(file, "")
	file = regexp.MustCompile(`(?m)^listen (atm|pos)\n`).ReplaceAllString(file, "$0  option httpchk GET /health\n")
	return regexp.MustCompile(`(?m)^  server (atm|pos)-.*`).ReplaceAllString(file, fmt.Sprintf("$0 port %d", healthPort))
}
