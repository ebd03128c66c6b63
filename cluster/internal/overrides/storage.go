package overrides

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
	"rhid/internal/sys/state"
)

// Files in the state directory.
const (
	FileName        = "cluster.json" // state restored after a restart
	stateFileFormat = 1
)

// Disk holds the cluster's files in the state directory.
type Disk struct{ *state.Dir }

// File is the content of cluster.json: the start count, pinned keys and intents, such as drains.
type File struct {
	Format  int               `json:"format"`
	Saved   time.Time         `json:"saved"`  // by the wall clock
	Starts  uint64            `json:"starts"` // of this node
	Keys    map[string][]byte `json:"keys"`   // peers' pinned public keys
	Intents []storedIntent    `json:"intents"`

	entries []record.Entry // Intents, parsed
	legacy  bool           // read from the files of release 0b7fce8
}

// storedIntent keeps the body byte for byte, so that it is readable and its signature stays valid.
type storedIntent struct {
	Name   string `json:"name"`
	Clock  uint64 `json:"clock"`
	Again  uint64 `json:"again,omitempty"` // number of times it was re-signed
	Node   string `json:"node"`
	Left   *int64 `json:"left_ms,omitempty"` // TTL when saved; nil means no expiry
	Guess  bool   `json:"guessed,omitempty"` // left_ms is a wall-clock estimate
	Body   string `json:"body,omitempty"`
	Packed []byte `json:"packed,omitempty"` // a body that is not plain text
}

// Save queues cluster.json for writing.
func (d Disk) Save(m File, intents []record.Record) error {
	m.Format = stateFileFormat
	m.Intents = []storedIntent{}
	for _, r := range intents {
		i := storedIntent{Name: r.Key.Name, Clock: r.Ver.Hi, Again: r.Ver.Lo, Node: r.Ver.Origin}
		if r.TTL.Bounded {
			i.Left = new(r.TTL.Left.Milliseconds())
			i.Guess = r.TTL.Estimated
		}
		if r.Body[0] == wire.BodyPlain {
			i.Body = string(r.Body[1:])
		} else {
			i.Packed = r.Body
		}
		m.Intents = append(m.Intents, i)
	}
	text, err := json.MarshalIndent(m, "", " ")
	if err != nil {
		return err
	}
	d.Put(FileName, append(text, '\n'), 0o640)
	return nil
}

// Load reads cluster.json or, where there has never been one, the files that it replaced.
func (d Disk) Load(wall time.Time) (m File) {
	result := d.Dir.Load(FileName, func(text []byte) (err error) {
		m, err = parseStateFile(text, wall)
		return err
	})
	if result == state.Missing {
		return d.loadLegacy(wall)
	}
	return m
}

func parseStateFile(text []byte, wall time.Time) (m File, err error) {
	if err := json.Unmarshal(text, &m); err != nil {
		return File{}, err
	}
	if m.entries, err = m.parseIntents(wall); err != nil {
		return File{}, err
	}
	return m, nil
}

// parseIntents validates the file and returns its intents.
func (m *File) parseIntents(wall time.Time) ([]record.Entry, error) {
	if m.Format != stateFileFormat || m.Starts >= record.MaxStartCount {
		return nil, fmt.Errorf("format %d, must be %d; %d starts", m.Format, stateFileFormat, m.Starts)
	}
	var intents []record.Entry
	for _, i := range m.Intents {
		e, err := i.entry(max(0, wall.Sub(m.Saved)))
		if err != nil {
			return nil, fmt.Errorf("intent %.40q: %w", i.Name, err)
		}
		intents = append(intents, e)
	}
	return intents, nil
}

func (i *storedIntent) recordBody() []byte {
	if i.Packed != nil {
		return i.Packed
	}
	return append([]byte{wire.BodyPlain}, i.Body...)
}

// entry restores an intent after downtime. Its TTL is a wall-clock estimate until a peer corrects it.
func (i *storedIntent) entry(downtime time.Duration) (record.Entry, error) {
	if i.Clock > maxLamport || i.Node == "" || len(i.Node) > wire.MaxName {
		return record.Entry{}, fmt.Errorf("clock %d of node %.40q", i.Clock, i.Node)
	}
	r := record.Record{Key: record.Intent.Of(i.Name), Body: i.recordBody()}
	r.Ver = record.Version{Hi: i.Clock, Lo: i.Again, Origin: i.Node}
	if i.Left != nil {
		left := time.Duration(min(max(0, *i.Left), record.MaxTTL.Milliseconds())) * time.Millisecond
		// An expired intent stays expired, regardless of the wall clock.
		r.TTL = record.TTL{Bounded: true, Left: max(0, left-downtime), Estimated: left > 0 || i.Guess}
	}
	text, err := wire.Unpack(r.Body)
	if err != nil {
		return record.Entry{}, err
	}
	value, err := Parse(r.Key, text)
	return record.Entry{Record: r, Value: value}, err
}

// Read returns the file of a state directory and the intents still in force, without changing anything.
func Read(dir string) (File, []Intent, error) {
	path := filepath.Join(dir, FileName)
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return File{}, nil, nil
	}
	if err != nil {
		return File{}, nil, err
	}
	now := time.Now()
	m, err := parseStateFile(text, now)
	if err != nil {
		return File{}, nil, fmt.Errorf("read %s: %w", path, err)
	}
	s := record.NewStore("")
	for _, e := range m.entries {
		s.Merge(e.Record, e.Value, "", now)
	}
	return m, active(s, now, now), nil
}
