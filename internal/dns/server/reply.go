package server

import (
	"encoding/binary"
	"net/netip"

	"github.com/miekg/dns"

	"rhid/internal/dns/policy"
)

// reply is the content of a response. Its records belong to the catalog.
type reply struct {
	rcode                    int
	authoritative, truncated bool

	steered policy.Result // has an address if the policy chose the answer
	counter *siteCounter  // of its site

	aliases      []*dns.CNAME // that lead from the question to the answer
	answer, glue []dns.RR
	authority    *dns.SOA
}

// truncate empties the reply and tells the client to use TCP.
func (r *reply) truncate() {
	*r = reply{rcode: r.rcode, authoritative: r.authoritative, truncated: true}
}

// pack encodes the reply within the client's size limit. It omits the additional
// addresses before it truncates, and never sends part of an RRset (RFC 2181, section 9).
func (r *reply) pack(q *query, buffer []byte, limit int) []byte {
	if r.steered.Address.IsValid() && r.aliases == nil { // always fits
		return q.edns.appendOPT(r.appendSteered(buffer[:0], q), r.rcode)
	}
	for {
		packet, err := r.message(q).PackBuffer(buffer[:cap(buffer)])
		if err != nil {
			return nil
		}
		packet = q.edns.appendOPT(packet, r.rcode)
		switch {
		case len(packet) <= limit, r.truncated:
			return packet
		case len(r.glue) > 0:
			r.glue = nil
		default:
			r.truncate()
		}
	}
}

// appendSteered writes the usual response, which has only addresses, without allocating.
func (r *reply) appendSteered(b []byte, q *query) []byte {
	flags := flagResponse | flagAuthoritative | q.flags&(flagRecursionDesired|flagCheckingDisabled)
	b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, q.id), flags)
	b = append(append(b, 0, 1, 0, 1, 0, 0, 0, 0), q.question...) // one question, and one answer
	b = appendAddress(b, r.steered.Address, r.steered.TTL)
	for _, other := range &r.steered.Others {
		if other == nil {
			break
		}
		const answerCountAt = 7
		b[answerCountAt]++
		b = appendAddress(b, other.Address, r.steered.TTL)
	}
	return b
}

func appendAddress(b []byte, ip netip.Addr, ttl uint32) []byte {
	recordType := dns.TypeAAAA
	octets := ip.As16()
	address := octets[:]
	if ip.Is4() {
		recordType = dns.TypeA
		address = octets[12:]
	}
	b = append(b, pointerMark, headerSize, 0, byte(recordType), 0, dns.ClassINET) // the question's name
	return append(append(binary.BigEndian.AppendUint32(b, ttl), 0, byte(len(address))), address...)
}

// message returns every other response, without its OPT record.
func (r *reply) message(q *query) *dns.Msg {
	m := &dns.Msg{Compress: true, Extra: r.glue, MsgHdr: dns.MsgHdr{
		Id: q.id, Response: true, Opcode: q.opcode(), Rcode: r.rcode & 0xf, Authoritative: r.authoritative, Truncated: r.truncated,
		RecursionDesired: q.flags&flagRecursionDesired != 0, CheckingDisabled: q.flags&flagCheckingDisabled != 0,
	}}
	name, _, err := dns.UnpackDomainName(q.question, 0)
	if err != nil {
		return m
	}
	m.Question = []dns.Question{{Name: name, Qtype: q.qtype, Qclass: q.qclass}}
	add := func(record dns.RR) {
		record = dns.Copy(record)
		record.Header().Name = name // preserves the case, and expands a wildcard
		m.Answer = append(m.Answer, record)
	}
	for _, alias := range r.aliases {
		add(alias)
		name = alias.Target
	}
	for _, record := range r.answer {
		add(record)
	}
	if r.steered.Address.IsValid() {
		add(addressRecord(name, r.steered.Address, r.steered.TTL))
	}
	for _, other := range &r.steered.Others {
		if other != nil {
			add(addressRecord(name, other.Address, r.steered.TTL))
		}
	}
	if r.authority != nil {
		m.Ns = []dns.RR{r.authority}
	}
	return m
}
