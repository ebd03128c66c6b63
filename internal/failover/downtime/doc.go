// Package downtime keeps the one account of the time in which a service's clients were not served. The page for outages that add up, the
// counter of failed seconds, and the outages in the journal all come from it. The availability report only merges the nodes' records.
//
// The account reads only observations: probes, handshakes, health checks, the proxy's counters, and which nodes have a route. It does not
// read whether a failover rule has moved the service, waited or declined to move, so no change to those rules can silence a page or
// shorten an outage. The import rules enforce that.
//
// # Terms
//
//   - A sign is an observation which shows that clients fail. Several signs may show the same outage, which counts once.
//   - An outage is brief if it lasts for less than twice loss_time. A longer one has alarms of its own.
//   - The budget is the downtime that may pass before somebody is paged.
package downtime
