package forward

const (
	// minPacket is assumed to fit until the search has ended. It leaves room for a tunnel inside IPv6's minimum MTU.
	minPacket = 1000
	// sizeTries is how many probes of one size must go unanswered.
	sizeTries = 2
)

// mtuSearch bisects for the largest packet that reaches a peer which drops fragments.
// A reply does not tell the size of its probe, so only one is under way at a time.
type mtuSearch struct {
	fits, tooLarge int
	trying, misses int // trying is 0 before the search and after it
}

// newMTUSearch tries the most likely size first, which is also the largest.
func newMTUSearch(largest int) mtuSearch {
	return mtuSearch{fits: minPacket, tooLarge: largest + 1, trying: largest}
}

// result is 0 until it is known.
func (s *mtuSearch) result() int {
	if s.trying != 0 {
		return 0
	}
	return s.fits
}

// record takes the outcome of a probe of the size being tried.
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
