package search

// This file covers a backup that is drained or stopping, and that another node of its site is to replace.
//
// Capability: rare backups.

// failsAsReplacement decides whether a node steps down for a failed backup route although the fault is not certain.
//
// Suppose that the backup b1 is drained or stopping, and b2 announces a backup route to take the clients of b1. If that route fails, b2
// steps down, even without proof that the fault is its own. b1 then keeps its route, and its drain is blocked.
//
// Without this rule, b2 would stay fit, and would try again as soon as the clients were back at b1. Each try would be an outage.
//
// Script: drain-of-a-backup-onto-black-hole.
func (t *transition) failsAsReplacement() bool {
	return t.in.Replaces
}
