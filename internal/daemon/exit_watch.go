package daemon

import (
	"context"
	"encoding/json"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/operate/doctor"
)

// askUnwatched is the subject of the request for the services whose watch_exit has no effect on a node.
const askUnwatched = "unwatched"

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

func (q *queries) gatherUnwatched(ctx context.Context, cfg *config.Config) doctor.Unwatched {
	if !doctor.UsesWatchExit(cfg) {
		return nil
	}
	return gather(ctx, q, askUnwatched, "", q.ownUnwatched)
}
