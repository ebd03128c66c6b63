package replication

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/sys/async"
)

const (
	// backfillAttempts limits the comparisons after one change of the members. The pause between them doubles.
	backfillAttempts = 6
	// backfillPace is the pause before each request, so that a long backfill leaves time for the gossip.
	backfillPace = 20 * time.Millisecond
)

// liveRuns returns when each live node has started. It changes whenever a node joins, restarts or is lost.
func liveRuns(view *cluster.View) map[string]int64 {
	runs := make(map[string]int64, len(view.Nodes))
	for i := range view.Nodes {
		if n := &view.Nodes[i]; n.Liveness == cluster.Alive {
			runs[n.Name] = n.Started.Unix()
		}
	}
	return runs
}

// noteMembers signals membersChanged if the live nodes differ from known, and returns them.
func noteMembers(view *cluster.View, known map[string]int64, membersChanged chan struct{}) map[string]int64 {
	runs := liveRuns(view)
	if !maps.Equal(runs, known) {
		async.Signal(membersChanged)
	}
	return runs
}

// backfillRecords compares the journal with those of the live peers after each change of the members, and fetches what
// it lacks. Journals come to differ only then: a node was restored, was away, or died before all had its records.
func (x *Exchange) backfillRecords(ctx context.Context, membersChanged <-chan struct{}) {
	var due []string
	var next <-chan time.Time
	attempts := 0
	for {
		select {
		case <-ctx.Done():
			return
		case <-membersChanged:
			attempts = 0
			next = time.After(journal.CopyTime + time.Second)
		case <-next:
			if attempts == 0 {
				due = x.peers.Live()
			}
			x.copyFrom(ctx, due)
			due = slices.DeleteFunc(due, func(node string) bool { return x.backfillFrom(ctx, node) })
			attempts++
			if len(due) > 0 && attempts < backfillAttempts {
				next = time.After(journal.CopyTime << attempts)
			}
		}
	}
}

// backfillFrom reports whether this node now has every record that a peer has.
func (x *Exchange) backfillFrom(ctx context.Context, node string) bool {
	count, err := x.kept.Backfill(node, func(request journal.ArchiveRequest) (answer journal.ArchiveAnswer, err error) {
		argument, err := json.Marshal(request)
		if err != nil {
			return answer, fmt.Errorf("writing the request: %w", err)
		}
		if !async.Sleep(ctx, backfillPace) {
			return answer, ctx.Err()
		}
		err = x.peers.AskInto(ctx, node, SubjectArchive, string(argument), &answer)
		return answer, err
	})
	if count > 0 {
		x.peers.Log.Info("recovered missing journal records from a peer", "node", node, "records", count)
	}
	if err != nil {
		x.peers.Log.Debug("the journal was not compared with a peer's", "node", node, "error", err)
	}
	return err == nil
}

// AnswerArchive answers SubjectArchive.
func (x *Exchange) AnswerArchive(_ context.Context, _, argument string) ([]byte, error) {
	var request journal.ArchiveRequest
	if err := json.Unmarshal([]byte(argument), &request); err != nil {
		return nil, fmt.Errorf("reading the request: %w", err)
	}
	answer, err := x.kept.Answer(request)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}
