package web

import (
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/api/control"
	"rhid/internal/dns/feed"
	"rhid/internal/dns/latency"
	"rhid/internal/dns/policy"
	"rhid/internal/monitoring/report"
)

func (e exposition) dns(snap *report.Snapshot, status *control.DNS) {
	if status == nil || snap.DNS.Server == nil {
		return
	}
	e.gauge("dns_server_up", "Whether rhid dns is connected to the daemon.").set(boolValue(status.Connected))
	e.gauge("dns_table_age_seconds", "Time since rhid dns last confirmed that it has the latest answer table.").
		set(max(0, snap.Now.Sub(snap.DNS.Server.Confirmed).Seconds()))
	e.gauge("dns_client_prefixes", "Prefixes loaded from the client file.").set(float64(status.ClientPrefixes))
	e.dnsNames(status.Names)
	e.dnsCounters(&snap.DNS.Server.Counters)
	if status.Latency != nil {
		e.dnsLatency(status.Latency, &snap.Latency.Report.Counters)
	}
}

// dnsLatency exports the latency measurements. A single resolver gets no series, because outside clients would then
// control the number of series.
func (e exposition) dnsLatency(l *control.DNSLatency, c *latency.Counters) {
	e.gauge("dns_latency_resolvers", "Resolver networks in the latency table.").set(float64(l.Resolvers))
	e.gauge("dns_latency_resolvers_limit", "Size limit of the latency table.").set(float64(l.Limit))
	answering := e.gauge("dns_latency_answering_resolvers", "Resolver networks that answer the probes of a path.", "site", "link")
	preferred := e.gauge("dns_latency_preferring_resolvers", "Resolver networks for which a path is chosen.", "site", "link")
	rtt := e.gauge("dns_latency_rtt_seconds", "Median round trip of a path, over the resolver networks that answer.", "site", "link")
	for _, p := range l.Paths {
		answering.set(float64(p.Answering), p.Site, p.Link)
		preferred.set(float64(p.Preferred), p.Site, p.Link)
		if p.Answering > 0 {
			rtt.set(p.MedianMS/1000, p.Site, p.Link)
		}
	}
	e.counter("dns_latency_probes_total", "Latency probes of this node.", "result").
		setEach(map[string]uint64{"answered": c.Answered, "lost": c.Lost, "unsent": c.Unsent})
	e.counter("dns_latency_challenges_total", "Responses with an alias by which a resolver proves its address.").set(float64(c.Challenges))
}

func (e exposition) dnsNames(names []control.DNSName) {
	up := e.gauge("dns_name_up", "Whether each address family of a name has an answer that is not down.", "name")
	state := e.gauge("dns_site_state", "Current state of a site for a name. Always 1.", "name", "site", "state")
	shed := e.gauge("dns_site_shed_ratio", "Share of its clients that a site sends elsewhere.", "name", "site")
	score := e.gauge("dns_site_score", "Health score of a site for a name, 0 to 100.", "name", "site")
	linkUp := e.gauge("dns_link_up", "Whether a link of DNS answers is up.", "link", "site")
	linkShed := e.gauge("dns_link_shed_ratio", "Share of its clients that a link sends elsewhere.", "name", "link")
	addressState := e.gauge("dns_address_state", "What the other sites' probes show about an address. Always 1.", "name", "address", "state")
	var seen [][2]string
	for _, n := range names {
		up.set(boolValue(!n.AllDown), n.Name)
		addresses := map[netip.Addr]bool{} // A name may list an address for several ISPs.
		for _, site := range n.Sites {
			state.set(1, n.Name, site.Site, string(site.State))
			shed.set(float64(site.Shed)/100, n.Name, site.Site)
			score.set(float64(site.Score), n.Name, site.Site)
			for i, a := range site.Answers {
				if a.State != "" && !addresses[a.Address] {
					addresses[a.Address] = true
					addressState.set(1, n.Name, a.Address.String(), string(a.State))
				}
				if a.LinkLoad != "" && !slices.ContainsFunc(site.Answers[:i], func(b control.DNSAnswer) bool { return b.Link == a.Link }) {
					linkShed.set(float64(a.LinkShed)/100, n.Name, a.Link)
				}
				if key := [2]string{a.Link, site.Site}; a.Link != "" && !slices.Contains(seen, key) {
					seen = append(seen, key)
					linkUp.set(boolValue(a.LinkState != policy.Down), a.Link, site.Site)
				}
			}
		}
	}
}

func (e exposition) dnsCounters(c *feed.Counters) {
	e.counter("dns_queries_total", "DNS queries received.", "transport").setEach(map[string]uint64{"udp": c.UDPQueries, "tcp": c.TCPQueries})
	e.counter("dns_responses_total", "DNS responses, by response code.", "rcode").setEach(c.Responses)
	e.counter("dns_decisions_total", "Steered answers, by the rule that chose them.", "reason").setEach(c.Reasons)
	e.counter("dns_rate_limited_total", "Responses that exceeded the rate limit.", "action").
		setEach(map[string]uint64{"dropped": c.Dropped, "truncated": c.Slipped})
	e.counter("dns_tcp_evicted_total", "TCP connections closed at the connection limit.").set(float64(c.TCPEvicted))

	// The counts come from another process, and a repeated series would fail the whole scrape.
	totals := map[[2]string]uint64{}
	for _, a := range c.Answers {
		totals[[2]string{strings.TrimSuffix(a.Name, "."), a.Site}] += a.Count
	}
	answers := e.counter("dns_answers_total", "Steered answers, by name and site.", "name", "site")
	for labels, n := range totals {
		answers.set(float64(n), labels[:]...)
	}
}
