package journal

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"rhid/internal/api/control"
)

// historyDepth is the minimum number of records of each topic that are replayed from before Query.From. Each
// record of a topic supersedes the previous one, so the latest few determine which routes were announced at that
// time.
const historyDepth = 32

// Reader answers a query in memory that does not grow with the number of records.
//
// It looks at the time of every line. No file can be ruled out by its age: records of other
// nodes arrive late and carry those nodes' clocks.
type Reader struct {
	query    Query
	segments []*segment
	recent   []*segment // those with records since Query.From, by their earliest such record
	topics   map[string]*topic
	services map[string]bool
	buffer   []byte
}

// topic groups the records with the same node, kind, subject, service and what.
type topic struct {
	concerned, selected bool
	history             []position
}

// NewReader opens the journal in dir, which a daemon may be writing. Close must follow.
func NewReader(dir string, q Query) (*Reader, error) {
	names, err := listWithBackfilled(dir)
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("there is no journal in %s: %w", dir, fs.ErrNotExist)
	}
	r := &Reader{query: q, topics: map[string]*topic{}, services: map[string]bool{}, buffer: make([]byte, 256<<10)}
	for _, name := range names {
		if err := r.addSegment(name); err != nil && !errors.Is(err, fs.ErrNotExist) { // retention may just have removed it
			r.Close()
			return nil, err
		}
	}
	slices.SortStableFunc(r.recent, func(a, b *segment) int { return a.earliest.Compare(b.earliest) })
	return r, nil
}

// Close releases the files.
func (r *Reader) Close() {
	for _, s := range r.segments {
		s.file.Close()
	}
}

func (r *Reader) addSegment(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	s := &segment{file: file, number: len(r.segments)}
	r.segments = append(r.segments, s)
	info, err := file.Stat()
	if err != nil {
		return err
	}
	s.size = info.Size()
	hasRecent := false
	err = s.scan(r.buffer, func(at position, fields []byte) {
		old := at.time.Before(r.query.From)
		if !old && (!hasRecent || at.time.Before(s.earliest)) {
			s.earliest = at.time
			hasRecent = true
		}
		if r.query.Service == "" && !r.query.History {
			return
		}
		if t := r.topicOf(fields); old && t.concerned {
			if len(t.history) == 2*historyDepth {
				slices.SortFunc(t.history, comparePositions) // backfilled records are out of order
				t.history = slices.Delete(t.history, 0, historyDepth)
			}
			t.history = append(t.history, at)
		}
	})
	if hasRecent {
		r.recent = append(r.recent, s)
	}
	return err
}

func (r *Reader) topicOf(fields []byte) *topic {
	key := cutTopic(fields)
	if t := r.topics[string(key)]; t != nil {
		return t
	}
	t := &topic{}
	r.topics[string(key)] = t
	var e control.Event
	if json.Unmarshal(fmt.Appendf(nil, "{%s}", key), &e) == nil {
		t.concerned = r.query.History || r.query.concerns(&e)
		t.selected = r.query.selects(&e)
	}
	if e.Service != "" {
		r.services[e.Service] = true
	}
	return t
}

// Services lists the services in the whole journal, and reports whether Query.Service,
// which must be set, is among them.
func (r *Reader) Services() (names []string, found bool) {
	names = slices.Sorted(maps.Keys(r.services))
	return names, slices.ContainsFunc(names, r.query.namesService)
}

// Each visits the selected records in the order of their times, until visit fails.
func (r *Reader) Each(visit func(*Record) error) error {
	return r.merge(func(t *topic, when time.Time) bool {
		return t.selected && (r.query.To.IsZero() || when.Before(r.query.To))
	}, visit)
}

// replay visits the records that the query concerns. It begins with the latest records of each topic from before
// Query.From, which establish the state at that time. It ends at the horizon, unless that is zero.
func (r *Reader) replay(take func(*Record), horizon time.Time) error {
	var history []position
	for _, t := range r.topics {
		history = append(history, t.history...)
	}
	slices.SortFunc(history, comparePositions)
	visit := func(record *Record) error {
		take(record)
		return nil
	}
	if err := decodeEach(history, visit); err != nil {
		return err
	}
	return r.merge(func(t *topic, when time.Time) bool { return t.concerned && (horizon.IsZero() || when.Before(horizon)) }, visit)
}

// merge visits the wanted records since Query.From by time. A record is due once no unread
// segment can have an earlier one.
func (r *Reader) merge(wanted func(*topic, time.Time) bool, visit func(*Record) error) error {
	var pending []position
	for i, s := range r.recent {
		err := s.scan(r.buffer, func(at position, fields []byte) {
			if !at.time.Before(r.query.From) && wanted(r.topicOf(fields), at.time) {
				pending = append(pending, at)
			}
		})
		if err != nil {
			return err
		}
		slices.SortFunc(pending, comparePositions)
		due := len(pending)
		if i+1 < len(r.recent) {
			due, _ = slices.BinarySearchFunc(pending, r.recent[i+1].earliest, func(at position, t time.Time) int { return at.time.Compare(t) })
		}
		if err := decodeEach(pending[:due], visit); err != nil {
			return err
		}
		pending = slices.Delete(pending, 0, due)
	}
	return nil
}
