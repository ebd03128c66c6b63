// Package bgp is the BGP target of the announcer: a speaker with sessions to the routers.
// It is the only importer of GoBGP, whose packet library encodes its UPDATEs.
//
// # Layout
//
//   - update_send.go writes UPDATEs; update_receive.go handles received ones.
//   - in_turn.go sends a planned change to one router after the other.
//   - connect.go, session.go and session_events.go run the sessions, and timers.go their timers.
//   - route_state.go and acceptance.go derive a route's state at each neighbour.
//   - internal/codec parses and validates messages.
//   - internal/adjout is the Adj-RIB-Out.
//   - internal/collector reads BMP.
//   - internal/diagnose finds password and TTL mismatches.
//
// # Guarantees
//
// Only configured VIPs are exported, each to its intended neighbours. This is checked whenever an UPDATE is
// written (Speaker.exportFilter).
//
// GoBGP never parses a router's bytes. Received routes are never installed or propagated; those that concern
// VIPs become Sightings. A panic in a session ends only that session. Graceful restart is never offered:
// a crash must not leave a stale VIP in the network.
//
// A route is Present at a neighbour only when an UPDATE with exactly the desired attributes was written to the
// current session and acknowledged by the router's TCP. A withdrawal is Leaving until written, Unconfirmed
// until it is acknowledged and a later message arrives from the router, and then Gone. If the session ends
// first, it stays Unconfirmed until the next is established: without graceful restart, a new session starts
// from an empty table (RFC 4271). A neighbour that ended the session with a NOTIFICATION has already dropped
// the routes.
//
// Limitation: a message already in flight when the withdrawal was written is mistaken for a confirmation if it
// takes longer than the assumed transit time.
//
// # Locks
//
// Never wait for session.writeMu while holding Speaker.mu.
package bgp
