package journal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	dayLength = uint64(24 * time.Hour / time.Microsecond) // in the unit of a record's ID
	pageBytes = 512 << 10                                 // of the lines in one answer
)

// ArchiveRequest asks a peer about the records on its disk, whichever node wrote them. Without a Cursor it asks for the
// digest of each day. Days are counted from the records' IDs, and so are the same on every node.
type ArchiveRequest struct {
	Before uint64  `json:"before"` // only records with a lower ID, because newer ones are still being copied
	Cursor *Cursor `json:"cursor,omitempty"`
}

// Cursor is where a page of one day's records begins. Only Day is set for the first page.
type Cursor struct {
	Day    uint64 `json:"day"`
	File   string `json:"file,omitempty"`
	Offset int64  `json:"offset,omitempty"`
}

// ArchiveAnswer has the digests, or a page of records.
type ArchiveAnswer struct {
	Days    map[uint64]Digest `json:"days,omitempty"`
	Records []Record          `json:"records,omitempty"`
	Next    *Cursor           `json:"next,omitempty"` // nil after the last page
}

// Digest summarises a set of records, whatever their order.
type Digest struct {
	Count int    `json:"count"`
	Sum   uint64 `json:"sum"` // of their IDs; it may overflow
}

func (d Digest) plus(other Digest) Digest {
	return Digest{Count: d.Count + other.Count, Sum: d.Sum + other.Sum}
}

// archive reads a journal's files by day. It remembers each file's digests, so it reads a closed file only once.
type archive struct {
	dir string

	mu    sync.Mutex
	files map[string]fileDigest // by name
}

type fileDigest struct {
	size     int64
	modified time.Time
	unproven map[int64]bool // the offsets of the lines that the hash chain does not prove
	lastID   uint64         // the highest, even if days leaves it out
	days     map[uint64]Digest
	whole    bool // days leaves out no record
}

// Answer answers a peer's request. A journal without files has nothing to give.
func (j *Journal) Answer(request ArchiveRequest) (ArchiveAnswer, error) {
	if j.archive == nil {
		return ArchiveAnswer{}, nil
	}
	if request.Cursor != nil {
		return j.archive.page(*request.Cursor, request.Before)
	}
	days, err := j.archive.days(request.Before)
	return ArchiveAnswer{Days: days}, err
}

func (a *archive) days(before uint64) (map[uint64]Digest, error) {
	files, err := a.index(before)
	days := map[uint64]Digest{}
	for _, file := range files {
		for day, digest := range file.days {
			days[day] = days[day].plus(digest)
		}
	}
	return days, err
}

// index returns the digests of each file's records with an ID below before. The caller must not change the result.
func (a *archive) index(before uint64) (map[string]fileDigest, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	names, err := listWithBackfilled(a.dir)
	if err != nil {
		return nil, err
	}
	files := make(map[string]fileDigest, len(names))
	for i, name := range names {
		lastHash := func() string { return lastHashOf(a.dir, names[i:]) }
		file, err := digestFile(name, before, a.files[name], lastHash)
		switch {
		case err == nil:
			files[name] = file
		case !errors.Is(err, fs.ErrNotExist): // retention may just have removed it
			return nil, err
		}
	}
	a.files = files
	return files, nil
}

// lastHashOf returns how the hash of the last line of the first of paths must begin: as its name says if it was
// backfilled, and else as the next file of the chain says. The chain's last file may end with any line.
func lastHashOf(dir string, paths []string) string {
	isOwn := func(path string) bool { return filepath.Dir(path) == filepath.Clean(dir) }
	switch {
	case !isOwn(paths[0]):
		return hashInName(paths[0])
	case len(paths) > 1 && isOwn(paths[1]):
		return previousHash(startOf(paths[1]))
	default:
		return ""
	}
}

// previousHash returns the field prev of a line without decoding it.
func previousHash(line []byte) string {
	fields, _, _ := bytes.Cut(line, []byte(`"id":`))
	_, rest, _ := bytes.Cut(fields, []byte(`"prev":"`))
	hash, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(hash)
}

