package server

import (
	"net/netip"
	"slices"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/dns/clients"
	"rhid/internal/dns/latency"
	"rhid/internal/dns/policy"
)

// responder turns queries into responses for one goroutine, reusing its memory.
type responder struct {
	server *server
	udp    bool

	// The rest describes the current query.
	catalog *catalog
	query   query
	reply   reply
	class   responseClass

	monitor          *latency.Monitor // nil unless the server measures latency
	cookie           [latency.CookieSize]byte
	proven           bool    // the source address is not forged
	challenged       *domain // the domain whose answer gets the alias of a challenge, or nil
	isChallengeAlias bool    // the query is for such an alias
}

// respond returns the response to packet, in buffer if it fits, or nil to send none.
func (r *responder) respond(packet []byte, source netip.Addr, now time.Time, buffer []byte) []byte {
	if len(packet) < headerSize {
		return nil
	}
	rcode := r.query.parse(packet)
	if r.query.flags&flagResponse != 0 { // answering it could start a loop between two servers
		return nil
	}
	source = source.Unmap().WithZone("")
	r.catalog = r.server.catalog.Load()
	r.class = responseClass{}
	r.reply = reply{rcode: rcode}
	wrongCookie := r.verifySource(source, now)
	switch {
	case rcode != dns.RcodeSuccess: // the reply has the parser's response code
	case !r.asksOnlyForCookie():
		r.reply.rcode = r.validate()
		if r.reply.rcode == dns.RcodeSuccess {
			r.reply.rcode = r.answer(source, now)
		}
	case wrongCookie:
		r.reply.rcode = dns.RcodeBadCookie
	}
	if r.challenged != nil {
		r.addChallenge(r.challenged, source, now)
	}
	counters := &r.server.counters
	limit := dns.MaxMsgSize
	if r.udp {
		limit = r.query.edns.udpLimit()
		switch r.server.limiter.decide(&r.catalog.settings.RateLimit, source, r.class, now) {
		case drop:
			counters.dropped.Add(1)
			return nil
		case slip:
			counters.slipped.Add(1)
			r.reply.truncate()
		}
	}
	response := r.reply.pack(&r.query, buffer, limit)
	counters.responses[r.reply.rcode].Add(1)
	if steered := &r.reply.steered; steered.Address.IsValid() {
		r.reply.counter.count.Add(1)
		counters.reasons[steered.Reason].Add(1)
	}
	return response
}

// validate returns the response code for a query that is not to be looked up, or NOERROR.
func (r *responder) validate() int {
	switch q := &r.query; {
	case q.opcode() == dns.OpcodeUpdate, q.opcode() == dns.OpcodeNotify:
		return dns.RcodeRefused
	case q.opcode() != dns.OpcodeQuery:
		return dns.RcodeNotImplemented
	case q.question == nil:
		return dns.RcodeFormatError
	case q.qclass != dns.ClassINET, q.qtype == dns.TypeAXFR, q.qtype == dns.TypeIXFR:
		return dns.RcodeRefused
	}
	return dns.RcodeSuccess
}

// maxAliases bounds a chain of CNAME records. The resolver may follow the rest.
const maxAliases = 8

// answer adds the records to the reply, and returns its response code. It follows aliases within the server's
// zones (RFC 1034, 4.3.2), because a forwarder and the C library's resolver do not follow them.
func (r *responder) answer(source netip.Addr, now time.Time) int {
	rcode := r.lookUp(r.query.name, source, now)
	class := r.class
	for len(r.reply.answer) > 0 && r.query.qtype != dns.TypeCNAME && r.query.qtype != dns.TypeANY && len(r.reply.aliases) < maxAliases {
		alias, isAlias := r.reply.answer[0].(*dns.CNAME)
		if !isAlias || r.catalog.zoneOf(alias.Target) == nil {
			break
		}
		r.reply.answer = nil
		if slices.Contains(r.reply.aliases, alias) { // a loop
			break
		}
		r.reply.aliases = append(r.reply.aliases, alias)
		rcode = r.lookUp([]byte(alias.Target), source, now)
	}
	if rcode == dns.RcodeServerFailure {
		r.reply = reply{}
	}
	r.class = class
	return rcode
}

func (r *responder) lookUp(name []byte, source netip.Addr, now time.Time) int {
	d, z := r.findDomain(name, source, now)
	switch {
	case z == nil:
		return dns.RcodeRefused
	case d == nil:
		r.class = responseClass{name: z.soa.Hdr.Name, nxdomain: true}
		r.reply.authoritative = true
		r.reply.authority = z.soa
		return dns.RcodeNameError
	}
	r.class = responseClass{name: d.name, perHost: d.health}
	if r.mustFail(d, z, now) {
		return dns.RcodeServerFailure
	}
	r.reply.authoritative = true
	types := []uint16{r.query.qtype, dns.TypeCNAME}
	if r.query.qtype == dns.TypeANY { // gets only one RRset (RFC 8482)
		types = []uint16{dns.TypeA, dns.TypeAAAA, dns.TypeSOA, dns.TypeTXT, dns.TypeCNAME, dns.TypeMX, dns.TypeSRV, dns.TypeCAA}
	}
	for _, recordType := range types {
		if r.addSteered(d, recordType, source) || r.addStatic(d, recordType) {
			r.class.recordType = recordType
			return dns.RcodeSuccess
		}
	}
	r.reply.authority = z.soa // NODATA
	return dns.RcodeSuccess
}

// mustFail reports whether a query for d gets SERVFAIL because this server is unreliable. The health name then always
// fails, a steered name fails only while another name server works, and static records are still answered.
func (r *responder) mustFail(d *domain, z *zone, now time.Time) bool {
	if d.health {
		return r.server.isUnreliable(z, now)
	}
	steered := d.answered != nil
	return steered && r.server.isUnreliable(z, now) && z.otherServer.works(now)
}

func (r *responder) addSteered(d *domain, recordType uint16, source netip.Addr) (found bool) {
	family := policy.IPv4
	if recordType == dns.TypeAAAA {
		family = policy.IPv6
	} else if recordType != dns.TypeA {
		return false
	}
	edns := &r.query.edns
	result := &r.reply.steered
	if usable, unusableBits := r.subnetIsUsable(); usable {
		*result, found = r.catalog.policy.Resolve(d.name, family, edns.client, r.catalog.clients)
		edns.scope = result.Scope
	} else {
		*result, found = r.catalog.policy.ResolveRanked(d.name, family, source, r.catalog.clients, r.observe(d, family, source))
		if found {
			edns.scope = unusableBits
		}
	}
	r.reply.counter = d.counter(result.Site)
	return found
}

// subnetIsUsable reports whether the query's client subnet can choose the answer. A private subnet, as forwarders
// send it, is usable only if the client map has it. For an unusable subnet, scope is the length of the prefix in
// which all subnets are unusable.
func (r *responder) subnetIsUsable() (usable bool, scope int) {
	client := r.query.edns.client
	if !client.IsValid() {
		return false, 0
	}
	scope = privateBits(client)
	if scope == 0 {
		return true, 0
	}
	location, bits := r.catalog.clients.Lookup(client)
	return location != clients.Location{}, max(scope, bits+client.BitLen()-client.Unmap().BitLen())
}

func (r *responder) addStatic(d *domain, recordType uint16) bool {
	r.reply.answer = d.records[recordType]
	if recordType == dns.TypeNS {
		r.reply.glue = d.glue
	}
	return len(r.reply.answer) > 0
}
