package forward

const (
	// minPacket is assumed to fit until the search has ended. It leaves room for a tunnel inside IPv6's minimum MTU.
	minPacket = 1000
	// sizeTries is how many probes of one size must go unanswered.
	sizeTries = 2
)

// mtuSearch does a binary search for the largest packet that reaches a peer which drops fragments. A reply does not show
// the size of its probe, so only one probe is in flight at a time.
type mtuSearch struct {
	fits, tooLarge int
	trying, misses int // trying is 0 before the search and after it
}

// newMTUSearch starts a search with the most likely size, which is also the largest.
func newMTUSearch(largest int) mtuSearch {
	return mtuSearch{fits: minPacket, tooLarge: largest + 1, trying: largest}
}

// result returns the largest size that fits, or 0 while the search is running.
func (s *mtuSearch) result() int {
	if s.trying != 0 {
		return 0
	}
	return s.fits
}

// record advances the search with the outcome of a probe of the size that is being tried.
func (s *mtuSearch) record(answered bool) {
	s.misses++
	switch {
	case answered:
		s.fits = s.trying
	case s.misses < sizeTries:
		return
	default:
		s.tooLarge = s.trying
	}
	s.misses = 0
	s.trying = (s.fits + s.tooLarge) / 2
	if s.trying == s.fits {
		s.trying = 0
	}
}
