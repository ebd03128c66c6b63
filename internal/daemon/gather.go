package daemon

import (
	"context"
	"sync"
	"time"
)

// gatherTimeout is how long the nodes may take to answer a request that goes to all of them.
const gatherTimeout = 2 * time.Second

// gather returns this node's own answer and those of its live peers, by node. A node that cannot answer is left out, as is one whose
// release does not know the subject.
func gather[Answer any](
	ctx context.Context, q *queries, subject, request string, own func(context.Context) (Answer, error),
) map[string]Answer {
	answers, _ := gatherWithFailures(ctx, q, subject, request, own)
	return answers
}

// gatherWithFailures is gather, and also returns the error of each node that it has asked in vain.
func gatherWithFailures[Answer any](
	ctx context.Context, q *queries, subject, request string, own func(context.Context) (Answer, error),
) (map[string]Answer, map[string]error) {
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	var mu sync.Mutex
	all := map[string]Answer{}
	failures := map[string]error{}
	q.peers.Each(append(q.peers.Live(), q.peers.Self), func(node string) (err error) {
		var answer Answer
		if node == q.peers.Self {
			answer, err = own(ctx)
		} else {
			err = q.peers.AskInto(ctx, node, subject, request, &answer)
		}
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			all[node] = answer
		} else {
			failures[node] = err
		}
		return err
	})
	return all, failures
}
