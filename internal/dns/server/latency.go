package server

import (
	"net/netip"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/dns/latency"
	"rhid/internal/dns/policy"
)

func (s *server) ApplyLatency(plan *latency.Plan) {
	s.latencyPlan = plan
	if monitor := s.monitor.Load(); monitor != nil {
		monitor.SetPlan(plan)
	}
	s.updateMonitor()
}

func (s *server) LatencyReport() *latency.Report {
	if monitor := s.monitor.Load(); monitor != nil {
		return monitor.Report()
	}
	return nil
}

// updateMonitor measures while there are both a plan and a name that needs it. Either may arrive first.
func (s *server) updateMonitor() {
	switch c := s.catalog.Load(); {
	case c == nil || !c.byLatency:
		s.stopMonitor()
	case s.latencyPlan != nil && s.monitor.Load() == nil:
		s.monitor.Store(latency.StartMonitor(s.latencyPlan, s.probe, func() bool { return time.Now().Before(*s.freshUntil.Load()) }))
	}
}

// stopMonitor stops measuring. It also forgets the plan, whose proofs may have expired by the time that latency is
// used again.
func (s *server) stopMonitor() {
	if monitor := s.monitor.Swap(nil); monitor != nil {
		monitor.Stop()
		s.latencyPlan = nil
	}
}

// verifySource decides whether the query's source address is proven, by TCP or by a valid cookie, and prepares the
// reply's cookie. Every query with a cookie gets one back, because a resolver that has seen cookies repeats its
// queries over TCP if they stop (RFC 7873, 5.3).
//
// It reports whether the query had a wrong server cookie. That is no error for a query with a question, because
// the cookie may come from another node.
func (r *responder) verifySource(source netip.Addr, now time.Time) (wrongCookie bool) {
	r.monitor = r.server.monitor.Load()
	r.proven = !r.udp
	r.challenged = nil
	if edns := &r.query.edns; edns.cookie != nil {
		valid := r.server.cookies.Reply(&r.cookie, edns.cookie, source, now)
		r.proven = r.proven || valid
		edns.replyCookie = r.cookie[:]
		return !valid && len(edns.cookie) > clientCookieSize
	}
	return false
}

// asksOnlyForCookie matches the query without a question of RFC 7873, section 5.4.
func (r *responder) asksOnlyForCookie() bool {
	return r.query.edns.replyCookie != nil && r.query.questions == 0 && r.query.opcode() == dns.OpcodeQuery
}

// observe counts a query without a usable client subnet, and returns the resolver's ranking or nil.
func (r *responder) observe(d *domain, family policy.Family, source netip.Addr) *policy.Ranking {
	if r.monitor == nil || !d.byLatency[family] {
		return nil
	}
	ranking, challenge := r.monitor.Observe(source, r.proven, r.mayChallenge(d))
	if challenge {
		r.challenged = d
	}
	return ranking
}
