package daemon

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/doctor"
	"rhid/internal/report"
	"rhid/services"
)

// askRoom is the subject of the request for the connections and limits of a node's HAProxy.
const askRoom = "proxy-room"

// roomTimeout is how long a node may take to ask its HAProxy. A peer gets twice as long for its answer.
const roomTimeout = time.Second

func (q *queries) answerRoom(ctx context.Context, _, _ string) ([]byte, error) {
	rooms, err := q.ownRooms(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(rooms)
}

func (q *queries) ownRooms(ctx context.Context) (map[string]doctor.Room, error) {
	ctx, cancel := context.WithTimeout(ctx, roomTimeout)
	defer cancel()
	s, err := q.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	var local report.Local
	local.CountConnections(s, q.Connections(ctx))
	return doctor.ReadRooms(ctx, s.Model, local.Connections), nil
}

// gatherRooms asks this node and its live peers for their room. A node that cannot answer is left out, as is one before 0.8.0.
func (q *queries) gatherRooms(ctx context.Context, cfg *config.Config) doctor.Rooms {
	peers := q.peers.Live()
	if len(peers) == 0 || !doctor.UsesHAProxy(cfg) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*roomTimeout)
	defer cancel()
	var mu sync.Mutex
	all := doctor.Rooms{}
	q.peers.Each(append(peers, q.peers.Self), func(node string) (err error) {
		var rooms map[string]doctor.Room
		if node == q.peers.Self {
			rooms, err = q.ownRooms(ctx)
		} else {
			err = q.peers.AskInto(ctx, node, askRoom, "", &rooms)
		}
		mu.Lock()
		defer mu.Unlock()
		if err == nil && len(rooms) > 0 {
			all[node] = rooms
		}
		return err
	})
	return all
}

// addShortages notes in a forecast which moves would fill a HAProxy.
func (q *queries) addShortages(ctx context.Context, cfg *config.Config, outlook *services.Outlook) {
	if slices.ContainsFunc(outlook.Services, func(e services.Effect) bool { return e.Moves }) {
		q.gatherRooms(ctx, cfg).AddShortages(outlook)
	}
}

// examineRooms returns the findings about standbys whose HAProxy lacks room.
func (q *queries) examineRooms(ctx context.Context, cfg *config.Config) ([]control.Finding, error) {
	rooms := q.gatherRooms(ctx, cfg)
	if len(rooms) == 0 {
		return nil, nil
	}
	var in services.Inputs
	if err := q.inLoop(ctx, func(l *loop) error { in = l.engine.Inputs(); return nil }); err != nil {
		return nil, err
	}
	return rooms.Findings(in), nil
}
