package server

import (
	"net/netip"
	"strings"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/dns/policy"
)

const headerSize = 12

// responder turns queries into responses for one goroutine, reusing its memory.
type responder struct {
	server *server
	udp    bool

	// The rest describes the current query.
	catalog      *catalog
	query, reply dns.Msg
	edns         edns
	class        responseClass
	steered      *siteCounter // nil unless the policy chose the answer
	reason       policy.Reason
	record       dns.A
}

// respond returns the response to packet, in buffer if it fits, or nil to send none.
func (r *responder) respond(packet []byte, source netip.Addr, now time.Time, buffer []byte) []byte {
	if len(packet) < headerSize {
		return nil
	}
	r.query = dns.Msg{}
	err := r.query.Unpack(packet)
	if r.query.Response { // answering it could start a loop between two servers
		return nil
	}
	source = source.Unmap().WithZone("")
	r.startReply()
	if err != nil {
		r.reply.Rcode = dns.RcodeFormatError
	} else if r.reply.Rcode = r.validate(); r.reply.Rcode == dns.RcodeSuccess {
		r.reply.Rcode = r.answer(source, now)
	}
	counters := &r.server.counters
	if r.udp {
		switch r.server.limiter.decide(&r.catalog.settings.RateLimit, source, r.class, now) {
		case drop:
			counters.dropped.Add(1)
			return nil
		case slip:
			counters.slipped.Add(1)
			r.truncate()
		}
	}
	response := r.pack(buffer[:cap(buffer)])
	counters.responses[r.reply.Rcode].Add(1)
	if r.steered != nil {
		r.steered.count.Add(1)
		counters.reasons[r.reason].Add(1)
	}
	return response
}

func (r *responder) startReply() {
	r.catalog, r.edns, r.class, r.steered = r.server.catalog.Load(), edns{}, responseClass{}, nil
	r.reply = dns.Msg{
		MsgHdr: dns.MsgHdr{
			Id: r.query.Id, Response: true, Opcode: r.query.Opcode,
			RecursionDesired: r.query.RecursionDesired, CheckingDisabled: r.query.CheckingDisabled,
		},
		Answer: r.reply.Answer[:0], Ns: r.reply.Ns[:0], Extra: r.reply.Extra[:0],
	}
	// Unpack accepts a question that is cut short, and leaves its class 0.
	if len(r.query.Question) == 1 && r.query.Question[0].Qclass != 0 {
		r.reply.Question = r.query.Question
	}
}

// validate returns the response code for a query that is not to be looked up, or NOERROR.
func (r *responder) validate() int {
	switch rcode := r.edns.read(&r.query); {
	case rcode != dns.RcodeSuccess:
		return rcode
	case r.query.Opcode == dns.OpcodeUpdate, r.query.Opcode == dns.OpcodeNotify:
		return dns.RcodeRefused
	case r.query.Opcode != dns.OpcodeQuery:
		return dns.RcodeNotImplemented
	case len(r.reply.Question) == 0:
		return dns.RcodeFormatError
	}
	if q := r.query.Question[0]; q.Qclass != dns.ClassINET || q.Qtype == dns.TypeAXFR || q.Qtype == dns.TypeIXFR {
		return dns.RcodeRefused
	}
	return dns.RcodeSuccess
}

// answer adds the records to the reply, and returns its response code.
func (r *responder) answer(source netip.Addr, now time.Time) int {
	question := r.query.Question[0]
	name := strings.ToLower(question.Name)
	d := r.catalog.domains[name]
	if d == nil {
		soa := r.catalog.zoneOf(name)
		if soa == nil {
			return dns.RcodeRefused
		}
		r.class = responseClass{name: soa.Hdr.Name, nxdomain: true}
		r.reply.Authoritative, r.reply.Ns = true, append(r.reply.Ns, soa)
		return dns.RcodeNameError
	}
	r.class = responseClass{name: name, perHost: d.health}
	if d.health && now.After(*r.server.freshUntil.Load()) {
		return dns.RcodeServerFailure
	}
	r.reply.Authoritative = true
	types := []uint16{question.Qtype}
	if question.Qtype == dns.TypeANY { // gets only one RRset (RFC 8482)
		types = []uint16{dns.TypeA, dns.TypeAAAA, dns.TypeSOA, dns.TypeTXT}
	}
	for _, recordType := range types {
		if r.addSteered(d, name, recordType, source) || r.addStatic(d, recordType) {
			r.class.recordType = recordType
			return dns.RcodeSuccess
		}
	}
	if soa := r.catalog.zoneOf(name); soa != nil {
		r.reply.Ns = append(r.reply.Ns, soa) // NODATA
	}
	return dns.RcodeSuccess
}

func (r *responder) addSteered(d *domain, name string, recordType uint16, source netip.Addr) bool {
	family := policy.IPv4
	if recordType == dns.TypeAAAA {
		family = policy.IPv6
	} else if recordType != dns.TypeA {
		return false
	}
	result, found := r.catalog.policy.Resolve(name, family, r.edns.clientOr(source), r.catalog.clients)
	if found {
		r.reply.Answer = append(r.reply.Answer, r.steeredRecord(result.Address, result.TTL))
		r.edns.setScope(result.Scope)
		r.steered, r.reason = d.counter(result.Site), result.Reason
	}
	return found
}

func (r *responder) addStatic(d *domain, recordType uint16) bool {
	for _, record := range d.records {
		if record.Header().Rrtype == recordType {
			record = dns.Copy(record)
			record.Header().Name = r.query.Question[0].Name // preserves the case
			r.reply.Answer = append(r.reply.Answer, record)
		}
	}
	if recordType == dns.TypeNS {
		r.reply.Extra = append(r.reply.Extra, d.glue...)
	}
	return len(r.reply.Answer) > 0
}

// truncate empties the reply and tells the client to use TCP.
func (r *responder) truncate() {
	r.reply.Truncated, r.steered = true, nil
	r.reply.Answer, r.reply.Ns, r.reply.Extra = r.reply.Answer[:0], r.reply.Ns[:0], r.reply.Extra[:0]
}

// pack encodes the reply within the client's size limit. It omits the additional
// addresses before it truncates, and never sends part of an RRset (RFC 2181, section 9).
func (r *responder) pack(buffer []byte) []byte {
	limit := dns.MaxMsgSize
	if r.udp {
		limit = r.edns.udpLimit()
	}
	r.reply.Compress = r.steered == nil // slow, and saves little on a single address
	for {
		glue := r.reply.Extra
		r.reply.Extra = r.edns.appendOPT(glue)
		packet, err := r.reply.PackBuffer(buffer)
		switch {
		case err != nil:
			return nil
		case len(packet) <= limit, r.reply.Truncated:
			return packet
		case len(glue) > 0, !r.reply.Compress:
			r.reply.Extra, r.reply.Compress = glue[:0], true
		default:
			r.truncate()
		}
	}
}

// steeredRecord is addressRecord for the queried name, without allocations for IPv4.
func (r *responder) steeredRecord(address netip.Addr, ttl uint32) dns.RR {
	name := r.query.Question[0].Name
	if !address.Is4() {
		return addressRecord(name, address, ttl)
	}
	octets := address.As4()
	r.record = dns.A{Hdr: recordHeader(name, dns.TypeA, ttl), A: append(r.record.A[:0], octets[:]...)}
	return &r.record
}
