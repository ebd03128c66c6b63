package checks

import "rhid/checks/internal/tick"

// sharedSourceOf returns the source whose readings a prober shares with others, or "" if it has none.
// It looks through the wrappers of Type.NewProber.
func sharedSourceOf(p Prober) tick.Source {
	switch p := p.(type) {
	case common:
		return sharedSourceOf(p.Holder)
	case noopHolder:
		return sharedSourceOf(p.Prober)
	case tick.Reader:
		return p.SharedSource()
	default:
		return ""
	}
}
