package server

import (
	"hash/maphash"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rhid/internal/dns/feed"
)

const (
	rateBuckets  = 1 << 16
	rateBitsIPv4 = 24
	rateBitsIPv6 = 56
)

// responseClass groups the responses that share a limit, so that varying the query does not
// evade it: one RRset, a name's NODATA, a zone's NXDOMAIN, or (the zero value) all errors.
type responseClass struct {
	name       string
	recordType uint16
	nxdomain   bool
	perHost    bool // so that other hosts of its network cannot make a health check fail
}

type rateAction uint8

const (
	send rateAction = iota
	slip            // send it truncated, so that a real client retries over TCP
	drop
)

// rateLimiter counts responses in windows of one second, in constant memory. Keys that
// collide reset each other's count, so one client is never limited for another's queries.
type rateLimiter struct {
	seed maphash.Seed

	mu      sync.Mutex
	buckets [rateBuckets]rateBucket
}

type rateBucket struct {
	key           uint64
	second, count uint32
}

func newRateLimiter() *rateLimiter { return &rateLimiter{seed: maphash.MakeSeed()} }

func (l *rateLimiter) decide(limit *feed.RateLimit, source netip.Addr, class responseClass, now time.Time) rateAction {
	if limit.PerSecond == 0 {
		return send
	}
	switch excess := l.count(l.key(source, class), uint32(now.Unix())) - limit.PerSecond; {
	case excess <= 0, slices.ContainsFunc(limit.Exempt, func(p netip.Prefix) bool { return p.Contains(source) }):
		return send
	case limit.Slip > 0 && excess%limit.Slip == 0:
		return slip
	}
	return drop
}

func (l *rateLimiter) key(source netip.Addr, class responseClass) uint64 {
	bits := rateBitsIPv6
	if class.perHost {
		bits = source.BitLen()
	} else if source.Is4() {
		bits = rateBitsIPv4
	}
	return maphash.Comparable(l.seed, struct {
		class   responseClass
		network [16]byte
	}{class, netip.PrefixFrom(source, bits).Masked().Addr().As16()})
}

// count adds a response, and returns the key's total in this second.
func (l *rateLimiter) count(key uint64, second uint32) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	bucket := &l.buckets[key%rateBuckets]
	if bucket.key != key || bucket.second != second {
		*bucket = rateBucket{key: key, second: second}
	}
	bucket.count++
	return int(bucket.count)
}
