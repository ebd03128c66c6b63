package checks

import "rhid/checks/internal/tick"

// sharedSourceOf returns the source whose readings a prober shares with others, or "" if it has none.
func sharedSourceOf(p Prober) tick.Source {
	if reader, ok := unwrap(p).(tick.Reader); ok {
		return reader.SharedSource()
	}
	return ""
}

// unwrap returns a prober without the wrappers of Type.NewProber.
func unwrap(p Prober) Prober {
	switch p := p.(type) {
	case common:
		return unwrap(p.Holder)
	case noopHolder:
		return unwrap(p.Prober)
	default:
		return p
	}
}
