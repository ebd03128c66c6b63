package controlhttp

import "net/http"

// Streams and kept-alive connections get fixed shares of a listener's limits, in total and for
// each address. The last eighth stays free for short requests, such as a scrape of the metrics.
const (
	streamEighths    = 5
	keepAliveEighths = 2
)

// ReserveStream reserves a share of the listener's connections for a long-lived response.
// If ok is true, the caller must call release when the response ends.
func ReserveStream(r *http.Request) (release func(), ok bool) {
	conn, limited := r.Context().Value(connKey{}).(*limitedConn)
	if !limited {
		return func() {}, true
	}
	listener := conn.limiter
	listener.mu.Lock()
	defer listener.mu.Unlock()
	if !listener.hasRoom(conn, streamEighths, func(other *limitedConn) bool { return other.streaming }) {
		return nil, false
	}
	conn.streaming = true
	return func() {
		listener.mu.Lock()
		defer listener.mu.Unlock()
		conn.streaming = false
	}, true
}

// ReserveKeepAlive reports whether the request's connection may stay open after the response.
// The reservation ends with the connection.
func ReserveKeepAlive(r *http.Request) bool {
	conn, limited := r.Context().Value(connKey{}).(*limitedConn)
	if !limited {
		return true
	}
	listener := conn.limiter
	listener.mu.Lock()
	defer listener.mu.Unlock()
	if !conn.keptAlive {
		conn.keptAlive = listener.hasRoom(conn, keepAliveEighths, func(other *limitedConn) bool { return other.keptAlive })
	}
	return conn.keptAlive
}

// hasRoom reports whether conn fits into a share of the limits. The caller holds l.mu.
func (l *connLimiter) hasRoom(conn *limitedConn, eighths int, usesShare func(*limitedConn) bool) bool {
	total := 0
	sameSource := 0
	for other := range l.all {
		if !usesShare(other) {
			continue
		}
		total++
		if other.from == conn.from {
			sameSource++
		}
	}
	return total < l.total*eighths/8 && sameSource < l.source*eighths/8
}
