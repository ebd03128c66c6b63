// Package daemons runs whole clusters in virtual time and looks for violations of the
// law (package services): the real event loop, trackers, cluster and announcer of
// each node; wires, routers' tables and check results are the world's. It is for
// tests.
//
// The random tests run a fixed set of seeds by default; package seeds describes how to run others:
//
//	RHID_SEEDS=1000 RHID_FIRST_SEED=5000 go test -timeout 2h -run 'TestRandom|TestEveryPair' ./internal/test/sim
//	go test -v -run 'TestRandomWorlds$' ./internal/test/sim -seed 5007   # one run, with its trace
//
// A seed fixes the cluster and the steps, but not the order in which goroutines run. A failure
// that depends on that order may need -count to show again.
package daemons
