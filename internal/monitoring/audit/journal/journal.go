// Package journal is the audit log: each decision, route, command and alarm of every node, as JSON lines in files.
// Each line has a hash over itself and the previous line, so that Verify can locate a change. Adding a record
// never waits for the disk.
package journal

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"rhid/internal/api/control"
)

// Size is how many records are kept in memory. It bounds the backlog for a stalled disk, or for a peer that was down.
const Size = 1 << 14

const (
	batch      = 512                    // records that are written at once
	writePause = 100 * time.Millisecond // pause between writes, because each one syncs
	retry      = time.Second            // after a failed write
	slowWrite  = 5 * time.Second        // a write that takes longer raises an alarm
	lostAlarm  = 10 * time.Minute       // how long the alarm lasts after records were lost
)

// Record is one line of the journal.
type Record struct {
	N    uint64 `json:"n,omitempty"`    // position in this journal, from 1
	Prev string `json:"prev,omitempty"` // hash of the previous line
	ID   uint64 `json:"id"`             // Unix time in microseconds, strictly increasing for each node

	control.Event

	// Set only in the first line of a file.
	Removed   uint64            `json:"removed,omitempty"` // records up to this one are no longer kept
	Copied    map[string]uint64 `json:"copied,omitempty"`  // ID of the last record of each other node
	Member    *Member           `json:"member,omitempty"`
	Inventory *Inventory        `json:"inventory,omitempty"`

	Backfilled string `json:"recovered,omitempty"` // the name of a file that this line adds to the inventory

	Link Link `json:"-"` // of a record in memory, once it is on disk
}

// Journal accepts records and writes them in the background.
type Journal struct {
	loaded chan struct{} // closed after the first attempt to read the files

	node    string
	log     *slog.Logger
	disk    sync.Mutex // guards files, which Backfill writes too
	files   *files     // nil keeps records in memory only
	archive *archive   // nil without files
	stop    chan struct{}
	ended   chan struct{}

	mu    sync.Mutex
	kept  []*Record // the most recent ones; immutable
	total uint64    // index of the next record to be added
	taken uint64    // index of the next record to be written

	written  uint64        // the records before this index are on disk, or lost
	progress chan struct{} // closed and replaced after every write

	last   uint64 // ID of this node's latest record
	copied map[string]uint64
	grown  chan struct{} // closed and replaced with every record

	lost       uint64    // records evicted before they were written
	unrecorded uint64    // lost records for which no "lost" event has been written yet
	lostAt     time.Time // time of the latest loss
	busy       time.Time // start of the write in progress; zero for none
	lastError  string    // latest error of the write in progress
}

// Open returns a node's journal with its files in dir, or in memory only if dir is "". File errors raise an alarm and
// are retried. The caller must call Close.
func Open(dir, node string, keep Keep, log *slog.Logger) *Journal {
	return OpenAs(dir, Member{Node: node}, keep, log)
}

// OpenAs is Open for a member of a cluster. If the files are those of another cluster, it sets them aside.
func OpenAs(dir string, member Member, keep Keep, log *slog.Logger) *Journal {
	j := &Journal{
		node: member.Node, log: log, stop: make(chan struct{}), ended: make(chan struct{}), loaded: make(chan struct{}),
		grown: make(chan struct{}), progress: make(chan struct{}), copied: map[string]uint64{},
		total: Size, taken: Size, written: Size, // leaves room for the stored records; see remember
	}
	if dir == "" {
		close(j.loaded)
		close(j.ended)
		return j
	}
	j.files = &files{dir: dir, keep: keep, member: member}
	j.archive = &archive{dir: dir}
	go j.write()
	return j
}

// Add appends an event of this node.
func (j *Journal) Add(e control.Event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.last = max(j.last+1, uint64(time.Now().UnixMicro())) //nolint:gosec // it is after 1970
	e.Seq = 0
	e.Node = j.node
	j.put(Record{ID: j.last, Event: e})
}

// LastID returns the ID of this node's latest record.
func (j *Journal) LastID() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.last
}

