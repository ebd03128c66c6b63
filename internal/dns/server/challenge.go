package server

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/dns/latency"
)

// A resolver without cookies proves its address by following an alias whose name contains a nonce:
//
//	www.example.             0  CNAME  rhid-NONCE-ID.example.
//	rhid-NONCE-ID.example.  30  A      192.0.2.1
//
// The response is complete, so a client that does not follow aliases loses nothing. Every server answers for the alias
// as for the name that ID stands for, whatever the nonce. The form of the name must therefore never change.

const challengePrefix = "rhid-"

// addChallengeName lets a steered name have such aliases, unless it is a zone's apex, where no alias may stand.
func (c *catalog) addChallengeName(d *domain) {
	if d.zone == nil || d.name == d.zone.soa.Hdr.Name {
		return
	}
	id := sha256.Sum256([]byte(d.name))
	suffix := fmt.Sprintf("-%x.%s", id[:8], d.zone.soa.Hdr.Name)
	if len(challengePrefix)+latency.NonceLength+len(suffix) < maxNameSize {
		d.challengeSuffix = suffix
		c.byChallengeSuffix[suffix] = d
	}
}

// findChallenged returns the domain that an alias stands for, and the nonce. The domain is nil for any other name.
func (c *catalog) findChallenged(name []byte) (d *domain, nonce []byte) {
	const suffixAt = len(challengePrefix) + latency.NonceLength
	if len(name) <= suffixAt || string(name[:len(challengePrefix)]) != challengePrefix {
		return nil, nil
	}
	return c.byChallengeSuffix[string(name[suffixAt:])], name[len(challengePrefix):suffixAt]
}

// findDomain is catalog.find, and also accepts the alias of a challenge as a proof.
func (r *responder) findDomain(name []byte, source netip.Addr, now time.Time) (*domain, *zone) {
	d, nonce := r.catalog.findChallenged(name)
	r.isChallengeAlias = d != nil
	if d == nil {
		return r.catalog.find(name)
	}
	if r.monitor != nil && r.nonceSecret().IsNonceOf(nonce, source, now) {
		r.proven = true
	}
	return d, d.zone
}

// mayChallenge reports whether an alias can be put before the answer for a domain.
func (r *responder) mayChallenge(d *domain) bool {
	return d.challengeSuffix != "" && !r.isChallengeAlias && r.reply.aliases == nil && r.query.qtype != dns.TypeANY
}

// addChallenge gives the alias no TTL, so that only the client which is waiting for this response sees it.
func (r *responder) addChallenge(d *domain, source netip.Addr, now time.Time) {
	target := challengePrefix + r.nonceSecret().Nonce(source, now) + d.challengeSuffix
	r.reply.aliases = []*dns.CNAME{{Hdr: recordHeader(d.name, dns.TypeCNAME, 0), Target: target}}
}

// nonceSecret prefers the cluster's secret, because the resolver may follow the alias at another server.
func (r *responder) nonceSecret() *latency.CookieSecret {
	return cmp.Or(r.monitor.NonceSecret(), &r.server.cookies)
}
