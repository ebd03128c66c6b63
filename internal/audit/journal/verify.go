package journal

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Checked is the result of Verify.
type Checked struct {
	Files    int       `json:"files"`
	Records  int       `json:"records"`
	From     time.Time `json:"from,omitzero"`
	To       time.Time `json:"to,omitzero"`
	Last     uint64    `json:"last"` // number of the last record
	Hash     string    `json:"hash"` // its hash, which covers all earlier records
	Problems []string  `json:"problems"`

	removed uint64
	known   bool // Last and Hash come from an intact line
}

func (c *Checked) problemf(format string, args ...any) {
	c.Problems = append(c.Problems, fmt.Sprintf(format, args...))
}

// Verify reads all files of a journal, even while it is being written, and lists the modified, inserted and deleted
// records. It returns an error only if the files cannot be read.
func Verify(dir string) (*Checked, error) {
	c := &Checked{Problems: []string{}}
	var n uint64 // read the head first, because the files may grow meanwhile
	var hash string
	head, err := os.Open(filepath.Join(dir, headFile))
	if err == nil {
		n, hash = readHead(head)
		head.Close()
	}
	names, lerr := list(dir)
	if lerr != nil || (err != nil && len(names) == 0) {
		return nil, fmt.Errorf("there is no journal in %s: %w", dir, fs.ErrNotExist)
	}
	if hash == "" {
		c.problemf("%s: it is missing or unreadable, so a loss of the last records cannot be detected", headFile)
	}
	first := n + 1
	if len(names) > 0 {
		first = firstOf(names[0])
	}
	c.Last = first - 1
	for _, name := range names {
		at := 0
		err := read(name, func(line []byte) {
			at++
			c.line(fmt.Sprintf("%s:%d", filepath.Base(name), at), line)
			if c.Last == n && c.known && c.Hash != hash && hash != "" {
				c.problemf("%s:%d: record %d is not the one that was written", filepath.Base(name), at, n)
			}
		})
		if err != nil {
			return nil, err
		}
		c.Files++
	}
	if n > c.Last {
		c.missing(headFile, c.Last+1, n)
	}
	if first > c.removed+1 {
		c.missing("the first file", c.removed+1, first-1)
	}
	return c, c.verifyRecovered(dir)
}

// verifyRecovered checks the chain of each file of recovered records. They are not counted, since they are no part of
// the node's own chain.
func (c *Checked) verifyRecovered(dir string) error {
	names, err := list(filepath.Join(dir, recoveredDir))
	if err != nil {
		return err
	}
	for _, name := range names {
		var file Checked
		place := filepath.Join(recoveredDir, filepath.Base(name))
		err := read(name, func(line []byte) { file.line(fmt.Sprintf("%s:%d", place, file.Records+1), line) })
		if err != nil {
			return err
		}
		if file.known && !strings.HasSuffix(name, recoveredNameEnd(file.Hash)) {
			file.problemf("%s: its last record is not the one that was written", place)
		}
		c.Problems = append(c.Problems, file.Problems...)
	}
	return nil
}

func (c *Checked) missing(where string, from, to uint64) {
	if from == to {
		c.problemf("%s: record %d before it is missing", where, from)
	} else {
		c.problemf("%s: records %d to %d before it are missing", where, from, to)
	}
}

func (c *Checked) line(where string, line []byte) {
	c.Records++
	r, hash, err := parse(line)
	if err != nil {
		c.Last++
		c.known = false
		c.problemf("%s: record %d was changed", where, c.Last)
		return
	}
	switch {
	case r.N > c.Last+1:
		c.missing(where, c.Last+1, r.N-1)
	case r.N <= c.Last:
		c.problemf("%s: record %d stands after record %d", where, r.N, c.Last)
	case c.known && r.Prev != c.Hash:
		c.problemf("%s: record %d was written after another record %d than the one before it", where, r.N, c.Last)
	}
	c.Last = r.N
	c.Hash = hash
	c.known = true
	c.removed = max(c.removed, r.Removed)
	c.To = r.Time
	if c.From.IsZero() {
		c.From = r.Time
	}
}

func sortByTime(all []Record) {
	slices.SortStableFunc(all, func(a, b Record) int { return a.Time.Compare(b.Time) })
}
