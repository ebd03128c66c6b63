package replication

import (
	"strconv"
	"testing"
	"time"

	"rhid/cluster"
)

func TestJournalFetchesSlowDownInALargeCluster(t *testing.T) {
	for _, tt := range []struct {
		name           string
		nodes, changed int
		after          time.Duration
		due            int
		pause          time.Duration
	}{
		{"a small cluster pushes its changes", 4, 3, copySoon, 0, copySoon},
		{"a small cluster, no change for long", 4, 0, copyRarely, 3, copySoon},
		{"no change", 17, 0, copyEvery, 0, copySoon},
		{"one peer changed", 17, 1, copySoon, 1, copySoon},
		{"all peers changed", 17, 16, copySoon, 16, 16 * copySoon},
		{"no change for long", 17, 0, copyRarely, 16, 16 * copySoon},
	} {
		view := cluster.View{Self: "0"}
		for i := range tt.nodes {
			node := cluster.Node{Name: strconv.Itoa(i)}
			view.Nodes = append(view.Nodes, cluster.NodeView{Node: node, Liveness: cluster.Alive, State: new(cluster.State)})
		}
		var schedule copySchedule
		start := time.Now()
		schedule.next(view, start)
		for i := range tt.changed {
			view.Nodes[1+i].State = new(cluster.State)
		}
		if due, pause := schedule.next(view, start.Add(tt.after)); len(due) != tt.due || pause != tt.pause {
			t.Errorf("%s: %d peers are due, then a pause of %v; want %d and %v", tt.name, len(due), pause, tt.due, tt.pause)
		}
	}
}
