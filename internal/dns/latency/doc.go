// Package latency finds the sites with the shortest round trip to the busiest resolvers.
//
// In the DNS process, a [Monitor] counts queries, lists the resolvers that have proven their address, and
// probes the targets of its [Plan]. In the daemons, a [Coordinator] brings every node's [Report] to one node,
// which computes the next [Table] with [Choose]. All nodes adopt that table, and derive their plans from it.
package latency
