package search

// This file covers a node on which nothing listens on one of the service's ports.
//
// Capability: listeners.

// listenersAllowRetry decides whether a missing listener keeps a node from being tried again.
//
// A retry ends a node's step-down, so that the election can choose the node. But a node that lacks a listener would not be elected, so that
// node keeps its step-down while any client is served. Once no client is served, the node is tried like any other.
//
// Without this rule, the node would lose its step-down without being elected and tested. Once its listener was back, the clients could move
// to that node, although the fault that made it step down remained.
//
// Script: no-retry-without-listener.
func (t *transition) listenersAllowRetry() bool {
	return !t.in.NoListener || t.in.Served == 0
}
