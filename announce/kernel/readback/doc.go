// Package readback queries the local routing daemon, FRR or BIRD, for the self-originated VIPs in its OSPF
// database. A kernel route reaches the network only once it is in that database.
//
// Each process has its own goroutine and connection, with one query in flight, so a hung process blocks nothing
// else. Its last response is kept, with the time it became unresponsive. The query stays pending, so recovery is
// detected immediately.
//
// While the state differs from the expected one, polling is fast, initially every few tens of milliseconds;
// otherwise it follows Settings.Interval. Queries are limited to about a tenth of the time, so that polling a
// large database does not overload the routing daemon.
//
// The only command that is not a query is that of [Readback.KeepFlushedLSAs].
//
// An [OriginFinder] asks the same daemons which other routers advertise a VIP.
package readback
