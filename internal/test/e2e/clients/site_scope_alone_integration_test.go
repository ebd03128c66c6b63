//go:build integration

package clients

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
)

// In these labs, atm has an active node in each site, and Beijing's last node drops its clients. Shanghai must serve them.

// relapseTime is how long the clients are watched after Shanghai has begun to serve them.
const relapseTime = 12 * time.Second

func withEachProtocol(t *testing.T, run func(b *bank)) {
	t.Helper()
	for _, protocol := range []banklab.Protocol{banklab.BGP, banklab.OSPF} {
		t.Run(string(protocol), func(t *testing.T) {
			run(startDeployment(t, banklab.Deployment{Protocol: protocol, ATMInEachSite: true}))
		})
	}
}

// removeATMFromFirewall reloads a host's firewall without the port of atm. Established connections go on.
func removeATMFromFirewall(host *lab.Node) {
	host.Must("sh", "-ec", "grep -q 8001-8004 /etc/nftables.conf; sed -i s/8001-8004/8002-8004/ /etc/nftables.conf; nft -f /etc/nftables.conf")
}

func TestBlockedStandbyLeavesClientsToOtherSite(t *testing.T) {
	const silentHostLimit = 2 * time.Second // The manual's figures for a silent host are 1.1 s, and 1.7 s if the other site takes over.
	withEachProtocol(t, func(b *bank) {
		removeATMFromFirewall(b.Node("lb-bj-2"))
		b.Await("the alarm "+control.AlarmStandbyBlocked, time.Minute, func(s control.Status) bool {
			return slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool { return a.Code == control.AlarmStandbyBlocked })
		}, b.Node("lb-bj-2"))
		near := b.watchBranch("client-bj", "lb-bj-1")
		far := b.watchBranch("client-sh", "lb-sh-1")

		b.Blackhole("lb-bj-1:eth1") // The host has lost its power.
		b.Blackhole("lb-bj-1:eth2")
		time.Sleep(silentHostLimit + relapseTime)
		near.wantServed(silentHostLimit, "lb-bj-1", "lb-sh-1")
		far.wantServed(0, "lb-sh-1")
	})
}

func TestLastNodeOfSiteGivesWayWhenItDropsClients(t *testing.T) {
	const twoFaultLimit = 20 * time.Second // as in the manual
	withEachProtocol(t, func(b *bank) {
		drained := b.Node("lb-bj-1")
		drained.Rhid("drain", "node:lb-bj-1", "--wait", "60s")
		drained.SignalAll("rhid", syscall.SIGTERM)
		b.WaitFor("the end of rhid", time.Minute, func() bool { return len(drained.Pids("rhid")) == 0 })
		near := b.watchBranch("client-bj", "lb-bj-2")
		far := b.watchBranch("client-sh", "lb-sh-1")

		removeATMFromFirewall(b.Node("lb-bj-2"))
		time.Sleep(twoFaultLimit + relapseTime)
		near.wantServed(twoFaultLimit, "lb-bj-2", "lb-sh-1")
		far.wantServed(0, "lb-sh-1")
	})
}
