package feed

import (
	"slices"

	"rhid/internal/dns/policy"
)

// The names' answers are most of a table's JSON, and only a reload changes them.
// Leaving them out of other updates shortens a failover.

// sameAnswers reports whether two tables have equal answers at every position.
func sameAnswers(a, b []policy.Zone) bool {
	return slices.EqualFunc(a, b, func(a, b policy.Zone) bool {
		return slices.EqualFunc(a.Names, b.Names, func(a, b policy.Name) bool { return slices.Equal(a.Answers, b.Answers) })
	})
}

// withoutAnswers returns a copy of zones without the names' answers. It copies because a published table is
// shared.
func withoutAnswers(zones []policy.Zone) []policy.Zone {
	zones = slices.Clone(zones)
	for i := range zones {
		zones[i].Names = slices.Clone(zones[i].Names)
		for j := range zones[i].Names {
			zones[i].Names[j].Answers = nil
		}
	}
	return zones
}

// restoreAnswers undoes withoutAnswers. A name without a predecessor gets none, which policy.Compile rejects.
func restoreAnswers(zones, previous []policy.Zone) {
	for i := range min(len(zones), len(previous)) {
		for j := range min(len(zones[i].Names), len(previous[i].Names)) {
			zones[i].Names[j].Answers = previous[i].Names[j].Answers
		}
	}
}
