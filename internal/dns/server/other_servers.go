package server

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/dns/feed"
)

// A server that cannot give a useful answer fails the query, so that the resolver asks another name server. It
// does so only while another name server is known to be reliable: if all daemons have stopped, an old answer is
// better than none.
const (
	otherServerInterval = time.Second
	otherServerTimeout  = 800 * time.Millisecond
	otherServerLifetime = 3 * otherServerInterval // outlasts a lost packet
	dnsPort             = 53
)

// otherServer is the latest sign that some name server of a zone is reliable.
type otherServer struct{ seen atomic.Pointer[time.Time] }

func (o *otherServer) works(now time.Time) bool {
	seen := o.seen.Load()
	return seen != nil && now.Sub(*seen) < otherServerLifetime
}

// isUnreliable reports whether this server's answers for a zone are guesses or out of date. An unreliable server
// also fails the zone's health name, so two unreliable servers never leave the queries to each other.
func (s *server) isUnreliable(z *zone, now time.Time) bool {
	return z.onlyGuesses || now.After(*s.freshUntil.Load())
}

// healthCheck reports whether the server at an address answers a zone's health name.
type healthCheck func(ctx context.Context, apex string, address netip.Addr) bool

// watchOtherServers checks the health of a zone's name servers every second, but only while this server is
// unreliable for that zone.
func (s *server) watchOtherServers(ctx context.Context, isHealthy healthCheck) {
	for tick := time.Tick(otherServerInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		case <-s.applied:
		}
		if c := s.catalog.Load(); c != nil {
			s.checkOtherServers(ctx, c, isHealthy)
		}
	}
}

func (s *server) checkOtherServers(ctx context.Context, c *catalog, isHealthy healthCheck) {
	var checks sync.WaitGroup
	defer checks.Wait()
	for apex, z := range c.zones {
		for i := 0; s.isUnreliable(z, time.Now()) && i < len(z.nameservers); i++ {
			checks.Go(func() {
				if isHealthy(ctx, apex, z.nameservers[i]) {
					z.otherServer.seen.Store(new(time.Now()))
				}
			})
		}
	}
}

func queryHealth(ctx context.Context, apex string, address netip.Addr) bool {
	request := new(dns.Msg).SetQuestion(feed.HealthLabel+"."+apex, dns.TypeTXT)
	request.RecursionDesired = false
	client := dns.Client{Timeout: otherServerTimeout}
	response, _, err := client.ExchangeContext(ctx, request, netip.AddrPortFrom(address, dnsPort).String())
	return err == nil && response.Authoritative && response.Rcode == dns.RcodeSuccess && len(response.Answer) > 0
}
