package daemon

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover/override"
	"rhid/internal/sys/state"
)

const modeFile = "mode.json"

// storedMode records whether drains.json or cluster.json has the current drains, without relying on clocks. It is
// written after those files, so an interrupted migration is repeated.
type storedMode struct {
	Clustered     bool     `json:"clustered"`
	ClusterStarts uint64   `json:"cluster_starts,omitempty"` // the start counter of cluster.json when the node became single
	Inherited     []string `json:"inherited,omitempty"`      // subjects of the drains that were taken from cluster.json
}

// ranSingleLast reports whether the node's previous run was as a single node. The mode alone may be out of date, so
// the start counter is compared too: a cluster member raises it in the same write that imports the drains.
func (m storedMode) ranSingleLast(stored cluster.Stored) bool {
	return !m.Clustered && stored.Starts <= m.ClusterStarts
}

// openDrainStore loads the drains of a single node. A node that last ran in a cluster
// inherits the cluster's drains that apply to it.
func openDrainStore(dir *state.Dir, m *model.Model) *singleNodeDrainStore {
	s := &singleNodeDrainStore{dir: dir, node: m.Self.Name}
	s.drains, _ = loadDrains(dir)
	mode, result := state.LoadJSON[storedMode](dir, modeFile)
	stored, err := cluster.ReadStored(dir.Path(""))
	if mode.ranSingleLast(stored) {
		return s
	}
	if err != nil {
		dir.ReportFault(modeFile, "the cluster's drains were not inherited: "+err.Error()+"; repeat them and restart rhid")
	}
	mode = storedMode{ClusterStarts: stored.Starts}
	// Without a mode file, cluster.json may be long out of date, and an upgrade must not
	// withdraw a service because of it.
	if result == state.Loaded {
		s.drains = nil
		for _, i := range stored.Intents {
			_, err := override.Resolve(m, control.Intent{Kind: i.Kind, Subject: i.Subject}, nil)
			if err == nil && i.Kind == override.Drain {
				i.Left = 0
				i.Clock = 0
				s.drains = append(s.drains, i)
				mode.Inherited = append(mode.Inherited, i.Subject)
			}
		}
		saveSingleNodeDrains(dir, s.drains)
	}
	dir.PutJSON(modeFile, mode)
	return s
}

// singleNodeChanges returns the drains that were set or cleared since the node last ran
// in a cluster. storedErr is the error of reading stored.
func singleNodeChanges(dir *state.Dir, stored cluster.Stored, storedErr error) []cluster.IntentChange {
	mode, result := state.LoadJSON[storedMode](dir, modeFile)
	modeKnown := result == state.Loaded
	if modeKnown && !mode.ranSingleLast(stored) {
		return nil
	}
	drains, found := loadDrains(dir)
	if !found || (!modeKnown && storedErr != nil) {
		return nil
	}
	var changes []cluster.IntentChange
	for _, drain := range drains {
		// Release 33e8ab0 left drains.json behind when a node joined a cluster.
		obsolete := !modeKnown && drain.Set.Before(stored.Saved)
		unchanged := slices.ContainsFunc(stored.Intents, func(i cluster.Intent) bool { return sameDrain(i, drain) })
		if !obsolete && !unchanged {
			changes = append(changes, cluster.IntentChange{Intent: drain})
		}
	}
	for _, subject := range mode.Inherited {
		if !slices.ContainsFunc(drains, func(i cluster.Intent) bool { return i.Subject == subject }) {
			undrain := cluster.Intent{Kind: override.Drain, Subject: subject, Who: "rhid", Why: "cleared on a single node", Set: time.Now()}
			changes = append(changes, cluster.IntentChange{Intent: undrain, Cleared: true})
		}
	}
	return changes
}

// startCluster starts this node's cluster member with the drains it had as a single node.
func (d *Daemon) startCluster(settings cluster.Settings) (*cluster.Cluster, error) {
	before, err := cluster.ReadStored(settings.Dir) // cluster.Start reports a damaged file
	settings.Import = singleNodeChanges(d.state, before, err)
	c, err := cluster.Start(settings, d.log)
	if err != nil {
		return nil, err
	}
	mode, _ := state.LoadJSON[storedMode](d.state, modeFile)
	if !mode.Clustered {
		// On a full disk the import is not stored yet, and drains.json stays current until it is.
		after, err := cluster.ReadStored(settings.Dir)
		mode.Clustered = err == nil && after.Starts > before.Starts
		d.state.PutJSON(modeFile, mode)
	}
	return c, nil
}
