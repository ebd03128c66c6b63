// Package compat tests this tree against fixtures recorded from released versions of rhid.
//
// Most fixtures are lists of facts, one a line, such as "rhid drain --for duration". The same
// code observes a release when recording and this tree when testing. Every recorded fact must
// still hold; new facts are ignored. The tests run the built binary and import no internal
// package, so refactoring does not affect them. See docs/internals/compatibility.md.
package compat
