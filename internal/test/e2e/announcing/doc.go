// Package announcing tests how a node announces and withdraws its routes, as real routers see it: after a change of health,
// at a reload, a stop or a crash, and when a route or a link is lost. Most tests use the one-site topology.
package announcing
