package latency

import (
	"crypto/rand"
	"encoding/binary"
	"math/bits"
	"net/netip"
	"time"
)

// CookieSize is the size of a COOKIE option's data, with a server cookie of this server (RFC 7873, section 4).
const CookieSize = 24

// The layout of RFC 9018, after the client cookie, and the limits of its timestamp in seconds.
const (
	cookieVersion = 1 << 24 // with three reserved bytes
	versionOffset = 8
	timeOffset    = 12
	hashOffset    = 16

	cookieLifetime = 3600
	cookieRenewal  = 1800
	cookieSkew     = 300
)

// CookieSecret makes and verifies server cookies. Nodes need not share it: a
// query with another node's cookie is answered as usual, and merely proves nothing.
type CookieSecret [16]byte

func newCookieSecret() (secret CookieSecret) {
	_, _ = rand.Read(secret[:]) // never fails
	return secret
}

// Reply writes the response's option for a well-formed one, and reports whether that proves the source address.
func (s *CookieSecret) Reply(reply *[CookieSize]byte, option []byte, source netip.Addr, now time.Time) (proven bool) {
	copy(reply[:], option)
	seconds := uint32(now.Unix())
	age := int32(seconds - binary.BigEndian.Uint32(reply[timeOffset:])) // serial number arithmetic
	proven = len(option) == CookieSize && age >= -cookieSkew && age <= cookieLifetime &&
		binary.LittleEndian.Uint64(reply[hashOffset:]) == s.hash(reply, source)
	if !proven || age > cookieRenewal {
		binary.BigEndian.PutUint32(reply[versionOffset:], cookieVersion)
		binary.BigEndian.PutUint32(reply[timeOffset:], seconds)
		binary.LittleEndian.PutUint64(reply[hashOffset:], s.hash(reply, source))
	}
	return proven
}

// hash is SipHash-2-4 of the cookie's first 16 bytes and the address. The last word holds the input's length.
func (s *CookieSecret) hash(cookie *[CookieSize]byte, source netip.Addr) uint64 {
	le, address := binary.LittleEndian, source.As16()
	words, count := [...]uint64{le.Uint64(cookie[:]), le.Uint64(cookie[8:]), le.Uint64(address[:]), le.Uint64(address[8:]), 32 << 56}, 5
	if source.Is4() {
		words[2], count = 20<<56|uint64(le.Uint32(address[12:])), 3
	}
	k0, k1 := le.Uint64(s[:]), le.Uint64(s[8:])
	v0, v1, v2, v3 := k0^0x736f6d6570736575, k1^0x646f72616e646f6d, k0^0x6c7967656e657261, k1^0x7465646279746573
	for _, word := range words[:count] {
		v0, v1, v2, v3 = sipRound(sipRound(v0, v1, v2, v3^word))
		v0 ^= word
	}
	v0, v1, v2, v3 = sipRound(sipRound(sipRound(sipRound(v0, v1, v2^0xff, v3))))
	return v0 ^ v1 ^ v2 ^ v3
}

func sipRound(v0, v1, v2, v3 uint64) (_, _, _, _ uint64) {
	v0 += v1
	v2 += v3
	v1 = bits.RotateLeft64(v1, 13) ^ v0
	v3 = bits.RotateLeft64(v3, 16) ^ v2
	v0 = bits.RotateLeft64(v0, 32) + v3
	v2 += v1
	return v0, bits.RotateLeft64(v1, 17) ^ v2, bits.RotateLeft64(v2, 32), bits.RotateLeft64(v3, 21) ^ v0
}
