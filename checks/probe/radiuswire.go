package probe

import (
	"cmp"
	"crypto/hmac"
	"crypto/md5"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"rhid/checks"
)

// The subset of RADIUS in use: RFC 2865 (packets, PAP, CHAP), RFC 3579 3.2 (Message-Authenticator), RFC
// 5997 (Status-Server).
const (
	radiusAccessRequest      = 1
	radiusAccessAccept       = 2
	radiusAccessReject       = 3
	radiusAccountingResponse = 5
	radiusAccessChallenge    = 11
	radiusStatusServer       = 12

	attrUserName             = 1
	attrUserPassword         = 2
	attrCHAPPassword         = 3
	attrReplyMessage         = 18
	attrNASIdentifier        = 32
	attrMessageAuthenticator = 80

	radiusHead        = 20   // code, identifier, length, authenticator
	radiusLimit       = 4096 // bytes of a packet
	radiusMaxValue    = 253  // bytes of an attribute's value
	radiusMaxPassword = 128  // bytes that User-Password can carry
)

// radiusAuthenticator ties a response to its request and to the secret.
type radiusAuthenticator [md5.Size]byte

// radiusRequest builds a request. Its Message-Authenticator comes first, so that an attacker can put
// nothing before it (CVE-2024-3596).
type radiusRequest struct {
	buf  []byte
	auth radiusAuthenticator
}

func newRadiusRequest(code, id byte, auth radiusAuthenticator) *radiusRequest {
	r := &radiusRequest{auth: auth, buf: make([]byte, 0, 256)}
	r.buf = append(r.buf, code, id, 0, 0)
	r.buf = append(r.buf, auth[:]...)
	r.add(attrMessageAuthenticator, make([]byte, md5.Size))
	return r
}

func (r *radiusRequest) add(attr byte, value []byte) {
	r.buf = append(append(r.buf, attr, byte(2+len(value))), value...)
}

// addPAP adds the password, obfuscated as in RFC 2865, 5.2.
func (r *radiusRequest) addPAP(password, secret []byte) {
	blocks := max(1, (len(password)+md5.Size-1)/md5.Size)
	hidden := make([]byte, blocks*md5.Size)
	copy(hidden, password)
	before := r.auth[:]
	for b := range slices.Chunk(hidden, md5.Size) {
		pad := md5.Sum(slices.Concat(secret, before))
		subtle.XORBytes(b, b, pad[:])
		before = b
	}
	r.add(attrUserPassword, hidden)
}

// addCHAP answers the challenge, which is the authenticator (RFC 2865, 2.2 and 5.3).
func (r *radiusRequest) addCHAP(password []byte, id byte) {
	sum := md5.Sum(slices.Concat([]byte{id}, password, r.auth[:]))
	r.add(attrCHAPPassword, append([]byte{id}, sum[:]...))
}

// sealed sets the length and the Message-Authenticator, and returns the finished packet.
func (r *radiusRequest) sealed(secret []byte) []byte {
	binary.BigEndian.PutUint16(r.buf[2:], uint16(len(r.buf)))
	mac := hmac.New(md5.New, secret)
	mac.Write(r.buf)
	copy(r.buf[radiusHead+2:], mac.Sum(nil))
	return r.buf
}

// radiusReply is a well-formed response. It is untrusted until verify succeeds.
type radiusReply struct {
	code, id byte
	raw      []byte // cut to the packet's length field
	message  []byte // all Reply-Message attributes, concatenated
	mac      int    // offset of the Message-Authenticator's value; 0 without one
}

// parseRadius checks the structure of a packet (RFC 2865, 3 and 5).
func parseRadius(b []byte) (*radiusReply, error) {
	if len(b) < radiusHead {
		return nil, fmt.Errorf("%d bytes are too short for a packet", len(b))
	}
	length := int(binary.BigEndian.Uint16(b[2:]))
	if length < radiusHead || length > radiusLimit || length > len(b) {
		return nil, fmt.Errorf("%d bytes with a length field of %d", len(b), length)
	}
	p := &radiusReply{code: b[0], id: b[1], raw: b[:length]} // the rest is padding
	for at := radiusHead; at < length; {
		if at+2 > length || b[at+1] < 2 || at+int(b[at+1]) > length {
			return nil, errors.New("an attribute is longer than the packet")
		}
		value := b[at+2 : at+int(b[at+1])]
		switch b[at] {
		case attrReplyMessage:
			p.message = append(p.message, value...)
		case attrMessageAuthenticator:
			if len(value) != md5.Size || p.mac != 0 {
				return nil, errors.New("its Message-Authenticator is malformed or duplicated")
			}
			p.mac = at + 2
		}
		at += int(b[at+1])
	}
	return p, nil
}

// verify checks that the sender of the response knows the secret: by the response authenticator (RFC 2865,
// 3) and, if present or required, by the Message-Authenticator (RFC 3579, 3.2).
func (p *radiusReply) verify(request radiusAuthenticator, secret []byte, needMAC bool) *checks.Failure {
	signed := slices.Concat(p.raw[:4], request[:], p.raw[radiusHead:])
	sum := md5.Sum(append(signed, secret...))
	if !hmac.Equal(sum[:], p.raw[4:radiusHead]) {
		return checks.Failf(checks.CauseAnswer, "an answer came with a wrong authenticator: "+
			"the server has a different secret for this host, or another host answered")
	}
	if p.mac == 0 {
		if needMAC {
			return checks.Failf(checks.CauseAnswer, "an answer came without a Message-Authenticator")
		}
		return nil
	}
	clear(signed[p.mac : p.mac+md5.Size])
	mac := hmac.New(md5.New, secret)
	mac.Write(signed)
	if !hmac.Equal(mac.Sum(nil), p.raw[p.mac:p.mac+md5.Size]) {
		return checks.Failf(checks.CauseAnswer, "an answer came with a wrong Message-Authenticator: it was modified in transit")
	}
	return nil
}

func radiusName(code byte) string {
	names := map[byte]string{
		radiusAccessAccept: "Access-Accept", radiusAccessReject: "Access-Reject", radiusAccessChallenge: "Access-Challenge",
		radiusAccountingResponse: "Accounting-Response",
	}
	return cmp.Or(names[code], fmt.Sprintf("a packet of code %d", code))
}