// Growth returns a count that each record of any node increments, and a channel that the next record closes.
func (j *Journal) Growth() (count uint64, next <-chan struct{}) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.total, j.grown
}

// put appends a record, and evicts the oldest one if the memory is full. The caller must hold the lock.
func (j *Journal) put(r Record) {
	evicted := max(0, len(j.kept)+1-Size)
	clear(j.kept[:evicted]) // the backing array would keep them alive
	j.kept = append(j.kept[evicted:], &r)
	j.total++
	if first := j.total - uint64(len(j.kept)); first > j.taken && j.files != nil {
		j.taken = first
		j.lost++
		j.unrecorded++
		j.lostAt = time.Now()
	}
	close(j.grown)
	j.grown = make(chan struct{})
}

// Recent returns the records in memory, of all nodes, in order of arrival.
func (j *Journal) Recent() []Record {
	all, _ := j.Follow(0)
	return all
}

// Follow returns the records from the cursor next on, and the cursor for the following call.
func (j *Journal) Follow(next uint64) ([]Record, uint64) {
	j.mu.Lock() // not held while the records are copied, so that Add does not wait
	total := j.total
	first := total - uint64(len(j.kept))
	all := slices.Clone(j.kept[max(next, first)-first:])
	j.mu.Unlock()
	return copies(all), total
}

func copies(all []*Record) []Record {
	out := make([]Record, len(all))
	for i, r := range all {
		out[i] = *r
	}
	return out
}

// After returns the first limit records of this node with a higher ID, for another node.
func (j *Journal) After(id uint64, limit int) []Record {
	j.mu.Lock()
	all := j.kept
	i := len(all)
	for i > 0 && (all[i-1].Node != j.node || all[i-1].ID > id) {
		i--
	}
	var own []*Record
	for ; i < len(all) && len(own) < limit; i++ {
		if all[i].Node == j.node {
			own = append(own, all[i])
		}
	}
	j.mu.Unlock()
	return copies(own)
}

// ResumeID returns the ID of the last record copied from node. It waits for the first attempt to read the
// files, so that stored records are not fetched again.
func (j *Journal) ResumeID(ctx context.Context, node string) (uint64, error) {
	select {
	case <-j.loaded:
		j.mu.Lock()
		defer j.mu.Unlock()
		return j.copied[node], nil
	case <-ctx.Done():
		return 0, fmt.Errorf("waiting for the journal's files: %w", ctx.Err())
	}
}

// Copy adds a peer's own records, skipping those already copied.
func (j *Journal) Copy(node string, records []Record) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range records {
		if r.Node == node && node != j.node && r.ID > j.copied[node] {
			j.copied[node] = r.ID
			j.put(Record{ID: r.ID, Event: r.Event})
		}
	}
}

// Alarms reports a slow or failing disk, and recently lost records.
func (j *Journal) Alarms(now time.Time) []control.Alarm {
	j.mu.Lock()
	defer j.mu.Unlock()
	a := control.Alarm{Code: control.AlarmJournal, Since: j.busy}
	switch {
	case !j.busy.IsZero() && now.Sub(j.busy) > slowWrite:
		a.Detail = cmp.Or(j.lastError, "the disk does not answer")
	case j.lost > 0 && now.Sub(j.lostAt) < lostAlarm:
		a.Since = j.lostAt
		a.Detail = "the disk was slower than the events"
	default:
		return nil
	}
	a.What = j.files.dir
	a.Detail += fmt.Sprintf("; %d records wait, %d were lost here", j.total-j.taken, j.lost)
	return []control.Alarm{a}
}

// Close waits until all is written, or ctx ends.
func (j *Journal) Close(ctx context.Context) error {
	close(j.stop)
	select {
	case <-j.ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the last records of the journal are not on disk: %w", ctx.Err())
	}
}

