// Package probe has the check types that probe a target over the network, one file each, and the
// code that they share: the dialer, and the session, which is one connection and its protocol steps.
// Check types in other packages use Page, Handshake and ReadSecret.
//
// Every probe opens its own connection, directly to the target, from Target.Source if that is set.
// Host names are resolved at each probe, within its timeout, and their addresses are tried in turn.
// Responses are limited to 64 KiB, except for an HTTP body and a fetched file.
//
// A check must not harm its target: probes back off after a rejected login, and an ldap check binds
// only with a password.
//
// Where a library parses the response, its input is limited, and a panic in the probe's goroutine
// fails the probe. The limits are 256 KiB for grpc, 64 KiB for ldap and 8 KiB for an ISO 8583
// message. Of such a message, only the type, STAN and response code appear in a result.
package probe
