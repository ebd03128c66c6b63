package failover

import (
	"encoding/json"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// KindDrill is the kind of the intent that replicates a drill. All drills share one subject,
// so that of two that start at the same moment only one survives.
const KindDrill = "drill"

// drillSpec is the Data of a drill's intent. Its JSON form is gossiped and stored.
type drillSpec struct {
	ID      string              `json:"id"`
	Subject string              `json:"subject"`
	RTO     time.Duration       `json:"rto,omitempty"`
	Victims map[string][]string `json:"victims,omitempty"` // the services that fail, by node; none means all

	End string `json:"end,omitempty"` // why the drill ended before its TTL
}

func (spec *drillSpec) fails(node, service string) bool {
	names, victim := spec.Victims[node]
	return victim && (len(names) == 0 || slices.Contains(names, service))
}

func (spec *drillSpec) affects(s *service) bool {
	return slices.ContainsFunc(s.Model.Conf.Order, func(node string) bool { return spec.fails(node, s.name) })
}

func (spec *drillSpec) intent(who, why string, ttl time.Duration) cluster.Intent {
	data, _ := json.Marshal(spec) //nolint:errcheck // strings and numbers always encode
	return cluster.Intent{Kind: KindDrill, Subject: string(services.SubjectCluster), Data: string(data), Who: who, Why: why, For: ttl}
}

// endIntent replaces the drill's intent. Unlike a cleared intent, it tells the other nodes the cause.
func (spec *drillSpec) endIntent(who, cause string) cluster.Intent {
	end := drillSpec{ID: spec.ID, Subject: spec.Subject, End: cause}
	return end.intent(who, "", timing.DrillEndTTL)
}

// findDrill returns the drill among intents and its index, or -1. One without a TTL would never end, and is ignored.
func findDrill(intents []cluster.Intent) (drillSpec, int) {
	var spec drillSpec
	at := slices.IndexFunc(intents, func(i cluster.Intent) bool { return i.Kind == KindDrill && i.For > 0 })
	if at < 0 || json.Unmarshal([]byte(intents[at].Data), &spec) != nil || spec.ID == "" {
		return drillSpec{}, -1
	}
	return spec, at
}

// presentDrill shows a running drill under the subject that the operator gave, and hides one that has ended.
func presentDrill(intents []cluster.Intent) []cluster.Intent {
	spec, at := findDrill(intents)
	if at < 0 {
		return intents
	}
	intents = slices.Clone(intents)
	if spec.End != "" {
		return slices.Delete(intents, at, at+1)
	}
	intents[at].Subject = spec.Subject
	return intents
}

// EndsRunningDrill reports whether an Effects.AbortDrill is about the drill that runs according to intents.
func EndsRunningDrill(end cluster.Intent, intents []cluster.Intent) bool {
	ended, _ := findDrill([]cluster.Intent{end})
	running, at := findDrill(intents)
	return at >= 0 && running.ID == ended.ID && running.End == ""
}
