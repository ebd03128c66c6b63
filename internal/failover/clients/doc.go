// Package clients decides whether this node serves its clients, from the reports of internal/observe/clientwatch. Lost probes only suggest
// a fault, because a filter may drop the probes while the clients are served. The clients' traffic shows whether the fault is real.
//
// # Terms
//
//   - A watch is the time during which this node counts its clients' packets. It runs while probes are lost.
//   - A loss is a VIP whose probes some node has lost. It is confirmed after loss_time (2 s by default).
//   - A VIP is suspected if this node's route may be the cause of its loss.
//   - A handshake is a client's TCP handshake. A UDP request counts as one too.
//   - A listed port is one that the service's configuration names. All other ports are counted together, as port 0.
//   - The result for a port (its Verdict) is served, failing, overloaded (its accept queue is full), cut off (no packets
//     arrive) or unknown (no client has shown anything).
//   - If a new connection completes at a port whose probes are lost, the cause of that loss is a filter against probes.
//   - An unwanted sender (a "stranger" in identifiers) is one that such a filter is meant to drop, such as a scanner.
//   - The watch is blind if the kernel cannot show the packets. There are then no results, and only the probes count.
//
// # The order of the conclusions
//
//  1. [Watch.Observe] records what a report shows, and when (facts.go).
//  2. It then derives a result for each port and VIP from those facts (verdicts.go). If a filter against probes is in place, failed
//     handshakes count only if traffic that was working has stopped (loss.go, stream.go).
//  3. [Watch.Decide] combines the results with what the probes of all nodes show, and says whether this node
//     must step down, must stay, or leaves the question to the probes (decide.go, futile_moves.go).
//  4. [Published.Update] chooses the results that the peers, the alarms and the journal get (published.go).
//
// # An ordinary run
//
// A firewall reload on the active node drops new connections to one port.
//
//  1. The standby loses its service probes of that port, and the active node begins a watch.
//  2. The clients' handshakes fail, and none completes, so the port is failing (see the function judge).
//  3. The loss is confirmed, so the active node steps down (hasFailedHere), and the standby takes over.
//
// If the firewall had dropped only the probes, the handshakes would have completed. The port would be served, and the service would stay
// where it is (weighSuspicion).
//
// A script is a file in internal/test/sim/testdata.
package clients
