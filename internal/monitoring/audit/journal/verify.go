package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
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

	BackfilledFiles   int `json:"recovered_files"`
	BackfilledRecords int `json:"recovered_records"`
	// UnchainedFiles counts the backfilled files that the chain does not name, because a release before 0.7.0 wrote it last.
	UnchainedFiles int `json:"unchained_files"`

	links   []Link // that are still to be compared
	removed uint64
	known   bool // Last and Hash come from an intact line
}

func (c *Checked) problemf(format string, args ...any) {
	c.Problems = append(c.Problems, fmt.Sprintf(format, args...))
}

// Verify reads all files of a journal, even while it is being written, and lists the modified, inserted and deleted
// records. The journal must also have the given links, which were kept elsewhere. Verify returns an error only if the
// files cannot be read.
func Verify(dir string, links ...Link) (*Checked, error) {
	c := &Checked{Problems: []string{}, links: slices.Clone(links)}
	var head Link // read the head first, because the files may grow meanwhile
	file, headErr := os.Open(filepath.Join(dir, headFile))
	if headErr == nil {
		head.N, head.Hash = readHead(file)
		file.Close()
	}
	names, err := list(dir)
	if err != nil {
		return nil, err
	}
	if headErr != nil && len(names) == 0 {
		return nil, fmt.Errorf("there is no journal in %s: %w", dir, fs.ErrNotExist)
	}
	first := head.N + 1
	if len(names) > 0 {
		first = max(1, firstOf(names[0]))
	}
	if head.Hash == "" || (len(names) > 0 && head.N < first) {
		c.problemf("%s: it is missing or unreadable, so a loss of the last records cannot be detected", headFile)
	}
	c.Last = first - 1
	for i, name := range names {
		if err := c.verifyOwnFile(name, head, i == len(names)-1); err != nil {
			return nil, err
		}
	}
	if head.N > c.Last {
		c.missing(headFile, c.Last+1, head.N)
	}
	if first > c.removed+1 {
		c.missing("the first file", c.removed+1, first-1)
	}
	c.reportAbsentLinks()
	return c, c.verifyBackfilled(dir)
}

// verifyOwnFile checks the next file of the chain. Only the last one may be empty or end within a line, because it is
// being written.
func (c *Checked) verifyOwnFile(path string, head Link, isLast bool) error {
	name := filepath.Base(path)
	hasNextNumber := name == fileName(c.Last+1)
	lines := 0
	var size int64
	err := read(path, func(line []byte) {
		lines++
		size += int64(len(line)) + 1
		c.line(fmt.Sprintf("%s:%d", name, lines), line)
		if lines == 1 && name != fileName(c.Last) {
			c.problemf("%s: its name is not the number of its first record, %d", name, c.Last)
		}
		if c.Last == head.N && c.known && c.Hash != head.Hash && head.Hash != "" {
			c.problemf("%s:%d: record %d is not the one that was written", name, lines, head.N)
		}
	})
	switch {
	case err != nil:
		return err
	case lines == 0 && (!isLast || !hasNextNumber):
		c.problemf("%s: it has no record", name)
	case !isLast && sizeOf([]string{path}) > size:
		c.problemf("%s: it ends within a line", name)
	}
	c.Files++
	return nil
}

// compareLinks compares the record that was just read with the links of its number.
func (c *Checked) compareLinks(where string) {
	c.links = slices.DeleteFunc(c.links, func(link Link) bool {
		if link.N == c.Last && link.Hash != c.Hash {
			c.problemf("%s: record %d does not have the given hash, so the journal was rewritten or is another node's", where, link.N)
		}
		return link.N == c.Last
	})
}

func (c *Checked) reportAbsentLinks() {
	for _, link := range c.links {
		if link.N <= c.removed {
			c.problemf("record %d cannot be compared, because retention has removed it; give a newer one", link.N)
		} else {
			c.problemf("record %d cannot be compared, because it is missing or was changed", link.N)
		}
	}
}

// verifyBackfilled checks that the backfilled files are those of the inventory, and that each is intact.
func (c *Checked) verifyBackfilled(dir string) error {
	present, err := list(filepath.Join(dir, backfillDir)) // before the inventory, which has a new file first
	if err != nil {
		return err
	}
	inventory, isChained, err := currentInventory(dir)
	if err != nil {
		return err
	}
	if !isChained {
		c.UnchainedFiles = len(inventory.Files)
	}
	for _, path := range present {
		if name := filepath.Base(path); isChained && !slices.Contains(inventory.Files, name) && !slices.Contains(inventory.Expired, name) {
			c.problemf("%s: the journal has no record of this file, so reports ignore it", filepath.Join(backfillDir, name))
		}
	}
	var absent []string
	for _, name := range inventory.Files {
		if err := c.verifyBackfilledFile(dir, name); errors.Is(err, fs.ErrNotExist) {
			absent = append(absent, name)
		} else if err != nil {
			return err
		}
	}
	return c.verifyAbsent(dir, absent)
}

// verifyAbsent looks again for backfilled files, because the daemon may have renamed or expired them meanwhile.
func (c *Checked) verifyAbsent(dir string, names []string) error {
	inventory, _, err := currentInventory(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !slices.Contains(inventory.Files, name) {
			continue
		}
		if err := c.verifyBackfilledFile(dir, name); errors.Is(err, fs.ErrNotExist) {
			c.problemf("%s: the file is missing", filepath.Join(backfillDir, name))
		} else if err != nil {
			return err
		}
	}
	return nil
}

func currentInventory(dir string) (inventory *Inventory, isChained bool, err error) {
	own, err := list(dir)
	if err != nil {
		return nil, false, err
	}
	return takeInventory(dir, own)
}

func (c *Checked) verifyBackfilledFile(dir, name string) error {
	var file Checked
	var size int64
	path := locateBackfilled(dir, name)
	place := filepath.Join(backfillDir, name)
	err := read(path, func(line []byte) {
		size += int64(len(line)) + 1
		file.line(fmt.Sprintf("%s:%d", place, file.Records+1), line)
	})
	switch {
	case err != nil:
		return err
	case file.Records == 0:
		file.problemf("%s: it has no record", place)
	case file.known && fmt.Sprintf("%.16s", file.Hash) != hashInName(name):
		file.problemf("%s: its last record is not the one that was written", place)
	case sizeOf([]string{path}) > size:
		file.problemf("%s: it ends within a line", place)
	}
	c.BackfilledFiles++
	c.BackfilledRecords += file.Records
	c.Problems = append(c.Problems, file.Problems...)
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
	c.compareLinks(where)
	c.removed = max(c.removed, r.Removed)
	c.To = r.Time
	if c.From.IsZero() {
		c.From = r.Time
	}
}

func sortByTime(all []Record) {
	slices.SortStableFunc(all, func(a, b Record) int { return a.Time.Compare(b.Time) })
}