// digestFile reads a file, unless the known digest is still right. A line counts only if it is intact, and the next one
// does not name another predecessor. So a peer's copy replaces a damaged record, and an inserted one reaches no peer.
func digestFile(name string, before uint64, known fileDigest, lastHash func() string) (fileDigest, error) {
	info, err := os.Stat(name)
	if err != nil {
		return fileDigest{}, err
	}
	if known.whole && known.size == info.Size() && known.modified.Equal(info.ModTime()) && known.lastID < before {
		return known, nil
	}
	file := fileDigest{size: info.Size(), modified: info.ModTime(), days: map[uint64]Digest{}, unproven: map[int64]bool{}}
	var previous storedLine
	var offset int64
	err = read(name, func(line []byte) {
		current := storedLine{offset: offset, id: sharedID(line), hash: intactHash(line)}
		offset += int64(len(line)) + 1
		wanted := ""
		if current.hash != "" {
			wanted = previousHash(line)
		}
		file.count(previous, wanted, before)
		previous = current
	})
	file.count(previous, lastHash(), before)
	file.whole = file.lastID < before
	return file, err
}

// storedLine is what a digest needs of a line.
type storedLine struct {
	offset int64
	id     uint64 // see sharedID
	hash   string // empty if the line was changed
}

// count adds a line to the digest if its hash begins with wanted.
func (f *fileDigest) count(line storedLine, wanted string, before uint64) {
	switch {
	case line.id == 0:
	case line.hash == "" || !strings.HasPrefix(line.hash, wanted):
		f.unproven[line.offset] = true
	default:
		f.lastID = max(f.lastID, line.id)
		if line.id < before {
			f.days[line.id/dayLength] = f.days[line.id/dayLength].plus(Digest{Count: 1, Sum: line.id})
		}
	}
}

// sharedID returns the ID of a line without decoding it. It returns 0 for a record of the kind journal, which describes
// one node's files and is never copied.
func sharedID(line []byte) uint64 {
	_, rest, _ := bytes.Cut(line, []byte(`"id":`))
	digits, rest, _ := bytes.Cut(rest, []byte(","))
	_, kind, _ := bytes.Cut(rest, []byte(`"kind":`))
	id, err := strconv.ParseUint(string(digits), 10, 64)
	if err != nil || bytes.HasPrefix(kind, []byte(`"journal"`)) {
		return 0
	}
	return id
}

// page returns the records of a day from a cursor on, as far as one file and one answer hold them.
func (a *archive) page(at Cursor, before uint64) (page ArchiveAnswer, err error) {
	files, err := a.index(before)
	if err != nil {
		return page, err
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		start := Cursor{Day: at.Day, File: strings.TrimPrefix(name, a.dir)}
		if start.File < at.File || files[name].days[at.Day].Count == 0 {
			continue
		}
		if start.File == at.File {
			start.Offset = max(0, at.Offset)
		}
		if len(page.Records) > 0 {
			page.Next = &start
			break
		}
		if page, err = readPage(name, start, before, files[name].unproven); err != nil || page.Next != nil {
			break
		}
	}
	return page, err
}

// readPage reads a page from one file. It skips changed and unproven lines, which Verify reports.
func readPage(name string, at Cursor, before uint64, unproven map[int64]bool) (page ArchiveAnswer, err error) {
	file, err := os.Open(name)
	if err != nil {
		return page, fmt.Errorf("reading the journal: %w", err)
	}
	defer file.Close()
	size := 0
	err = eachLine(name, io.NewSectionReader(file, at.Offset, math.MaxInt64-at.Offset), make([]byte, 1<<16), func(line []byte) {
		if size >= pageBytes {
			page.Next = &at
			return
		}
		isUnproven := unproven[at.Offset]
		at.Offset += int64(len(line)) + 1
		if id := sharedID(line); isUnproven || id == 0 || id >= before || id/dayLength != at.Day {
			return
		}
		if r, _, err := parse(line); err == nil {
			page.Records = append(page.Records, Record{ID: r.ID, Event: r.Event})
			size += len(line)
		}
	})
	return page, err
}
