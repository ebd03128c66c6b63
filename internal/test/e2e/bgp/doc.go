// Package bgp tests how a pair of nodes learns that a BGP router has accepted or refused a route, or that its link is gone.
package bgp
