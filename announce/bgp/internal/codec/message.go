// Package codec frames and parses BGP messages, and validates all that a router sends.
package codec

import (
	"encoding/binary"
	"io"
	"math"
	"slices"
)

// BGP message types (RFC 4271, 2918).
const (
	MsgOpen         = 1
	MsgUpdate       = 2
	MsgNotification = 3
	MsgKeepalive    = 4
	MsgRefresh      = 5
)

// Message framing and address families.
const (
	marker      = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff"
	HeaderLen   = 19
	MaxMessage  = 4096 // extended messages (RFC 8654) are not offered
	asTrans     = 23456
	AFIIPv4     = 1
	AFIIPv6     = 2
	SAFIUnicast = 1
)

// Supported capabilities (RFC 5492); others are ignored.
const (
	capMultiprotocol = 1
	capRefresh       = 2
	capExtended      = 5
	capRole          = 9
	capFourOctet     = 65
	capHostname      = 73
)

// Message is one BGP message, with its header.
type Message struct {
	Type byte
	Raw  []byte
}

// Body returns what follows the header.
func (m Message) Body() []byte { return m.Raw[HeaderLen:] }

// Pack puts a header before body.
func Pack(kind byte, body []byte) []byte {
	raw := binary.BigEndian.AppendUint16([]byte(marker), uint16(HeaderLen+len(body))) //nolint:gosec // rhid writes short ones
	return append(append(raw, kind), body...)
}

// ReadMessage reads one message into buf. For an invalid header, the error is a *Notification.
func ReadMessage(r io.Reader, buf []byte) (Message, error) {
	h := buf[:HeaderLen]
	if _, err := io.ReadFull(r, h); err != nil {
		return Message{}, err
	}
	if string(h[:16]) != marker {
		return Message{}, &Notification{Code: 1, Subcode: 1}
	}
	length := int(binary.BigEndian.Uint16(h[16:]))
	kind := h[18]
	minLength := HeaderLen
	maxLength := MaxMessage
	switch kind {
	case MsgOpen:
		minLength = 29
	case MsgUpdate:
		minLength = 23
	case MsgNotification:
		minLength = 21
	case MsgKeepalive:
		maxLength = HeaderLen
	case MsgRefresh:
		minLength = 23
		maxLength = 23
	default:
		return Message{}, &Notification{Code: 1, Subcode: 3, Data: []byte{kind}}
	}
	if length < minLength || length > maxLength {
		return Message{}, &Notification{Code: 1, Subcode: 2, Data: slices.Clone(h[16:18])}
	}
	_, err := io.ReadFull(r, buf[HeaderLen:length])
	return Message{Type: kind, Raw: buf[:length]}, err
}

// OpenMessage holds the OPEN fields that rhid reads and sends.
type OpenMessage struct {
	ASN                 uint32
	Hold                uint16
	ID                  [4]byte
	V4, V6              bool
	Extended            bool // RFC 8950 for IPv4 unicast
	FourOctet, Refresh  bool
	Host                string // draft-walton-bgp-hostname-capability; shown to the router's operators
	Role                string // RFC 9234; empty for none
	multiprotocolListed bool
}

// ParseOpen parses the body of an OPEN. Without a multiprotocol capability, a neighbour supports only IPv4 unicast (RFC 4760).
func ParseOpen(b []byte) (OpenMessage, *Notification) {
	if len(b) < 10 {
		return OpenMessage{}, &Notification{Code: 1, Subcode: 2}
	}
	if b[0] != 4 {
		return OpenMessage{}, &Notification{Code: 2, Subcode: 1, Data: []byte{0, 4}}
	}
	o := OpenMessage{ASN: uint32(binary.BigEndian.Uint16(b[1:])), Hold: binary.BigEndian.Uint16(b[3:]), ID: [4]byte(b[5:9])}
	params := b[10:]
	width := 1
	want := int(b[9])
	if len(params) >= 3 && b[9] == 255 && params[0] == 255 { // RFC 9072
		width = 2
		want = int(binary.BigEndian.Uint16(params[1:]))
		params = params[3:]
	}
	bad := &Notification{Code: 2}
	if len(params) != want {
		return o, bad
	}
	for len(params) > 0 {
		if len(params) < 1+width {
			return o, bad
		}
		kind := params[0]
		n := int(params[width])
		if width == 2 {
			n |= int(params[1]) << 8
		}
		params = params[1+width:]
		if len(params) < n {
			return o, bad
		}
		if kind != 2 {
			return o, &Notification{Code: 2, Subcode: 4}
		}
		if !o.capabilities(params[:n]) {
			return o, bad
		}
		params = params[n:]
	}
	o.V4 = o.V4 || !o.multiprotocolListed
	return o, nil
}

