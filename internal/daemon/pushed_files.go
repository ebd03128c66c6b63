package daemon

import (
	"context"
	"encoding/json"

	"rhid/internal/operate/doctor"
	"rhid/internal/operate/rollout/pushed"
)

// askPushedFiles is the subject of the request for the state of the files that rhid-push-files has installed on a node.
const askPushedFiles = "pushed-files"

func answerPushedFiles(context.Context, string, string) ([]byte, error) {
	return json.Marshal(pushed.Read(pushed.Path))
}

func (q *queries) gatherPushedFiles(ctx context.Context) doctor.PushedFiles {
	return gather(ctx, q, askPushedFiles, "", func(context.Context) (pushed.State, error) { return pushed.Read(pushed.Path), nil })
}
