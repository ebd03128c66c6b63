package cluster

import (
	"context"
	"crypto/ed25519"
	"maps"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/overrides"
	"rhid/cluster/internal/record"
	"rhid/internal/sys/state"
)

// Stored is the cluster state in a node's state directory.
type Stored struct {
	Starts  uint64    // how often the node has started as a cluster member; 0 for never
	Saved   time.Time // by the wall clock
	Intents []Intent  // those still in force
}

// ReadStored reads a state directory without changing it or joining the cluster.
func ReadStored(dir string) (Stored, error) {
	file, active, err := overrides.Read(dir)
	return Stored{Starts: file.Starts, Saved: file.Saved, Intents: publicIntents(active)}, err
}

// loadNodeKey returns this node's private key, and creates it at the first start. It returns nil if this node signs nothing.
func (c *Cluster) loadNodeKey() ed25519.PrivateKey {
	if len(c.s.Keys) == 0 || c.s.Dir == "" {
		return nil
	}
	dir := c.disk.Dir
	if c.s.KeyDir != "" {
		dir = state.NewDir(c.s.KeyDir)
	}
	key, err := identity.LoadOrCreate(dir)
	if err != nil {
		c.events.RaiseFor(events.Forever, events.Disk, "", dir.Path(identity.KeyFile), "this node's key: "+err.Error())
	}
	return key
}

// reportDiskFaults renews a problem for each storage fault, so that it ends soon after the fault.
func (c *Cluster) reportDiskFaults() {
	for _, f := range c.disk.Faults() {
		c.events.RaiseFor(time.Second, events.Disk, "", f.Path, f.Detail)
	}
}

// persist writes cluster.json if anything has changed.
func (c *Cluster) persist() error {
	c.diskMu.Lock()
	defer c.diskMu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.events.Unsaved || c.s.Dir == "" {
		c.events.Unsaved = false
		return nil
	}
	c.events.Unsaved = false
	intents := c.overrides.ToSave(time.Now())
	m := overrides.File{Saved: c.s.Wall().Round(0), Starts: c.replicator.Incarnation >> record.StartCountShift, Keys: maps.Clone(c.ids.Pinned)}
	c.mu.Unlock()
	err := c.disk.Save(m, intents)
	if err == nil {
		err = c.disk.Flush()
	}
	c.mu.Lock()
	c.reportDiskFaults()
	return err
}

// persistLoop writes outside the main loop, where a slow disk would look like a stall.
func (c *Cluster) persistLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.save:
			_ = c.persist() // a failed write raises ProblemDisk
		}
	}
}