// capabilities parses one optional parameter and reports whether its lengths are consistent. A capability with
// the wrong length for its code is ignored.
func (o *OpenMessage) capabilities(b []byte) bool {
	for len(b) > 0 {
		if len(b) < 2 || len(b) < 2+int(b[1]) {
			return false
		}
		v := b[2 : 2+int(b[1])]
		switch {
		case b[0] == capMultiprotocol && len(v) == 4:
			o.multiprotocolListed = true
			family := binary.BigEndian.Uint16(v)
			o.V4 = o.V4 || (family == AFIIPv4 && v[3] == SAFIUnicast)
			o.V6 = o.V6 || (family == AFIIPv6 && v[3] == SAFIUnicast)
		case b[0] == capExtended && len(v)%6 == 0:
			for t := range slices.Chunk(v, 6) {
				o.Extended = o.Extended || [6]byte(t) == [6]byte{0, AFIIPv4, 0, SAFIUnicast, 0, AFIIPv6}
			}
		case b[0] == capFourOctet && len(v) == 4:
			o.FourOctet = true
			o.ASN = binary.BigEndian.Uint32(v)
		case b[0] == capRole && len(v) == 1:
			o.Role = roleName(v[0])
		case b[0] == capRefresh && len(v) == 0:
			o.Refresh = true
		}
		b = b[2+int(b[1]):]
	}
	return true
}

// Pack encodes the OPEN.
func (o OpenMessage) Pack() []byte {
	var caps []byte
	put := func(code byte, v ...byte) { caps = append(append(caps, code, byte(len(v))), v...) }
	if o.Refresh {
		put(capRefresh)
	}
	if o.V4 {
		put(capMultiprotocol, 0, AFIIPv4, 0, SAFIUnicast)
	}
	if o.V6 {
		put(capMultiprotocol, 0, AFIIPv6, 0, SAFIUnicast)
	}
	if o.Extended {
		put(capExtended, 0, AFIIPv4, 0, SAFIUnicast, 0, AFIIPv6)
	}
	if o.FourOctet {
		put(capFourOctet, binary.BigEndian.AppendUint32(nil, o.ASN)...)
	}
	if code := slices.Index(roles(), o.Role); code >= 0 {
		put(capRole, byte(code))
	}
	if name := o.Host[:min(len(o.Host), 64)]; name != "" {
		put(capHostname, append(append([]byte{byte(len(name))}, name...), 0)...)
	}
	b := binary.BigEndian.AppendUint16([]byte{4}, ShortASN(o.ASN))
	b = binary.BigEndian.AppendUint16(b, o.Hold)
	b = append(b, o.ID[:]...)
	b = append(b, byte(len(caps)+2), 2, byte(len(caps)))
	return Pack(MsgOpen, append(b, caps...))
}

// UnicastCapabilities returns the Data field of a NOTIFICATION that asks for an address family (RFC 5492, 5).
func UnicastCapabilities() []byte {
	return []byte{capMultiprotocol, 4, 0, AFIIPv4, 0, SAFIUnicast, capMultiprotocol, 4, 0, AFIIPv6, 0, SAFIUnicast}
}

// roles returns the names of the roles in the order of their codes (RFC 9234, 4.1).
func roles() []string { return []string{"provider", "rs", "rs-client", "customer", "peer"} }

func roleName(code byte) string {
	if names := roles(); int(code) < len(names) {
		return names[code]
	}
	return "unknown"
}

// ShortASN returns asn for a two-octet field, or AS_TRANS if it does not fit (RFC 6793).
func ShortASN(asn uint32) uint16 {
	if asn > math.MaxUint16 {
		return asTrans
	}
	return uint16(asn)
}

// ParseNotification reads the body of a NOTIFICATION, with the text of RFC 9003.
func ParseNotification(b []byte) *Notification {
	n := &Notification{Code: b[0], Subcode: b[1]}
	if d := b[2:]; n.Code == 6 && (n.Subcode == 2 || n.Subcode == 4) && len(d) > 0 && len(d) > int(d[0]) {
		n.Detail = string(d[1 : 1+int(d[0])])
	}
	return n
}
