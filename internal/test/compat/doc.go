// Package compat tests this tree against fixtures recorded from released versions of rhid.
//
// Most fixtures are lists of facts, one a line, such as "rhid drain --for duration". The same
// code observes a release when recording and this tree when testing. Every recorded fact must
// still hold; new facts are ignored. Every release has fixtures of its stored state, and only the latest
// one of its interface. The tests run the built binary, so refactoring does
// not affect them. Only the rollout agent is also linked in, because the binary's has fixed paths.
// See maintainers/compatibility.md.
package compat
