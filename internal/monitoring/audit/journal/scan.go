package journal

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"time"
)

// segment is an open journal file. It stays readable if retention removes it meanwhile.
type segment struct {
	file     *os.File
	number   int   // in the order of writing
	size     int64 // when it was opened; later records are ignored
	earliest time.Time
}

// position locates a line, so that records can be sorted without holding them in memory.
type position struct {
	segment *segment
	offset  int64
	length  int
	time    time.Time
}

func comparePositions(a, b position) int {
	return cmp.Or(a.time.Compare(b.time), cmp.Compare(a.segment.number, b.segment.number), cmp.Compare(a.offset, b.offset))
}

// scan visits each complete line, with the fields that follow its time. It neither decodes
// nor hashes the line, which is where a full read spends its time.
func (s *segment) scan(buffer []byte, visit func(at position, fields []byte)) error {
	var offset int64
	return eachLine(s.file.Name(), io.NewSectionReader(s.file, 0, s.size), buffer, func(line []byte) {
		when, fields := cutTime(line)
		visit(position{s, offset, len(line), when}, fields)
		offset += int64(len(line)) + 1
	})
}

// eachLine visits each complete line, without its newline. The line is valid only during the call.
func eachLine(name string, r io.Reader, buffer []byte, visit func(line []byte)) error {
	lines := bufio.NewScanner(r)
	lines.Buffer(buffer, math.MaxInt)
	lines.Split(splitCompleteLines)
	for lines.Scan() {
		visit(lines.Bytes())
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	return nil
}

// splitCompleteLines drops a last line that is still being written.
func splitCompleteLines(data []byte, _ bool) (advance int, line []byte, err error) {
	if end := bytes.IndexByte(data, '\n'); end >= 0 {
		return end + 1, data[:end], nil
	}
	return 0, nil, nil
}

// cutTime returns the time of a line and the fields after it, or zero values. A value cannot
// imitate a key here or in cutTopic, because JSON escapes its quotes.
func cutTime(line []byte) (when time.Time, fields []byte) {
	_, rest, _ := bytes.Cut(line, []byte(`time":"`))
	text, fields, _ := bytes.Cut(rest, []byte(`",`))
	if when.UnmarshalText(text) != nil {
		return time.Time{}, nil
	}
	return when, fields
}

// cutTopic returns the leading fields node, kind, subject, service and what, or nil.
func cutTopic(fields []byte) []byte {
	_, value, _ := bytes.Cut(fields, []byte(`what":"`))
	for i := len(fields) - len(value); i < len(fields); i++ {
		switch fields[i] {
		case '\\':
			i++
		case '"':
			return fields[:i+1]
		}
	}
	return nil
}

// decodeEach visits the records at positions. It skips changed lines, which Verify reports.
//
// The positions must be sorted by time. Records of the same time are visited in the order of their IDs, because each
// node's files have them in another order. A record that was both backfilled and copied is visited once.
func decodeEach(positions []position, visit func(*Record) error) error {
	var sameTime []*Record
	for i, at := range positions {
		line := make([]byte, at.length)
		if _, err := at.segment.file.ReadAt(line, at.offset); err != nil {
			return fmt.Errorf("reading %s: %w", at.segment.file.Name(), err)
		}
		if r, _, err := parse(line); err == nil {
			sameTime = append(sameTime, &r)
		}
		if i+1 < len(positions) && positions[i+1].time.Equal(at.time) {
			continue
		}
		slices.SortStableFunc(sameTime, compareIDs)
		for _, r := range slices.CompactFunc(sameTime, isDuplicate) {
			if err := visit(r); err != nil {
				return err
			}
		}
		sameTime = sameTime[:0]
	}
	return nil
}

func compareIDs(a, b *Record) int {
	if a.ID == 0 && b.ID == 0 { // records about the files have no ID
		return 0
	}
	return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Node, b.Node))
}

func isDuplicate(a, b *Record) bool { return a.ID != 0 && a.key() == b.key() && a.Kind == b.Kind }
