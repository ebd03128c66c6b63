package server

import (
	"cmp"
	"net/netip"

	"github.com/miekg/dns"
)

const (
	maxUDPSize    = 1232 // bytes that avoid fragmentation (DNS flag day 2020)
	ecsFamilyIPv4 = 1
)

// edns is the EDNS state of one query (RFC 6891), with its client subnet (RFC 7871).
type edns struct {
	request *dns.OPT          // nil without EDNS
	subnet  *dns.EDNS0_SUBNET // echoed in the reply; nil without ECS
	client  netip.Addr        // zero without ECS, or if its source prefix length is 0

	reply   dns.OPT
	options [1]dns.EDNS0
}

// read validates the query's OPT record, and returns a response code.
func (e *edns) read(query *dns.Msg) int {
	for _, record := range query.Extra {
		if opt, ok := record.(*dns.OPT); ok {
			if e.request != nil || opt.Hdr.Name != "." {
				return dns.RcodeFormatError
			}
			e.request = opt
		}
	}
	if e.request == nil {
		return dns.RcodeSuccess
	}
	if e.request.Version() != 0 {
		return dns.RcodeBadVers
	}
	for _, option := range e.request.Option {
		if subnet, ok := option.(*dns.EDNS0_SUBNET); ok && !e.readSubnet(subnet) {
			return dns.RcodeFormatError
		}
	}
	return dns.RcodeSuccess
}

// readSubnet rejects a second option, a scope, and address bits beyond the prefix.
func (e *edns) readSubnet(subnet *dns.EDNS0_SUBNET) bool {
	if e.subnet != nil || subnet.SourceScope != 0 {
		return false
	}
	if subnet.SourceNetmask > 0 {
		e.client, _ = netip.AddrFromSlice(subnet.Address)
		if subnet.Family == ecsFamilyIPv4 {
			e.client = e.client.Unmap()
		}
		if prefix, err := e.client.Prefix(int(subnet.SourceNetmask)); err != nil || prefix.Addr() != e.client {
			return false
		}
	}
	e.subnet = subnet
	return true
}

func (e *edns) clientOr(resolver netip.Addr) netip.Addr { return cmp.Or(e.client, resolver) }

// setScope leaves the scope 0 if the answer was chosen by the resolver's address.
func (e *edns) setScope(bits int) {
	if e.client.IsValid() {
		e.subnet.SourceScope = uint8(bits)
	}
}

func (e *edns) udpLimit() int {
	if e.request == nil {
		return dns.MinMsgSize
	}
	return min(max(int(e.request.UDPSize()), dns.MinMsgSize), maxUDPSize)
}

// appendOPT adds the reply's OPT record, if the query had one.
func (e *edns) appendOPT(records []dns.RR) []dns.RR {
	if e.request == nil {
		return records
	}
	e.reply = dns.OPT{Hdr: dns.RR_Header{Name: ".", Rrtype: dns.TypeOPT}}
	e.reply.SetUDPSize(maxUDPSize)
	e.reply.SetDo(e.request.Do())
	if e.subnet != nil {
		e.options[0] = e.subnet
		e.reply.Option = e.options[:]
	}
	return append(records, &e.reply)
}
