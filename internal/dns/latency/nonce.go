package latency

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"net/netip"
	"time"
)

// NonceLength is the number of characters in a nonce.
const NonceLength = 2 * (CookieSize - timeOffset)

// Nonce returns a text that only a host which receives the packets of source can learn. It is the time and the hash of a
// server cookie, for a resolver that sends no cookies.
func (s *CookieSecret) Nonce(source netip.Addr, now time.Time) string {
	var cookie [CookieSize]byte
	s.Reply(&cookie, nil, source, now)
	return hex.EncodeToString(cookie[timeOffset:])
}

// IsNonceOf reports whether a nonce was made for source, within the lifetime of a cookie.
func (s *CookieSecret) IsNonceOf(nonce []byte, source netip.Addr, now time.Time) bool {
	var cookie, reply [CookieSize]byte
	if len(nonce) != NonceLength {
		return false
	}
	binary.BigEndian.PutUint32(cookie[versionOffset:], cookieVersion)
	_, err := hex.Decode(cookie[timeOffset:], nonce)
	return err == nil && s.Reply(&reply, cookie[:], source, now)
}

// SharedSecret derives the secret of the nonces from a gossip key, which it does not reveal.
func SharedSecret(gossipKey []byte) *CookieSecret {
	mac := hmac.New(sha256.New, gossipKey)
	mac.Write([]byte("rhid DNS nonces"))
	return new(CookieSecret(mac.Sum(nil)))
}
