package cluster

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"
)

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
	how, text, _ := strings.Cut(strings.TrimSpace(string(b)), " memberlist: ")
	if isMembershipNews(text) {
		signal(l.c.burst.news)
	}
	level := slog.LevelDebug
	if how == "[ERR]" && !strings.Contains(text, emptyStream) {
		code, evidence := classify(text)
		if code != "" {
			l.c.reportRefusedMessage(code, text, evidence)
		} else if l.due(text) {
			level = slog.LevelInfo
		}
	}
	if l.c.log.Enabled(context.Background(), level) {
		l.c.log.Log(context.Background(), level, "memberlist", "line", truncate(text, maxErrorText))
	}
	return len(b), nil
}

// due limits each kind of log line to one per minute.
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
func classify(text string) (ProblemCode, string) {
	switch {
	case strings.Contains(text, emptyStream):
		return "", ""
	case strings.Contains(text, "unacceptable label"):
		_, name, _ := strings.Cut(text, "unacceptable label ")
		name, _, _ = strings.Cut(name, ": ")
		return ProblemWrongCluster, foreignLabel + name
	case strings.Contains(text, "o installed keys could decrypt"):
		return ProblemWrongKey, "no gossip key of this node decrypts its messages"
	case strings.Contains(text, "remote state is not encrypted"):
		return ProblemWrongKey, "it sends without encryption"
	case strings.Contains(text, "encryption is not configured"):
		return ProblemWrongKey, "it encrypts, this node has no keys"
	case strings.Contains(text, "Decrypt packet failed"):
		return ProblemWrongKey, "no gossip key of this node decrypts its packets"
	default:
		return "", ""
	}
}

// reportRefusedMessage raises a problem for the source of a message that memberlist rejected.
func (c *Cluster) reportRefusedMessage(code ProblemCode, line, evidence string) {
	_, from, _ := strings.Cut(line, "from=")
	if host, _, err := net.SplitHostPort(from); err == nil {
		from = host
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problem(code, c.nodeAt(from), from, c.s.explainLabel(evidence))
}
