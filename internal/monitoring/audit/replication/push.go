package replication

import (
	"context"
	"encoding/json"
	"fmt"

	"rhid/cluster"
	"rhid/internal/monitoring/audit/journal"
)

// maxPushedRecords limits how many records are read for a push. That many never fit into a request, so the limit only
// saves encoding a long backlog.
const maxPushedRecords = 64

// journalPush is the argument of SubjectCopy. A node that gets an empty argument, or is too old to read it, fetches the
// records instead.
type journalPush struct {
	After   uint64           `json:"after"`
	Records []journal.Record `json:"records"` // all records that follow the ID After
}

// encode returns the push as JSON, or "" if the records do not fit into a request.
func (p journalPush) encode() string {
	text, err := json.Marshal(p)
	if err != nil || len(text) > cluster.MaxArgument || len(p.Records) >= maxPushedRecords {
		return ""
	}
	return string(text)
}

// continues reports whether the push has all records that follow id.
func (p journalPush) continues(id uint64) bool { return len(p.Records) > 0 && p.After <= id }

// pushNewRecords sends the records after the ID pushed to the live peers. It returns the ID up to which they all have
// this node's records.
func (x *Exchange) pushNewRecords(ctx context.Context, pushed uint64) uint64 {
	last := x.kept.LastID()
	if last != pushed && !x.pushJournal(ctx, journalPush{After: pushed, Records: x.kept.After(pushed, maxPushedRecords)}) {
		return pushed
	}
	return last
}

// pushJournal brings the other nodes' copies up to date, and reports whether all are.
func (x *Exchange) pushJournal(ctx context.Context, push journalPush) bool {
	argument := push.encode()
	return x.peers.Each(x.peers.Live(), func(node string) error {
		_, err := x.peers.Cluster.Ask(ctx, node, SubjectCopy, argument)
		return err
	})
}

// ReceivePush answers SubjectCopy.
func (x *Exchange) ReceivePush(ctx context.Context, from, argument string) ([]byte, error) {
	var push journalPush
	if argument != "" {
		if err := json.Unmarshal([]byte(argument), &push); err != nil {
			return nil, fmt.Errorf("reading the request: %w", err)
		}
	}
	return []byte("null"), x.updateCopy(ctx, from, push)
}
