//go:build integration

package clients

import (
	"slices"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

const (
	// reconnectLimit allows for a failover, and for the terminal's next retransmission after it.
	reconnectLimit = 4 * time.Second
	// If the router drops both directions, only the first retransmission through the tunnel can show that the replies are
	// lost too. The next one gets the reset.
	bothWaysLimit = 8 * time.Second
)

// retainedCase is a fault at lb1, and what must become of the terminals at each port.
type retainedCase struct {
	drained bool // lb1 is drained first, so that the fault meets retained connections
	fault   func(*pair)
	reset   []string // The terminals at these addresses must be reset, and the others must go on working.
	limit   time.Duration
}

func hostDropsSecondPort(p *pair) { filter("input", toVIP+" tcp dport 8583 drop", p.lb1) }
func hostDropsReplies(p *pair)    { filter("output", "ip saddr "+vip+" drop", p.lb1) }

func hostDropsSYNs(p *pair) {
	filter("input", toVIP+" tcp flags & (syn | ack) == syn drop", p.lb1)
}

func routerDropsReplies(p *pair) { filter("prerouting", repliesOfLB1(p)+" drop", p.router) }

// repliesOfLB1 returns a match for what lb1 sends from the VIP.
func repliesOfLB1(p *pair) string {
	address := p.lb1.Must("sh", "-c", "ip -o link show eth1 | grep -o 'ether [0-9a-f:]*' | cut -c7- | tr -d '\n'")
	return "ether saddr " + address + " ip saddr " + vip
}

// afterBackOff drops the clients' packets a moment before a fault begins. The terminals have then made their
// quick retransmissions by the time that lost probes start the watch, and the next ones are seconds apart.
func afterBackOff(dropClients, fault func(*pair)) func(*pair) {
	const headStart = 400 * time.Millisecond
	return func(p *pair) {
		dropClients(p)
		time.Sleep(headStart)
		fault(p)
	}
}

func hostDropsClient(p *pair) { filter("input", toVIP+" ip saddr "+clientNetwork+" drop", p.lb1) }

func routerDropsToClient(p *pair) {
	filter("prerouting", repliesOfLB1(p)+" ip daddr "+clientNetwork+" drop", p.router)
}

func TestKeptConnectionsEndOnlyWhereTheyFail(t *testing.T) {
	t.Parallel()
	both := []string{firstPort, secondPort}
	second := []string{secondPort}
	runLabs(t, map[string]retainedCase{
		"host drops VIP":          {fault: hostDropsVIP, reset: both, limit: reconnectLimit},
		"host drops one port":     {fault: hostDropsSecondPort, reset: second, limit: reconnectLimit},
		"router drops replies":    {fault: routerDropsReplies, reset: both, limit: reconnectLimit},
		"router drops both ways":  {fault: func(p *pair) { routerDropsVIP(p); routerDropsReplies(p) }, reset: both, limit: bothWaysLimit},
		"late watch, VIP":         {fault: afterBackOff(hostDropsClient, hostDropsVIP), reset: both, limit: reconnectLimit},
		"late watch, replies":     {fault: afterBackOff(routerDropsToClient, routerDropsReplies), reset: both, limit: reconnectLimit},
		"later one port":          {drained: true, fault: hostDropsSecondPort, reset: second, limit: reconnectLimit},
		"later replies":           {drained: true, fault: hostDropsReplies, reset: both, limit: reconnectLimit},
		"only new connections":    {fault: hostDropsSYNs},
		"only the router's route": {fault: routerDropsVIP},
	}, func(t *testing.T, c retainedCase) {
		p := startPair(t, design{serviceKeys: []string{"keep_connections: true"}})
		terminals := map[string]*lab.Terminals{firstPort: p.busyTerminals(firstPort), secondPort: p.busyTerminals(secondPort)}
		if c.drained {
			p.lb1.Rhid("drain", "node:lb-1", "--wait", "30s")
		} else if c.reset == nil {
			p.newConnections(firstPort, 20)
		}
		p.awaitRequests(terminals[secondPort])
		c.fault(p)
		began := time.Now()
		p.awaitRoute(p.lb2)
		for _, address := range c.reset {
			p.wantWithin("reconnected to "+address, c.limit, func() time.Duration { return p.awaitReconnection(terminals[address], address, began) })
		}
		time.Sleep(aftermath)
		for address, kept := range terminals {
			if !slices.Contains(c.reset, address) {
				p.awaitRequests(kept)
				p.unharmedTerminals(kept)()
			}
		}
		if c.drained {
			p.wantRouteHistory("lb-1", planned("lb-2"))
		} else {
			p.wantRouteHistory("lb-1", "lb-2")
		}
	})
}

// awaitRequests waits until busy terminals have had two seconds of answers, or one is lost.
func (p *pair) awaitRequests(terminals *lab.Terminals) {
	p.t.Helper()
	before := terminals.Result().Requests
	p.WaitFor("answered requests", patience, func() bool {
		now := terminals.Result()
		return now.Requests >= before+10*terminalCount || now.Losses() > 0
	})
}

// awaitReconnection returns the time from an event until the last terminal has had its reset, and as many have connected to lb2.
func (p *pair) awaitReconnection(terminals *lab.Terminals, address string, event time.Time) time.Duration {
	p.t.Helper()
	p.WaitFor("the end of every connection", patience, func() bool { return len(terminals.Result().Lost) == terminalCount })
	result := terminals.Result()
	if lab.CountKinds(result.Lost)[lab.ConnReset] != terminalCount {
		p.t.Errorf("want a reset of every connection, got %s", result)
	}
	dialled := time.Now()
	if got := p.client.CountNewConnections(address, terminalCount); got[p.lb2.Name] != terminalCount {
		p.t.Errorf("the terminals reconnected to %v, want lb-2", got)
	}
	return result.Lost[terminalCount-1].At.Sub(event) + time.Since(dialled)
}
