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
	size   int64
	lastID uint64 // the highest, even if days leaves it out
	days   map[uint64]Digest
	whole  bool // days leaves out no record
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
	names, err := listWithRecovered(a.dir)
	if err != nil {
		return nil, err
	}
	files := make(map[string]fileDigest, len(names))
	for _, name := range names {
		file, err := digestFile(name, before, a.files[name])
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

// digestFile reads a file, unless the known digest is still right.
func digestFile(name string, before uint64, known fileDigest) (fileDigest, error) {
	info, err := os.Stat(name)
	if err != nil {
		return fileDigest{}, err
	}
	if known.whole && known.size == info.Size() && known.lastID < before {
		return known, nil
	}
	file := fileDigest{size: info.Size(), days: map[uint64]Digest{}}
	err = read(name, func(line []byte) {
		id := sharedID(line)
		file.lastID = max(file.lastID, id)
		if id != 0 && id < before {
			file.days[id/dayLength] = file.days[id/dayLength].plus(Digest{Count: 1, Sum: id})
		}
	})
	file.whole = file.lastID < before
	return file, err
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
		if page, err = readPage(name, start, before); err != nil || page.Next != nil {
			break
		}
	}
	return page, err
}

// readPage reads a page from one file. It skips changed lines, which Verify reports.
func readPage(name string, at Cursor, before uint64) (page ArchiveAnswer, err error) {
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
		at.Offset += int64(len(line)) + 1
		if id := sharedID(line); id == 0 || id >= before || id/dayLength != at.Day {
			return
		}
		if r, _, err := parse(line); err == nil {
			page.Records = append(page.Records, Record{ID: r.ID, Event: r.Event})
			size += len(line)
		}
	})
	return page, err
}
