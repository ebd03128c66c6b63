package journal

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"rhid/internal/api/control"
)

// Keep sets the retention limits on disk.
type Keep struct {
	Age   time.Duration
	Bytes int64
}

const (
	headFile  = "head"   // has the number and hash of the last line written
	suffix    = ".jsonl" // of the record files, which are named by their first line's number
	fileBytes = 2 << 20  // a new file starts after this size, or after fileAge
	fileAge   = 24 * time.Hour
	lastFiles = 4 // files that are read at the start
	hashField = `,"hash":"`
	hashTail  = len(hashField) + 2*sha256.Size + len(`"}`)
)

// files is a directory of journal files. The head is updated after the line that it names is synced, so that a
// truncation of the last lines can be detected.
type files struct {
	dir    string
	keep   Keep
	member Member

	isOpen bool
	head   *os.File
	f      *os.File // nil before the first line
	size   int64
	began  time.Time // when f was opened
	last   Link      // of the last line

	removed   uint64 // records up to this number were removed by retention
	inventory *Inventory
	asideIn   string // the folder to which open has moved another cluster's journal
}

// open finds the last line, and returns the records of the newest files (see lastFiles).
func (f *files) open() ([]Record, error) {
	if err := os.Mkdir(f.dir, 0o750); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("making the directory of the journal: %w", err)
	}
	f.close()
	var err error
	if f.head, err = openShared(filepath.Join(f.dir, headFile)); err == nil {
		err = os.Chmod(f.dir, 0o750) //nolint:gosec // the group may read
	}
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.head.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, fmt.Errorf("%s: another process writes this journal: %w", f.dir, err)
	}
	names, err := list(f.dir)
	if err != nil {
		return nil, err
	}
	var old []Record
	for _, name := range names[max(0, len(names)-lastFiles):] {
		if err := f.load(name, &old); err != nil {
			return nil, err
		}
	}
	if len(old) > 0 && f.member.hasLeft(lastMember(old, f.member.Node)) {
		if err := f.setAside(names); err != nil {
			return nil, err
		}
		return f.open()
	}
	// The chain continues from the head, so that a deletion or a change of the last records stays visible.
	if n, hash := readHead(f.head); n >= f.last.N {
		f.last = Link{N: n, Hash: cmp.Or(hash, f.last.Hash)}
	}
	f.inventory, _, err = takeInventory(f.dir, names)
	if err == nil {
		err = f.settlePending()
	}
	if err != nil {
		return nil, err
	}
	f.isOpen = true
	return old, nil
}

// load reads a file, and truncates the partial last line that a power loss may leave.
func (f *files) load(name string, into *[]Record) error {
	whole := int64(0)
	err := read(name, func(line []byte) {
		whole += int64(len(line)) + 1
		if r, hash, err := parse(line); err == nil {
			r.Link = Link{N: r.N, Hash: hash}
			f.last = r.Link
			f.removed = max(f.removed, r.Removed)
			r.N = 0
			r.Prev = ""
			*into = append(*into, r)
		}
	})
	info, serr := os.Stat(name)
	if err = errors.Join(err, serr); err == nil && info.Size() != whole {
		err = os.Truncate(name, whole)
	}
	return err
}

func (f *files) close() {
	for _, file := range []*os.File{f.f, f.head} {
		if file != nil {
			file.Close()
		}
	}
	f.f = nil
	f.head = nil
	f.isOpen = false
}

// append writes records, syncs them, and sets their Link. After an error, none of them counts as written.
func (f *files) append(records []Record, copied map[string]uint64) (err error) {
	var first []Record
	var surplus []string
	if f.f == nil || f.size > fileBytes || time.Since(f.began) > fileAge {
		if surplus, err = f.applyRetention(); err == nil {
			err = f.begin()
		}
		if err != nil {
			return err
		}
		first = []Record{{Removed: f.removed, Copied: copied, Inventory: f.inventory, Event: control.Event{
			Time: time.Now(), Node: records[0].Node, Kind: "journal", Subject: f.dir, What: newFile,
		}}}
		if f.member.Node != "" {
			first[0].Member = &f.member
		}
	}
	lines := slices.Concat(first, records)
	text, last, err := chain(lines, f.last)
	if err == nil {
		err = f.f.Truncate(f.size) // discard the remains of a failed attempt
	}
	if err == nil {
		_, err = f.f.WriteAt(text, f.size)
	}
	if err == nil {
		err = f.f.Sync()
	}
	if err != nil {
		if f.size == 0 {
			f.f.Close()
			f.f = nil // its first line is still to be written
		}
		return err
	}
	copy(records, lines[len(first):])
	f.size += int64(len(text))
	f.last = last
	f.head.WriteAt(headOf(last.N, last.Hash), 0) //nolint:errcheck,gosec // the next write reports a disk error
	for _, name := range surplus {
		os.Remove(name) //nolint:errcheck,gosec // the next file tries again
	}
	return nil
}

