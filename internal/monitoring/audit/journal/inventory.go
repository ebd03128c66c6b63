package journal

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/state"
)

// newFile is the What of the records that begin a file of the node's own chain, or name a backfilled file.
const newFile = "new file"

// pendingSuffix ends the name of a backfilled file until the chain names it. A crash in between therefore leaves neither
// a file that the chain lacks, nor the reverse.
const pendingSuffix = ".pending"

// Inventory ties the backfilled files to the node's own chain. The first line of each file of that chain has the whole
// inventory, so that retention never removes it, and a later line names each file that is added. A name has the hash of
// its file's last line, and so stands for the content too.
type Inventory struct {
	Files   []string `json:"files,omitempty"`
	Expired []string `json:"expired,omitempty"` // retention is about to remove these
}

func (r *Record) isAboutFile() bool { return r.ID == 0 && r.Kind == "journal" && r.What == newFile }

// readInventory returns the inventory at the end of the given files of the chain. It returns nil if a release before
// 0.7.0 has written the last one, because such a release adds and removes backfilled files without a record.
func readInventory(own []string) (*Inventory, error) {
	var added []string
	for _, name := range slices.Backward(own) {
		var first *Record
		err := read(name, func(line []byte) {
			if !bytes.Contains(line, []byte(`"what":"`+newFile+`"`)) {
				return
			}
			switch r, _, err := parse(line); {
			case err != nil || !r.isAboutFile():
			case r.Backfilled != "":
				added = append(added, r.Backfilled)
			default:
				first = &r
			}
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // retention may just have removed it
			return nil, err
		}
		if first == nil {
			continue
		}
		if first.Inventory != nil {
			first.Inventory.Files = append(first.Inventory.Files, added...)
			slices.Sort(first.Inventory.Files)
		}
		return first.Inventory, nil
	}
	return nil, nil
}

// takeInventory returns the inventory of a journal. If the chain has none, it has the files that are present.
func takeInventory(dir string, own []string) (inventory *Inventory, isChained bool, err error) {
	if inventory, err = readInventory(own); inventory != nil || err != nil {
		return inventory, true, err
	}
	present, err := list(filepath.Join(dir, backfillDir))
	inventory = &Inventory{}
	for _, path := range present {
		inventory.Files = append(inventory.Files, filepath.Base(path))
	}
	return inventory, false, err
}

func backfillPath(dir, name string) string {
	return filepath.Join(dir, backfillDir, filepath.Base(name))
}

// locateBackfilled returns the path at which a file of the inventory is now.
func locateBackfilled(dir, name string) string {
	path := backfillPath(dir, name)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return path + pendingSuffix
	}
	return path
}

// listWithBackfilled returns the paths of the files whose records count: those of the chain, and then those of its
// inventory. Some may be missing.
func listWithBackfilled(dir string) ([]string, error) {
	paths, err := list(dir)
	if err != nil {
		return nil, err
	}
	inventory, _, err := takeInventory(dir, paths)
	if err != nil {
		return nil, err
	}
	for _, name := range inventory.Files {
		paths = append(paths, locateBackfilled(dir, name))
	}
	return paths, nil
}

// addBackfilled stores a peer's records in a new backfilled file, and names that in the chain.
func (f *files) addBackfilled(peer string, records []Record, copied map[string]uint64) error {
	if !f.isOpen {
		return errBacklog
	}
	name, text, err := encodeBackfilled(f.member.Node, peer, records)
	if err != nil {
		return err
	}
	folder := filepath.Join(f.dir, backfillDir)
	if err := errors.Join(os.MkdirAll(folder, 0o750), os.Chmod(folder, 0o750)); err != nil { //nolint:gosec // the group may read
		return err
	}
	path := backfillPath(f.dir, name)
	if err := state.ReplaceFile(path+pendingSuffix, text, 0o640, nil); err != nil {
		return err
	}
	entry := Record{Backfilled: name, Event: control.Event{
		Time: time.Now(), Node: f.member.Node, Kind: "journal", Subject: folder, What: newFile,
	}}
	if err := f.append([]Record{entry}, copied); err != nil {
		return err
	}
	f.inventory.Files = append(f.inventory.Files, name)
	return os.Rename(path+pendingSuffix, path)
}

// settlePending completes or undoes what a crash has left of addBackfilled.
func (f *files) settlePending() error {
	paths, err := listBySuffix(filepath.Join(f.dir, backfillDir), pendingSuffix)
	for _, pending := range paths {
		path := strings.TrimSuffix(pending, pendingSuffix)
		name := filepath.Base(path)
		if slices.Contains(f.inventory.Files, name) && locateBackfilled(f.dir, name) == pending {
			err = errors.Join(err, os.Rename(pending, path))
		} else {
			err = errors.Join(err, os.Remove(pending))
		}
	}
	return err
}

// expire applies the retention limits to the inventory. The backfilled files that are older than all of the node's own
// files get the space that these leave, and the others expire when they become so. A file that was deleted by hand stays
// in the inventory until then, so that Verify goes on reporting it.
func (v *Inventory) expire(dir string, own []string, keep Keep) {
	v.Expired = slices.DeleteFunc(v.Expired, func(name string) bool {
		_, err := os.Stat(backfillPath(dir, name))
		return errors.Is(err, fs.ErrNotExist)
	})
	size := fileBytes + sizeOf(own)
	begin := idAt(time.Now())
	if len(own) > 0 {
		begin = idAt(beginOf(own[0]))
	}
	var kept []string
	for _, name := range slices.Backward(slices.Sorted(slices.Values(v.Files))) {
		size += sizeOf([]string{backfillPath(dir, name)})
		lastID := firstOf(name) // the number in its name
		if lastID < idAt(time.Now().Add(-keep.Age)) || (lastID < begin && size > keep.Bytes) {
			v.Expired = append(v.Expired, name)
		} else {
			kept = append(kept, name)
		}
	}
	slices.Reverse(kept)
	v.Files = kept
}

// encodeBackfilled returns the name and the content of a file with a peer's records.
func encodeBackfilled(node, peer string, records []Record) (name string, text []byte, err error) {
	first := Record{Event: control.Event{
		Time: time.Now(), Node: node, Kind: "journal", Subject: peer, What: "recovered",
		Detail: fmt.Sprintf("%d records from the journal of %s", len(records), peer),
	}}
	text, last, err := chain(append([]Record{first}, records...), Link{})
	var lastID uint64
	for i := range records {
		lastID = max(lastID, records[i].ID)
	}
	return fmt.Sprintf("%020d-%.16s%s", lastID, last.Hash, suffix), text, err
}

// hashInName returns the start of the hash of a backfilled file's last line, from the file's name.
func hashInName(path string) string {
	_, rest, _ := strings.Cut(filepath.Base(path), "-")
	hash, _, _ := strings.Cut(rest, ".")
	return hash
}
