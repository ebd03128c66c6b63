package haproxy

import (
	"io"

	"rhid/checks"
)

// shortAnswerLimit is the number of bytes that are read of an answer which does not list every server.
const shortAnswerLimit = 64 << 10

// reply is HAProxy's answer to one request, at the socket or the page.
type reply struct {
	in     io.Reader       // nil if the request has failed
	failed *checks.Failure // why the request has failed
	end    func()          // closes the connection; nil if there is none
}

func failedReply(cause checks.Cause, format string, args ...any) *reply {
	return &reply{failed: checks.Failf(cause, format, args...)}
}

func (r *reply) close() {
	if r.end != nil {
		r.end()
	}
}

// readAll returns the whole answer, or nil. An answer that exceeds the limit sets r.failed.
func (r *reply) readAll() []byte {
	if r.failed != nil {
		return nil
	}
	text, err := io.ReadAll(limitStats(r.in))
	if exceedsStatsLimit(err) {
		r.failed = checks.Failf(checks.CauseAnswer, "%v", ErrStatsLimit)
	}
	if err != nil {
		return nil
	}
	return text
}
