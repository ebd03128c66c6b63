package control

import (
	"time"

	"rhid/announce"
	"rhid/services"
)

// WithAliases returns a value that encodes as v does, plus the deprecated JSON field names
// listed in docs/how-to/upgrading.md. A value that has none is returned unchanged.
//
// Aliases are added only on output, which keeps them out of gossip and the public Go types.
// Each wrapper embeds the current type and shadows the fields that lead to an alias.
func WithAliases(v any) any {
	switch v := v.(type) {
	case Status:
		return aliasedStatus{v, mapSlice(v.Services, aliasService), mapSlice(v.Links, aliasLink), aliasCluster(v.Cluster)}
	case Explanation:
		return aliasExplanation(v)
	case []CheckState:
		return mapSlice(v, aliasCheckState)
	case []CheckTest:
		return mapSlice(v, aliasCheckTest)
	default:
		return v
	}
}

// mapSlice converts each item. A nil slice stays nil, because JSON encodes nil and empty slices differently.
func mapSlice[From, To any](in []From, convert func(From) To) []To {
	if in == nil {
		return nil
	}
	out := make([]To, len(in))
	for i, item := range in {
		out[i] = convert(item)
	}
	return out
}

// aliasedIntent is part of the status.
type aliasedIntent struct {
	Intent
	ForNanos time.Duration `json:"for,omitempty"` // deprecated alias of for_ms
}

type aliasedStatus struct {
	Status
	Services []aliasedService `json:"services"`
	Links    []aliasedLink    `json:"links"`
	Cluster  *aliasedCluster  `json:"cluster,omitempty"`
}

type aliasedCluster struct {
	Cluster
	Intents []aliasedIntent `json:"intents"`
}

func aliasCluster(c *Cluster) *aliasedCluster {
	if c == nil {
		return nil
	}
	return &aliasedCluster{*c, mapSlice(c.Intents, func(i Intent) aliasedIntent { return aliasedIntent{i, time.Duration(i.For)} })}
}

type aliasedService struct {
	Service
	Readiness string       `json:"readiness"`
	VIPs      []aliasedVIP `json:"vips"`
}

func aliasService(s Service) aliasedService {
	return aliasedService{s, readiness(s.Fitness), mapSlice(s.VIPs, aliasVIP)}
}

// readiness maps a fitness to the deprecated JSON field readiness, which has fewer values.
func readiness(f services.Fitness) string {
	switch f {
	case services.Unknown:
		return "unknown"
	case services.Out:
		return "down"
	case services.Ready:
		return "ready"
	default:
		return "standby"
	}
}

type aliasedVIP struct {
	announce.VIPStatus
	Attrs   aliasedAttrs            `json:"attrs"`
	Towards map[string]aliasedAttrs `json:"towards,omitempty"`
}

type aliasedAttrs struct {
	announce.Attrs
	LinkBandwidth uint32 `json:"link_bandwidth,omitempty"`
}

func aliasVIP(v announce.VIPStatus) aliasedVIP {
	towards := make(map[string]aliasedAttrs, len(v.Towards))
	for neighbour, attrs := range v.Towards {
		towards[neighbour] = aliasedAttrs{attrs, attrs.Bandwidth}
	}
	return aliasedVIP{v, aliasedAttrs{v.Attrs, v.Attrs.Bandwidth}, towards}
}

type aliasedExplanation struct {
	Explanation
	Service  aliasedService       `json:"service"`
	Decision aliasedDecision      `json:"decision"`
	Checks   []aliasedCheckStatus `json:"checks"`
	Links    []aliasedLink        `json:"links"`
	Parts    []aliasedExplanation `json:"parts,omitempty"`
}

func aliasExplanation(e Explanation) aliasedExplanation {
	return aliasedExplanation{
		Explanation: e,
		Service:     aliasService(e.Service),
		Decision:    aliasedDecision{e.Decision, mapSlice(e.Decision.Candidates, aliasCandidate)},
		Checks:      mapSlice(e.Checks, aliasCheckStatus),
		Links:       mapSlice(e.Links, aliasLink),
		Parts:       mapSlice(e.Parts, aliasExplanation),
	}
}

type aliasedDecision struct {
	services.Decision
	Candidates []aliasedCandidate `json:"candidates"`
}

type aliasedCandidate struct {
	services.Candidate
	Readiness string `json:"readiness"`
}

func aliasCandidate(c services.Candidate) aliasedCandidate {
	if c.Reason.Code == services.CodeNodeAbsent { // fitness calls an absent node "out"
		return aliasedCandidate{c, readiness(services.Unknown)}
	}
	return aliasedCandidate{c, readiness(c.Fitness)}
}
