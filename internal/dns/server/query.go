package server

import (
	"encoding/binary"

	"github.com/miekg/dns"
)

// Sizes in a message (RFC 1035, section 4.1).
const (
	headerSize        = 12
	questionFixedSize = 4  // type and class
	recordFixedSize   = 10 // type, class, TTL and data length
	maxNameSize       = 255
	maxLabelSize      = 63
	pointerMark       = 0xc0
)

// Flags of the header.
const (
	flagResponse         = 1 << 15
	flagAuthoritative    = 1 << 10
	flagRecursionDesired = 1 << 8
	flagCheckingDisabled = 1 << 4
	opcodeShift          = 11
	opcodeMask           = 0xf
)

// query is a parsed request. The library's parser allocates for every name and option, accepts
// options of the wrong length, and does not return the OPT record that a FORMERR must echo.
type query struct {
	id, flags     uint16
	questions     int
	question      []byte // as received; nil unless there is exactly one, and it is complete
	name          []byte // in lower case with a final dot; dots and backslashes within labels are escaped
	qtype, qclass uint16
	edns          edns
}

func (q *query) opcode() int { return int(q.flags >> opcodeShift & opcodeMask) }

// parse reads a packet of at least headerSize bytes, and returns a response code. q refers to the packet afterwards.
func (q *query) parse(packet []byte) int {
	word := func(i int) uint16 { return binary.BigEndian.Uint16(packet[2*i:]) }
	*q = query{id: word(0), flags: word(1), questions: int(word(2)), name: q.name[:0]}
	rest := packet[headerSize:]
	ok := true
	for i := 0; ok && i < q.questions; i++ {
		if q.questions == 1 {
			rest, ok = q.parseQuestion(rest)
		} else if rest, ok = skipName(rest); ok {
			_, rest, ok = cut(rest, questionFixedSize)
		}
	}
	firstAdditional := int(word(3)) + int(word(4)) // after the answer and authority records
	records := firstAdditional + int(word(5))
	for i := 0; ok && i < records; i++ {
		rest, ok = q.parseRecord(rest, i >= firstAdditional)
	}
	if !ok {
		return dns.RcodeFormatError
	}
	return q.edns.parseOptions()
}

// parseQuestion rejects compression, because no earlier name exists to point to.
func (q *query) parseQuestion(data []byte) (rest []byte, ok bool) {
	for rest = data; len(rest) > 0 && rest[0] != 0; {
		var label []byte
		size := int(rest[0])
		if label, rest, ok = cut(rest[1:], size); !ok || size > maxLabelSize || len(data)-len(rest) >= maxNameSize {
			return nil, false
		}
		for _, c := range label {
			if c == '.' || c == '\\' {
				q.name = append(q.name, '\\')
			} else if 'A' <= c && c <= 'Z' {
				c += 'a' - 'A'
			}
			q.name = append(q.name, c)
		}
		q.name = append(q.name, '.')
	}
	fixed, rest, ok := cut(rest, 1+questionFixedSize)
	if ok {
		q.question = data[:len(data)-len(rest)]
		q.qtype = binary.BigEndian.Uint16(fixed[1:])
		q.qclass = binary.BigEndian.Uint16(fixed[3:])
	}
	return rest, ok
}

// parseRecord reads an OPT record, and skips any other record. A query may have one OPT record, which must be in
// the additional section and have the root as its name.
func (q *query) parseRecord(data []byte, additional bool) (rest []byte, ok bool) {
	rest, _ = skipName(data)
	fixed, rest, ok := cut(rest, recordFixedSize)
	if !ok {
		return nil, false
	}
	options, rest, ok := cut(rest, int(binary.BigEndian.Uint16(fixed[8:])))
	if binary.BigEndian.Uint16(fixed) != dns.TypeOPT {
		return rest, ok
	}
	valid := ok && additional && data[0] == 0 && !q.edns.present
	q.edns = newEDNS(fixed, options)
	return rest, valid
}

func skipName(data []byte) (rest []byte, ok bool) {
	for len(data) > 0 {
		switch size := int(data[0]); {
		case size == 0:
			return data[1:], true
		case size >= pointerMark:
			_, rest, ok = cut(data, 2)
			return rest, ok
		case size > maxLabelSize:
			return nil, false
		default:
			_, data, _ = cut(data, 1+size)
		}
	}
	return nil, false
}

func cut(data []byte, size int) (head, rest []byte, ok bool) {
	if len(data) < size {
		return nil, nil, false
	}
	return data[:size], data[size:], true
}
