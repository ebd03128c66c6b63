// Package search restores a service that some site cannot reach although its nodes are healthy. A lost probe does not say where it
// went, so the nodes do not infer the cause. They try one route at a time, and keep the routes that serve the most ports.
//
// # Terms
//
//   - A search is the series of attempts by which the nodes look for routes that work. The status calls it `recovery`, a released name.
//   - A site is dark when its nodes have lost their probes of the service for loss_time (2 s by default).
//   - An attempt is one node's route while it is under test, as the active node's route or as a backup route.
//     The attempt fails if a loss goes on that this route may cause. Its result is the number of ports that worked.
//   - A backup route has the worst rank. A standby announces it for the clients that cannot reach the active node.
//   - A node steps down when its attempt has shown a fault. The election then prefers every fit node to it.
//   - A node is fit if it could take the service over, and has not stepped down.
//   - The last resort is the node that announces although it has stepped down, because no node is fit.
//     A node yields when it leaves that role to another node, or to nobody.
//   - A round gives each candidate one attempt. The first round of an outage has the number 0.
//   - A turn is 0.5 s. There is no leader: a node waits one turn for each attempt that comes before its own.
//   - To uncover is to withdraw the last resort's route, so that the routers can use a route that it was hiding. That route belongs to a
//     node whose gossip is lost, or with `scope: site` to another site.
//
// # An ordinary run
//
// The nodes a1 and a2 are a pair, a1 is active, and its router begins to drop the packets for a1.
//
//  1. After loss_time the site is dark, and the evidence gives a1 a [Fault]. The route of a1 is tested first, so a2
//     waits one turn before it would announce a backup route (isTurn).
//  2. The attempt of a1 fails (judgeOwnRoute), and a1 steps down (mustStepDown). The election chooses a2.
//  3. If a2 serves, the outage ends loss_time later (endOutage). The step-down of a1 lasts until its cause is seen to
//     have ended (causeHasEnded), an operator asks (startOver), or a2 fails in a later outage (mayRetry).
//  4. If a2 fails too, it steps down as well. The node that served most ports is the last resort, or the first node in
//     the takeover order if neither served any (hasBetterLastResort).
//  5. While nobody is served, a new round begins after 30 s, and then after twice as long each time (joinOrBeginRound). The node that is
//     not the last resort is tried again (see the function retry).
//  6. If the failure ends at the node that has the service, it was not a node's fault, and both step-downs end (hasEndedAtFollower).
//
// If only a second site is dark, its standbys try backup routes one by one (offerBackupRoute). A backup route that
// serves less than before is withdrawn (judgeFailedBackup). If the site stays dark although the routers have a path to
// it, the active node hands the service over (handOverForDarkSite).
//
// # Reading the code
//
// [Input] holds what the evidence and the peers say now, and [Machine] holds what this node remembers. [Next] is a pure
// function of both, and lists the order of the conclusions. A script is a file in internal/test/sim/testdata.
// TestTransitionTable generates the table of all transitions in maintainers/architecture.md.
package search
