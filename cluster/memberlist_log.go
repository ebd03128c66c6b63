package cluster

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/wire"
)

// memberlistLogWriter parses memberlist's output, which is its only report of rejected
// messages. Tests with wrong keys and cluster names detect changes in its wording.
type memberlistLogWriter struct {
	c    *Cluster
	mu   sync.Mutex
	last map[string]time.Time // when a kind of error was last logged above debug
}

const memberlistLogInterval = time.Minute

// emptyStream is how memberlist reports a connection without data, such as a peer's test of reachability.
const emptyStream = `stream with unacceptable label ""`

const foreignLabel = "it sends for cluster "

// Write is called once for each line.
func (l *memberlistLogWriter) Write(b []byte) (int, error) {
	severity, text, _ := strings.Cut(strings.TrimSpace(string(b)), " memberlist: ")
	if isMembershipNews(text) {
		l.c.bursts.Begin()
	}
	level := slog.LevelDebug
	if severity == "[ERR]" && !strings.Contains(text, emptyStream) {
		code, evidence := classify(text)
		if code != "" {
			l.c.reportRefusedMessage(code, text, evidence)
		} else if l.due(text) {
			level = slog.LevelInfo
		}
	}
	if l.c.log.Enabled(context.Background(), level) {
		l.c.log.Log(context.Background(), level, "memberlist", "line", wire.Truncate(text, wire.MaxErrorText))
	}
	return len(b), nil
}

// isMembershipNews recognises the broadcasts that memberlist reports only in its log.
func isMembershipNews(line string) bool {
	return strings.HasPrefix(line, "Suspect ") || strings.HasPrefix(line, "Refuting ") || strings.HasPrefix(line, "Marking ")
}

// due reports whether a line may be logged now. It allows one line of each kind per minute.
func (l *memberlistLogWriter) due(text string) bool {
	kind := text[:min(len(text), 24)]
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, ok := l.last[kind]; ok && now.Sub(at) < memberlistLogInterval {
		return false
	}
	l.last[kind] = now
	return true
}

// classify maps memberlist's errors about rejected messages to problems. It ignores unlabelled streams,
// which were usually closed before sending any data.
func classify(text string) (events.ProblemCode, string) {
	switch {
	case strings.Contains(text, emptyStream):
		return "", ""
	case strings.Contains(text, "unacceptable label"):
		_, name, _ := strings.Cut(text, "unacceptable label ")
		name, _, _ = strings.Cut(name, ": ")
		return events.WrongCluster, foreignLabel + name
	case strings.Contains(text, "o installed keys could decrypt"):
		return events.WrongKey, "no gossip key of this node decrypts its messages"
	case strings.Contains(text, "remote state is not encrypted"):
		return events.WrongKey, "it sends without encryption"
	case strings.Contains(text, "encryption is not configured"):
		return events.WrongKey, "it encrypts, this node has no keys"
	case strings.Contains(text, "Decrypt packet failed"):
		return events.WrongKey, "no gossip key of this node decrypts its packets"
	default:
		return "", ""
	}
}

// reportRefusedMessage raises a problem for the source of a message that memberlist rejected.
func (c *Cluster) reportRefusedMessage(code events.ProblemCode, line, evidence string) {
	_, from, _ := strings.Cut(line, "from=")
	if host, _, err := net.SplitHostPort(from); err == nil {
		from = host
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events.Raise(code, c.members.NodeAt(from), from, c.s.explainLabel(evidence))
}

// reasonOf returns the last line of memberlist's error list.
func reasonOf(err error) string {
	lines := strings.Split(strings.TrimSpace(err.Error()), "\n")
	text := strings.TrimLeft(lines[len(lines)-1], "\t *")
	if strings.HasSuffix(text, ": EOF") {
		text += " (it closes the connection: another cluster's name?)"
	}
	return wire.Truncate(text, wire.MaxErrorText)
}
