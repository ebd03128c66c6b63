//go:build integration

package gslb

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
)

func TestDaemonCrashLosesNoQuery(t *testing.T) {
	t.Parallel()
	n := startNetwork(t, "\ndns:\n", "\ndns:\n  stale_after: 3s\n")
	// With an answer that depends on gossip, a table built before the daemon has rejoined would show.
	n.Node("srv-sh").RefuseTCP(appPort)
	n.waitAnswers("Shanghai down", expected{"ebank": allBeijing})
	// Once its table is stale, bj1 itself leaves the answers to the other name servers.
	var stale atomic.Bool
	defer n.streamQueries(monitor, nodeAddresses["bj1"], southTelecom.address, bjTelecom, &stale)()
	defer n.streamQueries(southTelecom, ns1, "", bjTelecom, new(atomic.Bool))()
	defer n.streamQueries(southTelecom, publicResolver, "", bjTelecom, new(atomic.Bool))()

	time.AfterFunc(time.Second, func() { stale.Store(true) })
	n.daemons["bj1"].Kill()
	n.waitRoute(ns1, "bj2")
	n.waitHealthCode("bj1", dns.RcodeServerFailure)
	n.daemons["bj1"] = n.Node("bj1").StartRhid(configFile)
	n.waitHealthCode("bj1", dns.RcodeSuccess)
	n.waitRoute(ns1, "bj1")
}

// streamQueries asks for ebank every 5 ms until stop is called. One lost or different answer fails the test,
// except for SERVFAIL while mayDecline is set.
func (n *network) streamQueries(from user, server, subnet, want string, mayDecline *atomic.Bool) (stop func()) {
	conn := n.dialDNS(from, server)
	ctx, cancel := context.WithCancel(n.t.Context())
	var stream sync.WaitGroup
	stream.Go(func() {
		defer conn.Close()
		count := 0
		for ; count == 0 || ctx.Err() == nil; count++ {
			got, err := n.query(conn, "ebank", subnet)
			declined := err != nil && strings.HasSuffix(err.Error(), "SERVFAIL") && mayDecline.Load()
			if !declined && (err != nil || got != want) {
				n.t.Errorf("query %d to %s: %q (%v), want %s", count+1, server, got, err, want)
				return
			}
			<-time.After(5 * time.Millisecond)
		}
		n.t.Logf("queries to %s: all %d answered", server, count)
	})
	return func() {
		cancel()
		stream.Wait()
	}
}

func (n *network) waitHealthCode(node string, want int) {
	n.t.Helper()
	conn := n.dialDNS(monitor, nodeAddresses[node])
	defer conn.Close()
	n.eventually("_health gives "+dns.RcodeToString[want], func() error {
		reply, _, err := new(dns.Client).ExchangeWithConn(new(dns.Msg).SetQuestion("_health."+zone+".", dns.TypeTXT), conn)
		if err == nil && reply.Rcode != want {
			return fmt.Errorf("it gives %s", dns.RcodeToString[reply.Rcode])
		}
		return err
	})
}
