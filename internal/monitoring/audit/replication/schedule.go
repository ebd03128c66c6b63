package replication

import (
	"time"

	"rhid/cluster"
)

// Every node fetches from every other, with a signed request and a signed answer. Beyond
// smallCluster peers the fetches slow down, so that their total does not grow quadratically.
const (
	copyEvery    = 2 * time.Second        // between rounds of pushes and fetches
	copyRarely   = 30 * time.Second       // between fetches from a peer that shows no change, in case a push was lost
	copySoon     = 100 * time.Millisecond // the delay of a fetch after a change in the cluster
	smallCluster = 4
)

// pushesOnChange reports that the cluster is small enough for a node to answer the pushes of all peers at once.
func pushesOnChange(view *cluster.View) bool { return len(view.Nodes)-1 <= smallCluster }

// copySchedule chooses the peers whose journals are fetched.
type copySchedule struct {
	fetched map[string]lastFetch
}

type lastFetch struct {
	at    time.Time
	state *cluster.State // the peer's state at that time; each change is a new pointer
}

// next returns the peers whose journals are due, and the pause before the following round.
func (s *copySchedule) next(view cluster.View, now time.Time) (due []string, pause time.Duration) {
	peers := time.Duration(max(smallCluster, len(view.Nodes)-1))
	fetched := make(map[string]lastFetch, len(view.Nodes))
	for i := range view.Nodes {
		n := &view.Nodes[i]
		if n.Liveness != cluster.Alive || n.Name == view.Self {
			continue
		}
		last := s.fetched[n.Name]
		every := max(copyRarely, copyEvery*peers/smallCluster-copySoon)
		mayHaveNews := !pushesOnChange(&view) && last.state != n.State // In a small cluster, the peer pushes its new records at once.
		if mayHaveNews || now.Sub(last.at) >= every {
			due = append(due, n.Name)
			last = lastFetch{at: now, state: n.State}
		}
		fetched[n.Name] = last
	}
	s.fetched = fetched
	return due, max(copySoon, copySoon*time.Duration(len(due))*peers/(smallCluster*smallCluster))
}
