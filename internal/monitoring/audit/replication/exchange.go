// Package replication copies journal records between the nodes, and backfills those that a node lacks.
package replication

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/peers"
	"rhid/internal/sys/async"
	"rhid/internal/sys/beat"
)

// The subjects of the requests between nodes.
const (
	SubjectJournal = "journal" // asks for the peer's own records
	SubjectCopy    = "copy"    // gives the peer this node's new records, or makes it fetch them
	SubjectArchive = "archive" // asks for the records of all nodes on the peer's disk
)

// journalPage is the number of records in an answer.
const journalPage = 1000

// Exchange copies journal records between the nodes, so that each node has those of the whole cluster.
type Exchange struct {
	peers        peers.Client
	kept         *journal.Journal
	phase        beat.Phase
	copy         chan struct{} // signals a change in the cluster; its records are fetched at once, while their node is still up
	changed      chan struct{} // passes that signal on to the reader of Changes
	overrideSeen atomic.Bool   // a peer has sent an override since the journals were last fetched
	copying      sync.Map      // by node: the semaphore of updateCopy
}

// New returns the exchange of a node's journal.
func New(others peers.Client, kept *journal.Journal, phase beat.Phase) *Exchange {
	return &Exchange{peers: others, kept: kept, phase: phase, copy: make(chan struct{}, 1), changed: make(chan struct{}, 1)}
}

// NoteChange tells the exchange that the cluster has changed. It does not block.
func (x *Exchange) NoteChange() { async.Signal(x.copy) }

// NoteOverride tells the exchange that a peer has sent an operator override. It does not block.
func (x *Exchange) NoteOverride() {
	x.overrideSeen.Store(true)
	x.NoteChange()
}

// Changes passes the changes of the cluster on to one reader.
func (x *Exchange) Changes() <-chan struct{} { return x.changed }

// Fetch gets the new records of all live peers, and waits only briefly for a slow one.
func (x *Exchange) Fetch(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, copyEvery)
	defer cancel()
	x.copyFrom(ctx, x.peers.Live())
}

// Push makes all live peers fetch this node's new records.
func (x *Exchange) Push(ctx context.Context) { x.pushJournal(ctx, journalPush{}) }

// Run keeps the journals in step until ctx ends.
func (x *Exchange) Run(ctx context.Context) error {
	if x.peers.Cluster == nil {
		return nil
	}
	membersChanged := make(chan struct{}, 1)
	var backfilling sync.WaitGroup
	defer backfilling.Wait()
	backfilling.Go(func() { x.backfillRecords(ctx, membersChanged) })

	var members map[string]int64
	var schedule copySchedule
	var pushed uint64
	pause := copySoon
	periodic := x.phase.After(copyEvery)
	for {
		changed := false
		select {
		case <-ctx.Done():
			return nil
		case <-periodic:
			periodic = x.phase.After(copyEvery)
		case <-x.copy:
			changed = true
			async.Signal(x.changed)
			if !async.Sleep(ctx, pause) {
				return nil
			}
		}
		// An override need not change the gossiped state of the node that took the command, so all journals are fetched.
		if x.overrideSeen.Swap(false) {
			schedule = copySchedule{}
		}
		view := x.peers.Cluster.SparseView()
		if changed {
			members = noteMembers(&view, members, membersChanged)
		}
		if !changed || pushesOnChange(&view) {
			pushed = x.pushNewRecords(ctx, pushed)
		}
		var due []string
		due, pause = schedule.next(view, time.Now())
		x.copyFrom(ctx, due)
	}
}

func (x *Exchange) copyFrom(ctx context.Context, nodes []string) {
	x.peers.Each(nodes, func(node string) error { return x.updateCopy(ctx, node, journalPush{}) })
}

// updateCopy stores the records that a node has pushed. If they would leave a gap, it fetches the node's records
// instead. Only one call at a time runs for each node, because two would fetch the same records.
func (x *Exchange) updateCopy(ctx context.Context, node string, push journalPush) error {
	stored, _ := x.copying.LoadOrStore(node, make(chan struct{}, 1))
	turn, _ := stored.(chan struct{})
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for {
		after, err := x.kept.ResumeID(ctx, node)
		if err != nil {
			return err
		}
		if push.continues(after) {
			x.kept.Copy(node, push.Records)
			return nil
		}
		var page []journal.Record
		if err := x.peers.AskInto(ctx, node, SubjectJournal, strconv.FormatUint(after, 10), &page); err != nil {
			return err
		}
		x.kept.Copy(node, page)
		if len(page) < journalPage {
			return nil
		}
	}
}

// AnswerJournal returns the page of this node's records that follows the ID after.
func (x *Exchange) AnswerJournal(_ context.Context, _, after string) ([]byte, error) {
	id, err := strconv.ParseUint(after, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("reading the request: %w", err)
	}
	return json.Marshal(x.kept.After(id, journalPage))
}
