package forward

import "time"

const (
	probeInterval    = 100 * time.Millisecond
	largeProbeRounds = 3 // every third round includes a full-size probe
	maxUnanswered    = 7
	// maxUnansweredRemote replaces maxUnanswered for a peer in another site, which so leaves the chains after 1.4 s of silence.
	// A WAN can be silent for a second while its carrier switches paths. The packets that are forwarded meanwhile are lost,
	// and TCP repeats them. If the peer had left the chains, this host would answer them with a reset.
	// A longer wait would miss the third retransmission of a client, and so delay its reset until the fourth, after 3 s.
	maxUnansweredRemote = 13

	// restInterval is the time between two rounds at rest. Those rounds probe the members of the chains.
	restInterval = 250 * time.Millisecond
	surveyRounds = 4 // at rest, every fourth round probes the other peers too
	// missedAtRest is what one unanswered probe counts for at rest. It is noticed two rounds after the last answered one, when
	// this many quick probes would be unanswered. So a dead member leaves the chains as early as it does with quick probes.
	missedAtRest = int(2*restInterval/probeInterval) - 1
)

// liveness tracks whether one peer answers through the tunnel. It counts unanswered probes instead of measuring time, so
// a stall of this process cannot evict the peer.
type liveness struct {
	peer                        Peer
	unanswered, unansweredLarge int
	replied                     bool
	inChain                     bool // some VIP's chain has the peer
	remote                      bool // the peer is in another site
	status                      PeerStatus

	largeSize     int  // the size of the last large probe
	largeAnswered bool // the last large probe was answered
	largeProbes   int
	search        mtuSearch // zero unless the peer drops fragments
	misses        int       // consecutive unanswered probes of the size that the search has found
}

// newLiveness returns the state of a new peer, which is presumed to answer. Otherwise it would leave the chains at every
// restart of rhid. The rules are stricter: see reconciler.usablePeers.
func newLiveness(peer Peer) *liveness {
	return &liveness{peer: peer, status: PeerStatus{Answers: true}}
}

func (l *liveness) recordReply(large bool) {
	l.unanswered = 0
	l.replied = true
	l.largeAnswered = l.largeAnswered || large
}

// isInDoubt reports whether the peer's status may be about to change, so that it needs quick probes even at rest.
// It is valid between reading the replies and sending the next probes.
func (l *liveness) isInDoubt() bool {
	switch {
	case !l.status.Answers:
		return l.inChain
	case l.unanswered > 0 || !l.replied:
		return true
	case l.status.DropsFragments:
		return l.status.MaxPacket == 0 || (l.misses > 0 && l.misses < maxUnanswered)
	default:
		return l.largeSize != 0 && (!l.largeAnswered || l.unansweredLarge > 0)
	}
}

// nextLargeSize evaluates the last large probe and returns the size of the next. The size is full, unless the peer drops
// fragments; then an mtuSearch chooses it. After the search, the size that was found alternates with full and with
// unfragmented, so that any change of the path is noticed.
func (l *liveness) nextLargeSize(full, unfragmented int) int {
	l.judgeLargeProbe(full, unfragmented)
	l.largeProbes++
	switch {
	case l.unansweredLarge < maxUnanswered:
		l.largeSize = full
		l.search = mtuSearch{}
	case l.search == mtuSearch{}:
		l.search = newMTUSearch(unfragmented)
		l.misses = 0
		l.largeSize = l.search.trying
	case l.search.trying != 0:
		l.largeSize = l.search.trying
	default:
		l.largeSize = []int{l.search.fits, full, l.search.fits, unfragmented}[l.largeProbes%4]
	}
	l.largeAnswered = false
	return l.largeSize
}

func (l *liveness) judgeLargeProbe(full, unfragmented int) {
	size := l.largeSize
	answered := l.largeAnswered
	switch {
	case size == full && answered:
		l.unansweredLarge = 0
	case size == l.search.trying && size != 0:
		l.search.record(answered)
	case size == l.search.fits && size != 0:
		l.misses++
		if answered {
			l.misses = 0
		} else if l.misses >= maxUnanswered && size > minPacket {
			l.search = mtuSearch{}
		}
	case size == full:
		l.unansweredLarge++
	case size == unfragmented && answered:
		l.search.fits = size
	}
}

func (l *liveness) updateStatus() (changed bool) {
	old := l.status
	limit := maxUnanswered
	if l.remote {
		limit = maxUnansweredRemote
	}
	answers := l.unanswered < limit
	l.status = PeerStatus{Answers: answers, Probed: l.replied || !answers, DropsFragments: answers && l.unansweredLarge >= maxUnanswered}
	if l.status.DropsFragments {
		l.status.MaxPacket = l.search.result()
	}
	return l.status != old
}
