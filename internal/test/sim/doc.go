// Package sim simulates a cluster in a routed network and judges it by what clients reach.
//
// Each node runs the real failover engine and path prober with the default timers. The model
// supplies a router for each site, a WAN router, a branch at every router, advertisement
// intervals, filters, local preference, redistribution, and in-band or separate gossip.
// It is a discrete-event simulation, so a seed always gives the same run:
//
//	RHID_SEEDS=5000 go test -timeout 1h -run TestRandomNetworks ./internal/test/sim/multisite
//	go test -v -run TestRandomNetworks ./internal/test/sim/multisite -seed 42   # one run, with its trace
//
// The parent package tests the real gossip and event loop against a single pair of routers.
package sim