func (j *Journal) write() {
	defer close(j.ended)
	defer func() {
		j.disk.Lock()
		defer j.disk.Unlock()
		j.files.close()
	}()
	markLoaded := sync.OnceFunc(func() { close(j.loaded) })
	var stored map[string]uint64
	if !j.retryUntilClosed(func() error {
		j.disk.Lock()
		defer j.disk.Unlock()
		old, err := j.files.open()
		stored = j.remember(old)
		markLoaded()
		return err
	}) {
		return
	}
	if folder := j.files.asideIn; folder != "" {
		j.log.Warn("the journal was written in another cluster, and is set aside", "folder", folder)
		j.Add(control.Event{
			Time: time.Now(), Kind: "daemon", Subject: j.node, What: "journal set aside",
			Detail: "it was written in another cluster, and is now in " + folder,
		})
	}
	for {
		records, copied, ok := j.take()
		if !ok {
			return
		}
		// While the files could not be read, copying may have started from the beginning.
		records = slices.DeleteFunc(records, func(r Record) bool { return r.Node != j.node && r.ID <= stored[r.Node] })
		if len(records) == 0 {
			j.noteWritten(nil)
			continue
		}
		if !j.retryUntilClosed(func() error {
			j.disk.Lock()
			defer j.disk.Unlock()
			return j.files.append(records, copied)
		}) {
			return
		}
		j.noteWritten(records)
		j.pause(writePause)
	}
}

// retryUntilClosed retries try until it succeeds, and reports false if the journal is closed first.
func (j *Journal) retryUntilClosed(try func() error) bool {
	j.setWriteState(time.Now(), "")
	for {
		err := try()
		if err == nil {
			j.setWriteState(time.Time{}, "")
			return true
		}
		if text := err.Error(); text != j.lastError { // only this goroutine changes it
			j.log.Error("the journal is not written", "error", err, "retry", retry)
			j.setWriteState(j.busy, text)
		}
		if !j.pause(retry) {
			return false
		}
	}
}

func (j *Journal) setWriteState(busy time.Time, lastError string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.busy = busy
	j.lastError = lastError
}

func (j *Journal) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-j.stop:
		return false
	}
}

// take waits for records to write. It returns false once the journal is closed and none are left.
func (j *Journal) take() ([]Record, map[string]uint64, bool) {
	for {
		j.mu.Lock()
		waiting := j.kept[uint64(len(j.kept))-(j.total-j.taken):]
		records := copies(waiting[:min(len(waiting), batch)])
		j.taken += uint64(len(records))
		grown := j.grown
		copied := maps.Clone(j.copied)
		if j.unrecorded > 0 {
			gap := control.Event{Time: j.lostAt, Node: j.node, Kind: "journal", Subject: j.node, What: "lost"}
			gap.Detail = fmt.Sprintf("%d records", j.unrecorded)
			records = slices.Insert(records, 0, Record{ID: j.last, Event: gap})
			j.unrecorded = 0
		}
		j.mu.Unlock()
		if len(records) > 0 {
			return records, copied, true
		}
		select {
		case <-grown:
		case <-j.stop:
			select {
			case <-grown:
			default:
				return nil, nil, false
			}
		}
	}
}

// remember puts the records from the files in front of those that were added since Open. For each other node, it
// returns the ID of the last record that the files have.
func (j *Journal) remember(old []Record) map[string]uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	stored := map[string]uint64{}
	for _, r := range old {
		for node, id := range r.Copied {
			stored[node] = max(stored[node], id)
		}
		if r.Node == j.node {
			j.last = max(j.last, r.ID)
		} else {
			stored[r.Node] = max(stored[r.Node], r.ID)
		}
	}
	for node, id := range stored {
		j.copied[node] = max(j.copied[node], id)
	}
	old = j.notInMemory(old)
	kept := make([]*Record, 0, Size)
	for i := max(0, len(old)+len(j.kept)-Size); i < len(old); i++ {
		kept = append(kept, &old[i])
	}
	j.kept = append(kept, j.kept...)
	return stored
}

// notInMemory removes the records that have already been copied again, and those that only describe a file.
// The caller holds the lock.
func (j *Journal) notInMemory(records []Record) []Record {
	inMemory := make(map[recordKey]bool, len(j.kept))
	for _, r := range j.kept {
		inMemory[r.key()] = true
	}
	return slices.DeleteFunc(records, func(r Record) bool { return inMemory[r.key()] || r.isAboutFile() })
}
