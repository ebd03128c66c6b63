// Package daemons runs whole daemons in the world of package sim: the real event loop, gossip, announcer
// and prober of each node, in a synctest bubble. It has only tests. Most use the router pair and short timers.
//
// Besides the world's client oracle they check that a healthy node makes before it breaks, and what must hold at rest.
//
// The random tests run a fixed set of seeds by default; package seeds describes how to run others:
//
//	RHID_SEEDS=1000 RHID_FIRST_SEED=5000 go test -timeout 2h -run 'TestRandom|TestEveryPair' ./internal/test/sim/daemons
//	go test -v -run 'TestRandomWorlds$' ./internal/test/sim/daemons -seed 5007   # one run, with its trace
//
// A seed fixes the cluster, the steps, the nodes' phases and the random sources of the gossip. It cannot fix the order of
// goroutines, select cases and map iteration, so a failure that depends on these may need -count to show again.
package daemons
