package daemon

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/audit/journal"
	"rhid/internal/sys/async"
	"rhid/internal/sys/beat"
)

const (
	askJournal  = "journal" // request subject: the peer's journal records
	askCopy     = "copy"    // request subject: gives the peer this node's new records, or makes it fetch them
	journalPage = 1000      // records in an answer
)

// journalExchange copies journal records between the nodes, so that each node has those of the whole cluster.
type journalExchange struct {
	peers

	kept         *journal.Journal
	phase        beat.Phase
	copy         chan struct{} // signals a change in the cluster; its records are fetched at once, while their node is still up
	changed      chan struct{} // passes that signal on to the stateRecorder
	overrideSeen atomic.Bool   // a peer has sent an override since the journals were last fetched
	copying      sync.Map      // by node: the semaphore of updateCopy
}

func (x *journalExchange) run(ctx context.Context) error {
	if x.cluster == nil {
		return nil
	}
	membersChanged := make(chan struct{}, 1)
	var recovering sync.WaitGroup
	defer recovering.Wait()
	recovering.Go(func() { x.recoverRecords(ctx, membersChanged) })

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
		view := x.cluster.SparseView()
		if changed {
			members = noteMembers(&view, members, membersChanged)
		}
		if !changed || pushesOnChange(&view) {
			pushed = x.pushNewRecords(ctx, pushed)
		}
		var due []string
		due, pause = schedule.next(view, time.Now(), changed)
		x.copyFrom(ctx, due)
	}
}

func (x *journalExchange) copyFrom(ctx context.Context, nodes []string) {
	x.withPeers(nodes, func(node string) error { return x.updateCopy(ctx, node, journalPush{}) })
}

// updateCopy stores the records that a node has pushed. If they would leave a gap, it fetches the node's records
// instead. Only one call at a time runs for each node, because two would fetch the same records.
func (x *journalExchange) updateCopy(ctx context.Context, node string, push journalPush) error {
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
		if err := x.askInto(ctx, node, askJournal, strconv.FormatUint(after, 10), &page); err != nil {
			return err
		}
		x.kept.Copy(node, page)
		if len(page) < journalPage {
			return nil
		}
	}
}

// answerJournal returns the page of this node's records that follows the ID after.
func (x *journalExchange) answerJournal(_ context.Context, _, after string) ([]byte, error) {
	id, err := strconv.ParseUint(after, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("reading the request: %w", err)
	}
	return json.Marshal(x.kept.After(id, journalPage))
}
