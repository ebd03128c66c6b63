package replication

import (
	"errors"
	"fmt"
	"time"

	"rhid/cluster/internal/record"
)

// MaxDeltas and maxDeltaBytes bound a deltaLog. A whole state starts a new one.
const (
	MaxDeltas     = 1024
	maxDeltaBytes = 1 << 20
)

// ErrDelta is wrapped by the errors of State.Apply.
var ErrDelta = errors.New("a delta that does not fit the node's state")

// deltaLog is the value of a delta entry: all deltas since the node's whole state, without gaps.
type deltaLog struct {
	records []record.Record // as the node signed them, so that any peer can relay them
	bytes   int
	state   State // the result
}

// deltasOf returns a node's log, which may be empty, and the version of the resulting state.
func (x *Replicator) deltasOf(node string) (deltaLog, record.Version) {
	for _, kind := range [...]record.Kind{record.Delta, record.State} {
		if e := x.Store.Entries[kind.Of(node)]; e != nil {
			switch value := e.Value.(type) {
			case deltaLog:
				return value, e.Ver
			case State:
				return deltaLog{state: value}, e.Ver
			}
		}
	}
	return deltaLog{}, record.Version{}
}

// recordsAfter returns the records that a peer needs if its copy of a node's state has the version has.
func (x *Replicator) recordsAfter(node string, has record.Version) []record.Record {
	var records []record.Record
	if e := x.Store.Entries[record.State.Of(node)]; e != nil && e.Ver.Compare(has) > 0 {
		records = append(records, e.Record)
	}
	log, _ := x.deltasOf(node)
	first := len(log.records)
	for first > 0 && log.records[first-1].Ver.Compare(has) > 0 {
		first--
	}
	return append(records, log.records[first:]...)
}

// handleDelta applies a verified delta, or asks for the records that are missing before it.
func (x *Replicator) handleDelta(from *Peer, r record.Record, delta Delta, now time.Time) {
	log, head := x.deltasOf(r.Key.Name)
	if log.state == nil || head.Hi != r.Ver.Hi || head.Lo != delta.Base() {
		x.trackMissing([]record.Stamp{r.Stamp}, from.Node.Name, now)
		if from.Node.Name == r.Key.Name { // it sends in order, so waiting would rarely fill the gap
			from.requestRecords(r.Stamp)
		}
		return
	}
	log, err := log.extend(r, delta)
	if err != nil {
		x.Refuse(r.Key.Name, err)
		return
	}
	x.Accept(r, log, from.Node.Name, now)
}

func (l deltaLog) extend(r record.Record, d Delta) (deltaLog, error) {
	if len(l.records) >= MaxDeltas || l.bytes+len(r.Body) > maxDeltaBytes {
		return l, fmt.Errorf("%w: more than %d deltas or %d bytes since the whole state", ErrDelta, MaxDeltas, maxDeltaBytes)
	}
	next, err := l.state.Apply(d)
	if err != nil {
		return l, err
	}
	return deltaLog{records: append(l.records, r), bytes: l.bytes + len(r.Body), state: next}, nil
}

// Head returns the sequence number of a node's latest state or delta, and the number of deltas since its whole state.
func (x *Replicator) Head(node string) (sequence uint64, deltas int) {
	log, head := x.deltasOf(node)
	return head.Lo, len(log.records)
}

// PublishDelta replicates a change of this node's state. It fails when the log of deltas is full; publishing a whole
// state then starts a new log.
func (x *Replicator) PublishDelta(delta Delta, text []byte) error {
	r := record.Record{Stamp: x.nextStamp(record.Delta)}
	if err := x.IDs.Seal(&r, text); err != nil {
		return err
	}
	log, head := x.deltasOf(x.self)
	log, err := log.extend(r, delta)
	if err != nil {
		return err
	}
	x.sequence++
	x.ownText = nil
	x.Accept(r, log, x.self, time.Now())
	for _, p := range x.Peers {
		p.queueStateAfter(x.self, head)
	}
	return nil
}
