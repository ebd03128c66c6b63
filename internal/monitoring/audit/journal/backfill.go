package journal

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"
)

// backfillDir is the folder in a journal for the backfill: the records that were fetched from a peer's disk. The folder, the JSON
// fields and the messages keep the released word "recovered". These records are kept apart because a daemon takes the end of its
// files for the latest events, and would send old alarms again. Each file is a hash chain of its own, is named by its highest ID and
// its last hash, and counts only if the Inventory has it.
const backfillDir = "recovered"

// CopyTime is how long a new record may take to reach the disk of every node. Backfill leaves younger records alone.
const CopyTime = 2 * time.Second

var errBacklog = errors.New("the journal has records to write first")

// recordKey identifies a record in the journals of all nodes.
type recordKey struct {
	node string
	id   uint64
}

func (r *Record) key() recordKey { return recordKey{node: r.Node, id: r.ID} }

// Backfill fetches the records that a peer has on its disk and this node lacks, and returns their number. Copy cannot bring
// them: it gets only the peer's own latest records, so a node that was restored would lack its own past, and that of a
// node that is down. Calls must not overlap.
func (j *Journal) Backfill(peer string, ask func(ArchiveRequest) (ArchiveAnswer, error)) (count int, err error) {
	if j.archive == nil {
		return 0, nil
	}
	if j.hasBacklog() {
		return 0, errBacklog
	}
	r := backfill{journal: j, peer: peer, ask: ask, before: idAt(time.Now().Add(-CopyTime))}
	theirs, err := ask(ArchiveRequest{Before: r.before})
	if err != nil {
		return 0, err
	}
	ours, err := j.archive.days(r.before)
	if err != nil {
		return 0, err
	}
	for _, day := range slices.Backward(slices.Sorted(maps.Keys(theirs.Days))) {
		if theirs.Days[day] != ours[day] && err == nil {
			err = r.fetchDay(day)
		}
	}
	return r.count, err
}

func (j *Journal) hasBacklog() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.total-j.taken > batch || j.lastError != ""
}

func idAt(t time.Time) uint64 { return uint64(max(0, t.UnixMicro())) }

// backfill is one call of Backfill.
type backfill struct {
	journal *Journal
	peer    string
	ask     func(ArchiveRequest) (ArchiveAnswer, error)
	before  uint64
	count   int
}

func (r *backfill) fetchDay(day uint64) error {
	dir := r.journal.archive.dir
	oldest, err := oldestWanted(dir, r.journal.files.keep)
	if err != nil || day < oldest/dayLength {
		return err
	}
	stored, err := r.storedKeys(day)
	if err != nil {
		return err
	}
	for cursor := (&Cursor{Day: day}); cursor != nil; {
		page, err := r.ask(ArchiveRequest{Before: r.before, Cursor: cursor})
		if err != nil {
			return err
		}
		var missing []Record
		for _, record := range page.Records {
			if record.ID >= oldest && !stored[record.key()] {
				stored[record.key()] = true
				missing = append(missing, Record{ID: record.ID, Event: record.Event})
			}
		}
		if err := r.store(missing); err != nil {
			return fmt.Errorf("storing the records from %s: %w", r.peer, err)
		}
		r.count += len(missing)
		cursor = page.Next
	}
	return nil
}

// storedKeys returns the records of a day that this node has, in its files or on their way there.
func (r *backfill) storedKeys(day uint64) (map[recordKey]bool, error) {
	stored := map[recordKey]bool{}
	j := r.journal
	j.mu.Lock()
	unwritten := min(uint64(len(j.kept)), j.total-j.taken+batch) // with the batch that is being written
	for _, record := range j.kept[uint64(len(j.kept))-unwritten:] {
		stored[record.key()] = true
	}
	j.mu.Unlock()
	for cursor := (&Cursor{Day: day}); cursor != nil; {
		page, err := j.archive.page(*cursor, r.before)
		if err != nil {
			return nil, err
		}
		for i := range page.Records {
			stored[page.Records[i].key()] = true
		}
		cursor = page.Next
	}
	return stored, nil
}

func (r *backfill) store(records []Record) error {
	if len(records) == 0 {
		return nil
	}
	j := r.journal
	j.mu.Lock()
	copied := maps.Clone(j.copied)
	j.mu.Unlock()
	j.disk.Lock()
	defer j.disk.Unlock()
	return j.files.addBackfilled(r.peer, records, copied)
}

// oldestWanted returns the lowest ID that is worth backfilling, because retention would not remove it at once.
func oldestWanted(dir string, keep Keep) (uint64, error) {
	names, err := listWithBackfilled(dir)
	if err != nil || len(names) == 0 {
		return 0, errors.Join(err, errBacklog)
	}
	oldest := idAt(time.Now().Add(-keep.Age))
	hasRemovedFiles := firstOf(names[0]) > 1
	if hasRemovedFiles || sizeOf(names)+2*fileBytes > keep.Bytes {
		oldest = max(oldest, idAt(beginOf(names[0])))
	}
	return oldest, nil
}

// sizeOf returns the total size of the files that exist.
func sizeOf(names []string) (size int64) {
	for _, name := range names {
		if info, err := os.Stat(name); err == nil {
			size += info.Size()
		}
	}
	return size
}

// beginOf returns the time of a file's first line, or zero if it is unreadable.
func beginOf(name string) time.Time {
	begin, _ := cutTime(startOf(name))
	return begin
}

// startOf returns enough of a file for the leading fields of its first line, or nothing if it is unreadable.
func startOf(name string) []byte {
	file, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer file.Close()
	start := make([]byte, 512)
	n, _ := file.Read(start) //nolint:errcheck // n is 0 then
	return start[:n]
}
