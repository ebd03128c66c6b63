package latency

import (
	"crypto/rand"
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/dchest/siphash"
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

// NewCookieSecret returns a random secret.
func NewCookieSecret() (secret CookieSecret) {
	_, _ = rand.Read(secret[:]) // never fails
	return secret
}

// Reply writes the COOKIE option of a response into reply. option is the query's option, which must be
// well-formed. Reply reports whether the query had a valid server cookie, which proves its source address.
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

// hash is SipHash-2-4 of the cookie's first 16 bytes and the address.
func (s *CookieSecret) hash(cookie *[CookieSize]byte, source netip.Addr) uint64 {
	input := append(make([]byte, 0, hashOffset+16), cookie[:hashOffset]...)
	address := source.As16()
	input = append(input, address[len(address)-source.BitLen()/8:]...)
	return siphash.Hash(binary.LittleEndian.Uint64(s[:]), binary.LittleEndian.Uint64(s[8:]), input)
}
