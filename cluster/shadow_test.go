package cluster

import "testing"

func TestPeerInOtherModeIsNotARefusal(t *testing.T) {
	for _, tt := range []struct {
		shadow    bool
		peerLabel string
		evidence  string
		refused   bool
	}{
		{false, `"bank (shadow)"`, peerIsShadow, false},
		{true, `"bank"`, peerIsLive, false},
		{false, `"shop (shadow)"`, `it sends for cluster "shop (shadow)"`, true},
		{true, `"shop"`, `it sends for cluster "shop"`, true},
	} {
		settings := Settings{Cluster: "bank", Shadow: tt.shadow}
		problem := settings.classify("Discarding stream with unacceptable label " + tt.peerLabel + ": from=192.0.2.2:7946")
		view := View{
			Self: "a", Nodes: []NodeView{{Name: "b", Resets: true}},
			Problems: []Problem{{Code: ProblemCode(problem.Code), Node: "b", Cause: ProblemCause(problem.Cause)}},
		}
		if got := problem.Evidence; got != tt.evidence || (view.Refusal() != "") != tt.refused {
			t.Errorf("%+v: evidence %q, refusal %q", tt, got, view.Refusal())
		}
	}
}
