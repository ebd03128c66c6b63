package server

import (
	"encoding/binary"
	"net/netip"

	"github.com/miekg/dns"
)

const (
	maxUDPSize       = 1232 // bytes that avoid fragmentation (DNS flag day 2020)
	optionHeaderSize = 4    // code and length
	flagDNSSECOK     = 0x80

	subnetFixedSize = 4 // family, source prefix length and scope prefix length
	familyIPv4      = 1
	familyIPv6      = 2

	clientCookieSize    = 8
	minServerCookieSize = 8
	maxServerCookieSize = 32
)

// edns is the EDNS state of one query (RFC 6891), with its client subnet (RFC 7871). Its slices refer to the packet.
type edns struct {
	present  bool
	version  uint8
	dnssecOK bool
	udpSize  int
	options  []byte

	subnet []byte     // the option's data, which the reply echoes; nil without ECS
	client netip.Addr // zero without ECS, or if its source prefix length is 0
	scope  int        // of the reply
	cookie []byte     // the option's data (RFC 7873), or nil

	replyCookie []byte // nil if the query has none
}

// newEDNS takes the fixed part of an OPT record, and its data.
func newEDNS(fixed, options []byte) edns {
	return edns{
		present: true, udpSize: int(binary.BigEndian.Uint16(fixed[2:])), version: fixed[5], dnssecOK: fixed[6]&flagDNSSECOK != 0,
		options: options,
	}
}

// parseOptions returns a response code. Unknown options are ignored.
func (e *edns) parseOptions() int {
	if e.version != 0 {
		return dns.RcodeBadVers
	}
	for rest := e.options; len(rest) > 0; {
		header, data, ok := cut(rest, optionHeaderSize)
		if ok {
			data, rest, ok = cut(data, int(binary.BigEndian.Uint16(header[2:])))
		}
		if !ok || !e.parseOption(binary.BigEndian.Uint16(header), data) {
			e.subnet = nil
			e.client = netip.Addr{}
			e.cookie = nil
			return dns.RcodeFormatError
		}
	}
	return dns.RcodeSuccess
}

func (e *edns) parseOption(code uint16, data []byte) bool {
	switch code {
	case dns.EDNS0SUBNET:
		return e.subnet == nil && e.parseSubnet(data)
	case dns.EDNS0COOKIE:
		if e.cookie == nil { // only the first counts
			e.cookie = data
		}
		size := len(data) - clientCookieSize
		return size == 0 || (minServerCookieSize <= size && size <= maxServerCookieSize)
	}
	return true
}

// parseSubnet rejects a scope, too many or too few address bytes, and bits beyond the prefix.
func (e *edns) parseSubnet(data []byte) bool {
	fixed, address, ok := cut(data, subnetFixedSize)
	if !ok {
		return false
	}
	family := binary.BigEndian.Uint16(fixed)
	bits := int(fixed[2])
	e.subnet = data
	if fixed[3] != 0 || len(address) != (bits+7)/8 || family > familyIPv6 {
		return false
	}
	var octets [16]byte
	copy(octets[:], address)
	switch {
	case bits == 0: // older versions of dig send a prefix length of 0 with family 0
		return true
	case family == familyIPv4:
		e.client = netip.AddrFrom4([4]byte(octets[:]))
	case family == familyIPv6:
		e.client = netip.AddrFrom16(octets)
	}
	prefix := netip.PrefixFrom(e.client, bits)
	return prefix.IsValid() && prefix.Masked() == prefix
}

func (e *edns) udpLimit() int { return min(max(e.udpSize, dns.MinMsgSize), maxUDPSize) }

// appendOPT adds the reply's OPT record to a complete message, if the query had one.
func (e *edns) appendOPT(message []byte, rcode int) []byte {
	if !e.present {
		return message
	}
	const additionalCount = 10 // offset in the header
	binary.BigEndian.PutUint16(message[additionalCount:], binary.BigEndian.Uint16(message[additionalCount:])+1)
	var flags byte
	if e.dnssecOK {
		flags = flagDNSSECOK
	}
	message = append(message, 0, 0, byte(dns.TypeOPT), maxUDPSize>>8, maxUDPSize&0xff, byte(rcode>>4), 0, flags, 0, 0, 0)
	start := len(message)
	if e.subnet != nil {
		message = appendOption(message, dns.EDNS0SUBNET, e.subnet)
		message[start+optionHeaderSize+subnetFixedSize-1] = byte(e.scope)
	}
	if e.replyCookie != nil {
		message = appendOption(message, dns.EDNS0COOKIE, e.replyCookie)
	}
	binary.BigEndian.PutUint16(message[start-2:], uint16(len(message)-start)) //nolint:gosec // a few bytes
	return message
}

func appendOption(message []byte, code uint16, data []byte) []byte {
	message = binary.BigEndian.AppendUint16(message, code)
	return append(binary.BigEndian.AppendUint16(message, uint16(len(data))), data...) //nolint:gosec // a few bytes
}

// privateBits returns the prefix length of the block around an address that says nothing about
// a client's place on the internet (RFC 7871, section 11.3), or 0 for a public address.
func privateBits(client netip.Addr) int {
	a := client.Unmap()
	b := a.As16()
	offset := client.BitLen() - a.BitLen()
	first, second := b[12], b[13]
	switch {
	case a.Is6() && (a.IsPrivate() || a.IsLinkLocalUnicast()):
		return 10
	case a.Is6() && (a.IsLoopback() || a.IsUnspecified()):
		return a.BitLen()
	case a.Is6():
		return 0
	case first == 0, first == 10, first == 127:
		return offset + 8
	case first == 100 && second&0xc0 == 64: // carrier-grade NAT (RFC 6598)
		return offset + 10
	case first == 172 && a.IsPrivate():
		return offset + 12
	case a.IsPrivate(), a.IsLinkLocalUnicast():
		return offset + 16
	}
	return 0
}
