package journal

import (
	"bytes"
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
	dir  string
	keep Keep

	head  *os.File
	f     *os.File // nil before the first line
	size  int64
	began time.Time // when f was opened
	n     uint64    // of the last line
	hash  string

	removed uint64 // records up to this number were removed by retention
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
	// If the head is ahead of the files, keep the gap visible: its record numbers are not reused.
	if n, hash := readHead(f.head); n > f.n {
		f.n = n
		f.hash = cmp.Or(f.hash, hash)
	}
	return old, nil
}

// load reads a file, and truncates the partial last line that a power loss may leave.
func (f *files) load(name string, into *[]Record) error {
	whole := int64(0)
	err := read(name, func(line []byte) {
		whole += int64(len(line)) + 1
		if r, hash, err := parse(line); err == nil {
			f.n = r.N
			f.hash = hash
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
}

// append writes records and syncs them. After an error, none of them counts as written.
func (f *files) append(records []Record, copied map[string]uint64) error {
	var old []string
	if f.f == nil || f.size > fileBytes || time.Since(f.began) > fileAge {
		first := Record{Copied: copied, Event: control.Event{
			Time: time.Now(), Node: records[0].Node, Kind: "journal", Subject: f.dir, What: "new file",
		}}
		var err error
		if old, err = f.surplus(); err == nil {
			err = f.begin()
		}
		if err != nil {
			return err
		}
		first.Removed = f.removed
		records = slices.Insert(slices.Clone(records), 0, first)
	}
	text, hash, err := chain(records, f.n, f.hash)
	if err != nil {
		return err
	}
	err = f.f.Truncate(f.size) // discard the remains of a failed attempt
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
	isNewFile := f.size == 0
	f.size += int64(len(text))
	f.n += uint64(len(records))
	f.hash = hash
	f.head.WriteAt(headOf(f.n, hash), 0) //nolint:errcheck,gosec // the next write reports a disk error
	for _, name := range old {
		os.Remove(name) //nolint:errcheck,gosec // the next file tries again
	}
	if isNewFile {
		pruneRecovered(f.dir, f.keep)
	}
	return nil
}

// chain returns the lines of records that follow line n with the given hash, and the hash of the last one.
func chain(records []Record, n uint64, hash string) (text []byte, lastHash string, err error) {
	for _, r := range records {
		n++
		r.N = n
		r.Prev = hash
		line, err := json.Marshal(r)
		if err != nil {
			return nil, "", fmt.Errorf("writing record %d: %w", n, err)
		}
		line = line[:len(line)-1]
		hash = hashOf(line)
		text = append(text, line...)
		text = append(text, hashField+hash+"\"}\n"...)
	}
	return text, hash, nil
}

func (f *files) begin() error {
	name := filepath.Join(f.dir, fmt.Sprintf("%012d%s", f.n+1, suffix))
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
func (f *files) surplus() ([]string, error) {
	names, err := list(f.dir)
	if err != nil {
		return nil, err
	}
	size := int64(fileBytes)
	for i := len(names) - 1; i >= 0; i-- {
		info, err := os.Stat(names[i])
		if err != nil {
			return nil, err
		}
		size += info.Size()
		if size > f.keep.Bytes || time.Since(info.ModTime()) > f.keep.Age {
			f.removed = f.n
			if i+1 < len(names) {
				f.removed = firstOf(names[i+1]) - 1
			}
			return names[:i+1], nil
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

func list(dir string) ([]string, error) {
	names, err := fs.Glob(os.DirFS(dir), "*"+suffix) // DirFS keeps dir from being read as a pattern; the names are sorted
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names, err
}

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

// parse decodes a line and verifies its hash.
func parse(line []byte) (r Record, hash string, err error) {
	at := len(line) - hashTail
	if at < 0 || !bytes.HasPrefix(line[at:], []byte(hashField)) {
		return r, "", errChanged
	}
	hash = string(line[at+len(hashField) : len(line)-2])
	if hash != hashOf(line[:at]) {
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
