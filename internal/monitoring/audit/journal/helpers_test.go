package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Read returns the records that pass, sorted by time. It skips modified lines, which Verify reports.
func Read(dir string, passes func(*Record) bool) ([]Record, error) {
	names, err := list(dir)
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("there is no journal in %s: %w", dir, fs.ErrNotExist)
	}
	var all []Record
	for _, name := range names {
		if err := read(name, func(line []byte) {
			if r, _, err := parse(line); err == nil && passes(&r) {
				all = append(all, r)
			}
		}); err != nil {
			return nil, err
		}
	}
	sortByTime(all)
	return all, err
}

// Copied is ResumeID without the wait for the files.
func (j *Journal) Copied(node string) uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.copied[node]
}

// writeBackfilled puts a well-formed file into the folder of backfilled records, without a record in the chain.
func writeBackfilled(dir, node, peer string, records []Record) error {
	name, text, err := encodeBackfilled(node, peer, records)
	return errors.Join(err, os.MkdirAll(filepath.Join(dir, backfillDir), 0o750), os.WriteFile(backfillPath(dir, name), text, 0o600))
}
