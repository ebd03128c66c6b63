package report

import (
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
)

// DriftGrace is how long the nodes' configurations may differ without an alarm: the time for a rolling reload.
const DriftGrace = 5 * time.Minute

// Difference describes the keys in which a peer's configuration differs from this node's.
type Difference struct{ Node, Detail string }

// Differences returns the live peers with another configuration, without any grace period.
func (s *Snapshot) Differences() []Difference {
	if s.View == nil {
		return nil
	}
	var all []Difference
	for _, p := range s.View.Problems {
		if p.Code == cluster.ProblemDigest {
			all = append(all, Difference{p.Node, p.Evidence})
		}
	}
	return all
}

// driftAlarms merges the differences from all peers into one alarm for the cluster. The alarm waits for DriftGrace,
// unless the difference may have caused other alarms or a peer's configuration has never matched.
func (s *Snapshot) driftAlarms() []control.Alarm {
	var differences []string
	for _, d := range s.Differences() {
		differences = append(differences, d.Node+": "+d.Detail)
	}
	if differences == nil || s.DriftSince.IsZero() {
		return s.missedChangeAlarms()
	}
	effects := s.driftEffects()
	neverMatched := slices.ContainsFunc(s.View.Nodes, func(n cluster.NodeView) bool { return n.NeverMatched })
	if s.Now.Sub(s.DriftSince) < DriftGrace && !neverMatched && effects == nil {
		return nil
	}
	detail := "as seen from " + s.Model.Self.Name + ", " + strings.Join(differences, "; ")
	if effects != nil {
		detail += "; this may be the cause of " + strings.Join(effects, ", ")
	}
	return []control.Alarm{{Code: control.AlarmDigestDiffers, What: s.Model.Config.Cluster.Name, Since: s.DriftSince, Detail: detail}}
}

// missedChangeAlarms names the nodes that were down during a change, before they return with their old configuration.
func (s *Snapshot) missedChangeAlarms() []control.Alarm {
	if s.View == nil {
		return nil
	}
	var behind []string
	for i := range s.View.Nodes {
		if s.View.Nodes[i].MissedChange {
			behind = append(behind, s.View.Nodes[i].Name)
		}
	}
	if behind == nil {
		return nil
	}
	detail := strings.Join(behind, ", ") + " missed a change of the configuration while down; run rhid rollout after the repair"
	return []control.Alarm{{Code: control.AlarmDigestDiffers, What: s.Model.Config.Cluster.Name, Since: s.Loaded, Detail: detail}}
}

// driftEffects returns the codes of the alarms that the difference may have caused. Alarms that began before the
// difference do not count, because the rollout may be meant to repair them.
func (s *Snapshot) driftEffects() []string {
	others := *s
	others.DriftSince = time.Time{}
	earliest := s.DriftSince.Add(-AlarmAfter) // a peer's routes may arrive before its state
	var codes []string
	for _, a := range others.Raised() {
		if a.Row().FromDrift && !a.Drill && !a.Since.Before(earliest) {
			codes = append(codes, a.Code)
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}
