package daemon

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
)

// Each string is one node's view: "*" is itself, "+" has long been up, "~" has just started, "!" was just lost, and "-"
// was lost long ago. want lists the nodes that elect themselves.
func TestSenderElection(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct {
		name, want string
		seen       []string // one view for each node
	}{
		{"all are there", "a", []string{"a* b+ c+", "a+ b* c+", "a+ b+ c*"}},
		{"the first dies", "b", []string{"a! b* c+", "a! b+ c*"}},
		{"the first is back, and does not know yet what was told", "b", []string{"a~ b* c+", "a~ b+ c*"}},
		{"cut, the larger side tells at once", "b", []string{"a* b! c!", "a! b* c+", "a! b+ c*"}},
		{"cut in halves, the one with the first tells at once", "a", []string{"a* b+ c! d!", "a+ b* c! d!", "a! b! c* d+", "a! b! c+ d*"}},
		{"cut in halves just after the first has started", "b", []string{"a~ b* c! d!", "a! b! c* d+"}},
		{"cut for long: nobody knows whether the others can tell", "ac", []string{"a* b+ c- d-", "a+ b* c- d-", "a- b- c* d+", "a- b- c+ d*"}},
		{"one of two is left", "", []string{"a! b*"}},
		{"one of two is left for long", "b", []string{"a- b*"}},
	} {
		got := ""
		for _, seen := range tt.seen {
			var nodes []cluster.NodeView
			self := ""
			for word := range strings.FieldsSeq(seen) {
				n := cluster.NodeView{Name: word[:1], Liveness: cluster.Alive, Since: now, Started: now.Add(-time.Hour)}
				switch word[1] {
				case '*':
					self = n.Name
				case '~':
					n.Started = now
				case '!':
					n.Liveness = cluster.Dead
				case '-':
					n.Liveness = cluster.Dead
					n.Since = now.Add(-minorityDelay)
				}
				nodes = append(nodes, n)
			}
			if isElectedSender(nodes, self, now) {
				got += self
			}
		}
		if d := cmp.Diff(tt.want, got); d != "" {
			t.Errorf("%s:\n%s", tt.name, d)
		}
	}
}
