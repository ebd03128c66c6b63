package policy

import (
	"math/bits"
	"net/netip"
	"slices"
)

// MaxPaths is the number of paths that a Ranking can compare.
const MaxPaths = 16

// Path is where round trips are measured from. Without a link, it stands for all the site's answers that have no path of their own.
type Path struct {
	Site string `json:"site"`
	Link string `json:"link,omitempty"`
}

// String returns the site, and the link after a slash.
func (p Path) String() string {
	if p.Link == "" {
		return p.Site
	}
	return p.Site + "/" + p.Link
}

// key returns a hash of the path, so that a query can match paths without comparing strings.
func (p Path) key() uint64 { return hashAnswer(netip.Addr{}, p.Site, "/", p.Link) }

// PathSet has one bit for each index into a list of paths.
type PathSet uint16

// Ranking says which paths are clearly faster than others for one resolver. It is a partial
// order: paths that are close, or not measured, are left to the other criteria.
type Ranking struct {
	paths  []uint64
	faster []PathSet
}

// NewRanking returns a ranking of at most MaxPaths paths. faster has, for each path, the set of paths that are
// faster.
func NewRanking(paths []Path, faster []PathSet) *Ranking {
	r := &Ranking{faster: make([]PathSet, len(paths))}
	copy(r.faster, faster)
	for _, path := range paths {
		r.paths = append(r.paths, path.key())
	}
	return r
}

// fastest returns the members that no other member is faster than. r may be nil.
func (p *pool) fastest(set answerSet, r *Ranking) answerSet {
	if r == nil {
		return set
	}
	var onPath [MaxPaths]answerSet
	var present PathSet
	for rest := set; rest != 0; rest = rest.withoutFirst() {
		c := &p.candidates[rest.first()]
		i := slices.Index(r.paths, c.linkPath)
		if i < 0 {
			i = slices.Index(r.paths, c.sitePath)
		}
		if i >= 0 && i < MaxPaths {
			onPath[i] |= 1 << rest.first()
			present |= 1 << i
		}
	}
	var slower answerSet
	for rest := present; rest != 0; rest &= rest - 1 {
		if i := bits.TrailingZeros16(uint16(rest)); r.faster[i]&present != 0 {
			slower |= onPath[i]
		}
	}
	return set.preferring(^slower)
}
