package forward

import "time"

const (
	probeInterval    = 100 * time.Millisecond
	largeProbeRounds = 3 // every third round includes a full-size probe
	maxUnanswered    = 7
)

// liveness judges one peer. It counts unanswered probes instead of measuring
// time, so a stall of this process cannot evict the peer.
type liveness struct {
	peer                        Peer
	unanswered, unansweredLarge int
	replied                     bool
	status                      PeerStatus

	largeSize     int  // of the last large probe
	largeAnswered bool // likewise
	largeProbes   int
	search        mtuSearch // zero unless it drops fragments
	misses        int       // in a row, of probes of the size that the search has found
}

// newLiveness presumes that the peer answers: waiting for proof would reset its connections at every restart.
func newLiveness(peer Peer) *liveness {
	return &liveness{peer: peer, status: PeerStatus{Answers: true}}
}

func (l *liveness) recordReply(large bool) {
	l.unanswered = 0
	l.replied = true
	l.largeAnswered = l.largeAnswered || large
}

// nextLargeSize judges the last large probe and returns the size of the next. That is full, unless the peer drops
// fragments. After the search, the size that fits takes turns with full and with unfragmented, to notice any change.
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
		fallthrough
	case l.search.trying != 0:
		l.largeSize = l.search.trying
	default:
		l.largeSize = []int{l.search.fits, full, l.search.fits, unfragmented}[l.largeProbes%4]
	}
	l.largeAnswered = false
	return l.largeSize
}

func (l *liveness) judgeLargeProbe(full, unfragmented int) {
	switch size, answered := l.largeSize, l.largeAnswered; {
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
	answers := l.unanswered < maxUnanswered
	l.status = PeerStatus{Answers: answers, Probed: l.replied || !answers, DropsFragments: answers && l.unansweredLarge >= maxUnanswered}
	if l.status.DropsFragments {
		l.status.MaxPacket = l.search.result()
	}
	return l.status != old
}
