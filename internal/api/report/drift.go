package report

import (
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
)

// DriftGrace is how long the nodes' configurations may differ without an alarm: the time for a rolling reload.
const DriftGrace = 5 * time.Minute

// driftAlarms merges the differences from all peers into one alarm for the cluster.
func (s *Snapshot) driftAlarms() []control.Alarm {
	if s.View == nil || s.DriftSince.IsZero() || s.Now.Sub(s.DriftSince) < DriftGrace {
		return nil
	}
	var differences []string
	for _, p := range s.View.Problems {
		if p.Code == cluster.ProblemDigest {
			differences = append(differences, p.Node+": "+p.Evidence)
		}
	}
	if differences == nil {
		return nil
	}
	return []control.Alarm{{
		Code: control.AlarmDigestDiffers, What: s.Model.Config.Cluster.Name, Since: s.DriftSince,
		Detail: "as seen from " + s.Model.Self.Name + ", " + strings.Join(differences, "; "),
	}}
}