// chain returns the lines of records that follow the line last, and the link of the last of them. It sets each Link.
func chain(records []Record, last Link) ([]byte, Link, error) {
	var text []byte
	for i, r := range records {
		r.N = last.N + 1
		r.Prev = last.Hash
		line, err := json.Marshal(r)
		if err != nil {
			return nil, Link{}, fmt.Errorf("writing record %d: %w", r.N, err)
		}
		line = line[:len(line)-1]
		last = Link{N: r.N, Hash: hashOf(line)}
		records[i].Link = last
		text = append(text, line...)
		text = append(text, hashField+last.Hash+"\"}\n"...)
	}
	return text, last, nil
}

// applyRetention returns the files that may be removed once the first line of a new file says so.
func (f *files) applyRetention() ([]string, error) {
	own, err := list(f.dir)
	if err != nil {
		return nil, err
	}
	surplus, err := f.surplus(own)
	if err != nil {
		return nil, err
	}
	f.inventory.expire(f.dir, own[len(surplus):], f.keep)
	for _, name := range f.inventory.Expired {
		surplus = append(surplus, backfillPath(f.dir, name))
	}
	return surplus, nil
}

func (f *files) begin() error {
	name := filepath.Join(f.dir, fileName(f.last.N+1))
	file, err := openShared(name)
	if err != nil {
		return err
	}
	if f.f != nil {
		f.f.Close()
	}
	f.f = file
	f.size = 0
	f.began = time.Now()
	dir, err := os.Open(f.dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}

// surplus returns the oldest files, which exceed the age or size limit. It notes the number of their last record
// in f.removed, so that Verify can distinguish retention from any other deletion.
func (f *files) surplus(names []string) ([]string, error) {
	size := int64(fileBytes)
	for i := len(names) - 1; i >= 0; i-- {
		info, err := os.Stat(names[i])
		if err != nil {
			return nil, err
		}
		size += info.Size()
		if size > f.keep.Bytes || time.Since(info.ModTime()) > f.keep.Age {
			f.removed = f.last.N
			if i+1 < len(names) {
				f.removed = firstOf(names[i+1]) - 1
			}
			return slices.Clone(names[:i+1]), nil
		}
	}
	return nil, nil
}

// openShared opens a file that the group may read, whatever the unit's umask.
func openShared(name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o640)
	if err == nil {
		err = f.Chmod(0o640)
	}
	return f, err
}

// list returns the sorted paths of the record files in a directory, which need not exist.
func list(dir string) ([]string, error) { return listBySuffix(dir, suffix) }

func listBySuffix(dir, suffix string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("this user may not read the journal in %s: run the command with sudo -u rhid (%w)", dir, fs.ErrPermission)
	case err != nil:
		return nil, fmt.Errorf("reading the journal: %w", err)
	}
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), suffix) {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths, nil
}

// fileName returns the name of the file whose first line has the number n.
func fileName(n uint64) string { return fmt.Sprintf("%012d%s", n, suffix) }

// firstOf returns the number of a file's first line, from its name.
func firstOf(name string) (n uint64) {
	fmt.Sscanf(filepath.Base(name), "%d"+suffix, &n) //nolint:errcheck,gosec // n stays 0 after an error
	return n
}

func headOf(n uint64, hash string) []byte { return fmt.Appendf(nil, "%020d %s\n", n, hash) }

func readHead(r io.ReaderAt) (n uint64, hash string) {
	b := make([]byte, len(headOf(0, strings.Repeat("0", 2*sha256.Size))))
	if _, err := r.ReadAt(b, 0); err != nil {
		return 0, ""
	}
	fmt.Sscanf(string(b), "%d %s", &n, &hash) //nolint:errcheck,gosec // n stays 0 after an error
	return n, hash
}

func hashOf(body []byte) string {
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:])
}

var errChanged = errors.New("the line does not have its hash")

// intactHash returns the hash of a line, or "" if the line was changed.
func intactHash(line []byte) string {
	at := len(line) - hashTail
	if at < 0 {
		return ""
	}
	hash := hashOf(line[:at])
	if string(line[at:]) != hashField+hash+`"}` {
		return ""
	}
	return hash
}

// parse decodes a line and verifies its hash.
func parse(line []byte) (r Record, hash string, err error) {
	if hash = intactHash(line); hash == "" {
		return r, "", errChanged
	}
	return r, hash, json.Unmarshal(line, &r)
}

// read calls f for each complete line of a file.
func read(name string, f func(line []byte)) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	return eachLine(name, file, make([]byte, 1<<16), f)
}
