package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/wire"
	"rhid/internal/sys/state"
)

// Files in the state directory.
const (
	stateFileName   = "cluster.json" // state restored after a restart
	stateFileFormat = 1
)

// disk holds the cluster's files in the state directory.
type disk struct{ *state.Dir }

// stateFile is the content of cluster.json: the start count, pinned keys and intents, such as drains.
type stateFile struct {
	Format  int               `json:"format"`
	Saved   time.Time         `json:"saved"`  // by the wall clock
	Starts  uint64            `json:"starts"` // of this node
	Keys    map[string][]byte `json:"keys"`   // peers' pinned public keys
	Intents []storedIntent    `json:"intents"`

	legacy bool // read from the files of release 0b7fce8
}

// storedIntent keeps the body byte for byte, so that it is readable and its signature stays valid.
type storedIntent struct {
	Name   string `json:"name"`
	Clock  uint64 `json:"clock"`
	Again  uint64 `json:"again,omitempty"` // number of times it was re-signed
	Node   string `json:"node"`
	Left   *int64 `json:"left_ms,omitempty"` // TTL when saved; nil means no expiry
	Guess  bool   `json:"guessed,omitempty"` // left_ms is a wall-clock estimate
	Body   string `json:"body,omitempty"`
	Packed []byte `json:"packed,omitempty"` // a body that is not plain text
}

// save queues cluster.json for writing.
func (d disk) save(m stateFile, intents []record) error {
	m.Format, m.Intents = stateFileFormat, []storedIntent{}
	for _, r := range intents {
		i := storedIntent{Name: r.key.name, Clock: r.ver.hi, Again: r.ver.lo, Node: r.ver.origin}
		if r.ttl.bounded {
			ms := r.ttl.left.Milliseconds()
			i.Left, i.Guess = &ms, r.ttl.estimated
		}
		if r.body[0] == wire.BodyPlain {
			i.Body = string(r.body[1:])
		} else {
			i.Packed = r.body
		}
		m.Intents = append(m.Intents, i)
	}
	text, err := json.MarshalIndent(m, "", " ")
	if err != nil {
		return err
	}
	d.Put(stateFileName, append(text, '\n'), 0o640)
	return nil
}

// load reads cluster.json or, where there has never been one, the files that it replaced.
func (d disk) load(wall time.Time) (m stateFile, intents []entry) {
	result := d.Load(stateFileName, func(text []byte) (err error) {
		m, intents, err = parseStateFile(text, wall)
		return err
	})
	if result == state.Missing {
		return d.loadLegacy(wall)
	}
	return m, intents
}

func parseStateFile(text []byte, wall time.Time) (m stateFile, intents []entry, err error) {
	if err := json.Unmarshal(text, &m); err != nil {
		return stateFile{}, nil, err
	}
	if intents, err = m.entries(wall); err != nil {
		return stateFile{}, nil, err
	}
	return m, intents, nil
}

// entries validates the file and returns its intents.
func (m *stateFile) entries(wall time.Time) ([]entry, error) {
	if m.Format != stateFileFormat || m.Starts >= maxStartCount {
		return nil, fmt.Errorf("format %d, must be %d; %d starts", m.Format, stateFileFormat, m.Starts)
	}
	var intents []entry
	for _, i := range m.Intents {
		e, err := i.entry(max(0, wall.Sub(m.Saved)))
		if err != nil {
			return nil, fmt.Errorf("intent %.40q: %w", i.Name, err)
		}
		intents = append(intents, e)
	}
	return intents, nil
}

func (i *storedIntent) recordBody() []byte {
	if i.Packed != nil {
		return i.Packed
	}
	return append([]byte{wire.BodyPlain}, i.Body...)
}

// entry restores an intent after downtime. Its TTL is a wall-clock estimate until a peer corrects it.
func (i *storedIntent) entry(off time.Duration) (entry, error) {
	if i.Clock > maxLamport || i.Node == "" || len(i.Node) > maxName {
		return entry{}, fmt.Errorf("clock %d of node %.40q", i.Clock, i.Node)
	}
	r := record{stamp: stamp{recordKey{recordIntent, i.Name}, version{i.Clock, i.Again, i.Node}}, body: i.recordBody()}
	if i.Left != nil {
		left := time.Duration(min(max(0, *i.Left), maxTTL.Milliseconds())) * time.Millisecond
		// An expired intent stays expired, regardless of the wall clock.
		r.ttl = ttl{bounded: true, left: max(0, left-off), estimated: left > 0 || i.Guess}
	}
	text, err := wire.Unpack(r.body)
	if err != nil {
		return entry{}, err
	}
	value, err := r.parseBody(text)
	return entry{record: r, value: value}, err
}

// reportDiskFaults renews a problem for each storage fault, so that it ends soon after the fault.
func (c *Cluster) reportDiskFaults() {
	for _, f := range c.disk.Faults() {
		c.problemFor(time.Second, ProblemDisk, "", f.Path, f.Detail)
	}
}

// persist writes cluster.json if anything has changed.
func (c *Cluster) persist() error {
	c.diskMu.Lock()
	defer c.diskMu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.dirty || c.s.Dir == "" {
		c.dirty = false
		return nil
	}
	c.dirty, c.savedAt = false, time.Now()
	intents := c.store.intentRecords(c.savedAt)
	m := stateFile{Saved: c.s.Wall().Round(0), Starts: c.incarnation >> startCountShift, Keys: maps.Clone(c.ids.Pinned)}
	c.mu.Unlock()
	err := c.disk.save(m, intents)
	if err == nil {
		err = c.disk.Flush()
	}
	c.mu.Lock()
	c.reportDiskFaults()
	return err
}

// restoreState loads the state directory and records this start before any gossip is sent.
// Unreadable state does not prevent the start, because peers have a copy.
func (c *Cluster) restoreState() {
	m, intents := c.disk.load(c.s.Wall())
	c.incarnation = (m.Starts+1)<<startCountShift | uint64(c.random.Uint32())
	c.ids = identity.Keys{Cluster: c.s.label(), Pinned: m.Keys}
	if c.ids.Pinned == nil {
		c.ids.Pinned = map[string][]byte{}
	}
	if len(c.s.Keys) > 0 && c.s.Dir != "" {
		var err error
		dir := c.disk.Dir
		if c.s.KeyDir != "" {
			dir = state.NewDir(c.s.KeyDir)
		}
		if c.ids.Private, err = identity.LoadOrCreate(dir); err != nil {
			c.problemFor(forEver, ProblemDisk, "", dir.Path(identity.KeyFile), "this node's key: "+err.Error())
		}
	}
	if m.legacy && c.ids.Private != nil {
		claimLegacyIntents(intents, c.s.Self)
	}
	for _, e := range intents {
		c.store.merge(e.record, e.value, c.s.Self, time.Now())
		c.lamport = max(c.lamport, e.ver.hi)
	}
	c.importIntents(c.s.Import)
	c.dirty = true
	_ = c.persist() // a failed write raises ProblemDisk
	c.disk.supersedeLegacy()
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
