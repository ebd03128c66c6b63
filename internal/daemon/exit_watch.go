package daemon

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/doctor"
)

// askUnwatched is the subject of the request for the services whose watch_exit has no effect on a node.
const askUnwatched = "unwatched"

// unwatchedTimeout is how long the nodes may take to answer it.
const unwatchedTimeout = 2 * time.Second

func (q *queries) answerUnwatched(ctx context.Context, _, _ string) ([]byte, error) {
	own, err := q.ownUnwatched(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(own)
}

func (q *queries) ownUnwatched(ctx context.Context) (map[string]string, error) {
	var m *model.Model
	if err := q.inLoop(ctx, func(l *loop) error { m = l.m; return nil }); err != nil {
		return nil, err
	}
	return doctor.ReadUnwatched(m, q.runner.Status()), nil
}

// gatherUnwatched asks this node and its live peers. A node that cannot answer is left out, as is one before 0.10.0.
func (q *queries) gatherUnwatched(ctx context.Context, cfg *config.Config) doctor.Unwatched {
	if !doctor.UsesWatchExit(cfg) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, unwatchedTimeout)
	defer cancel()
	var mu sync.Mutex
	all := doctor.Unwatched{}
	q.peers.Each(append(q.peers.Live(), q.peers.Self), func(node string) (err error) {
		var answer map[string]string
		if node == q.peers.Self {
			answer, err = q.ownUnwatched(ctx)
		} else {
			err = q.peers.AskInto(ctx, node, askUnwatched, "", &answer)
		}
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			all[node] = answer
		}
		return err
	})
	return all
}
