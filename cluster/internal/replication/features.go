package replication

import (
	"time"

	"rhid/cluster/internal/message"
)

// Features belong to one run of a peer. They are in its metadata, next to its incarnation, so they change together with it.

// maxOvertake is how long a run's hello may arrive before memberlist's notice of that run. It allows for three push/pulls
// with the slowest profile.
const maxOvertake = 30 * time.Second

// olderHello is a peer's last hello from a release up to 0.9.0. Such a release has no features in its metadata, and its
// hello does not name its run.
type olderHello struct {
	features uint8
	at       time.Time
}

// features returns the features of this node that do not depend on its state.
func (r *replica) features() uint8 {
	return (message.FeatureFragments | message.FeatureMetadata) &^ r.HiddenFeatures
}

// MetadataFeatures returns the features for this node's metadata.
func (r *replica) MetadataFeatures() uint8 {
	if r.features()&message.FeatureMetadata == 0 {
		return 0
	}
	return r.features()
}

// recordFeatures keeps the features of a hello, unless its sender's metadata lists them.
func (p *Peer) recordFeatures(hello *message.Message, now time.Time) {
	if hello.Features&message.FeatureMetadata == 0 {
		p.olderHello = olderHello{features: hello.Features, at: now}
	}
}

// runFeatures returns the features of the run that memberlist has reported last.
func (p *Peer) runFeatures() uint8 {
	switch {
	case p.Meta.Features != 0:
		return p.Meta.Features
	case p.Began.Sub(p.olderHello.at) > maxOvertake: // The hello is from an earlier run.
		return 0
	default:
		return p.olderHello.features
	}
}

// ReadsFragments reports whether the current run of a live peer reassembles fragments.
func (p *Peer) ReadsFragments() bool { return p.Alive && p.runFeatures()&message.FeatureFragments != 0 }

// MayHaveRolledBack reports whether a recent hello contradicts the peer's metadata. Either the peer has restarted with
// a release that reads no fragments, and memberlist has yet to notice, or the hello of an earlier run was delayed.
func (p *Peer) MayHaveRolledBack(now time.Time) bool {
	hello := p.olderHello
	isRecent := hello.at.After(p.Began) && now.Sub(hello.at) <= maxOvertake
	return p.ReadsFragments() && isRecent && hello.features&message.FeatureFragments == 0
}
