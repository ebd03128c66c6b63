package daemon

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/monitoring/report"
	"rhid/internal/operate/doctor"
	"rhid/services"
)

// askRoom is the subject of the request for the connections and limits of a node's HAProxy.
const askRoom = "proxy-room"

// roomTimeout is how long a node may take to ask its HAProxy. It is half of gatherTimeout.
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

func (q *queries) gatherRooms(ctx context.Context, cfg *config.Config) doctor.Rooms {
	if len(q.peers.Live()) == 0 || !doctor.UsesHAProxy(cfg) {
		return nil
	}
	all := gather(ctx, q, askRoom, "", q.ownRooms)
	maps.DeleteFunc(all, func(_ string, rooms map[string]doctor.Room) bool { return len(rooms) == 0 })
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
