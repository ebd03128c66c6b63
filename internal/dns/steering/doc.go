// Package steering derives the DNS answer table from the configuration and the gossiped state.
//
// [Summarise] reduces election inputs to each service's condition in each site, and [Table] combines the
// services of each name. Both are pure, so the engine and `rhid plan` share them, and nodes with the same
// gossip have the same table.
//
// A site is as good as its best node for a service, and as bad as its worst service for a name. A service
// applies only to the sites of its order. Standby nodes count, because DNS uses all healthy sites at once.
//
// A site with no live node is out of contact, unless its last report says that it cannot serve. It ranks below
// every site that serves, even drained, and above every site that is known to be unable to.
package steering
