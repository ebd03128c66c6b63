// Package evidence draws conclusions from the facts in package observed: whose route is in the routers, and whether lost probes mean that
// clients fail. It changes no route. The later stages get the conclusions from the methods ForClients, ForSearch, ForHandover and
// ForTakeover. maintainers/rules.md lists all rules, and explains the terms.
//
// The strongest evidence is that clients are served. Then come a service probe, a path probe, and a hint from BGP or
// the kernel's table. A lost probe counts only where probes are known to pass.
//
// # Order of the steps
//
// [Analyser.Update] runs these steps in each evaluation. A step reads the facts, the results of the steps before it, and the conclusions
// that the peers have gossiped. The few steps that read a later step's result get the result of the previous evaluation.
//
//  1. judgePeerRoutes: is each peer's route in the routers? (hints.go, silent_host.go)
//  2. judgeSYNProxy: do the ports' answers prove anything? (listeners.go)
//  3. judgeVIP: for each VIP, does a loss count, is it confirmed or contradicted, and is the VIP unreachable? (loss.go)
//  4. countLosses: does any node find the service unreachable, now or again and again? (loss.go, flapping.go, package tried)
//  5. judgeGateway, judgeLAN: do the routers of this LAN explain a loss? (gateway.go, stalled_router.go)
//  6. isFiltered: for each VIP, is the loss only a filter against probes? (probe_filter.go)
//  7. judgePartialLoss: do some flows fail while others pass, and is this node the cause? (partial_loss.go)
//  8. cutOff: is this node unable to reach an active node that works? (backup_routes.go)
//
// # Conclusions in gossip
//
// reportOn, in reports.go, is the one place that turns these conclusions into the six flags of [cluster.Path] that are listed below. A
// rule reads a peer's conclusion only through such a flag, and maintainers/rules.md shows which flags each rule reads.
//
//	Suspect       the probes are lost where they are known to pass (step 3)
//	Confirmed     they have been lost for loss_time (step 3)
//	Recurs        brief losses keep returning (step 3)
//	SoleObserver  only this node has the loss: a site peer or this node's router still reaches the VIP (step 3)
//	Unreachable   nothing explains the loss, and the routes have settled, so nodes may act on it (step 3)
//	Filtered      the loss lasts although the VIP works (step 6)
//
// # Files
//
// A pair of nodes needs loss.go, reports.go, destination.go, clients.go, step_down.go, silent_host.go and handover.go. Each of the other
// files handles one further fault or topology, which the file names as its capability.
package evidence
