// Package bfd implements Bidirectional Forwarding Detection towards the routers: the asynchronous mode of RFC 5880
// over UDP, single-hop (RFC 5881, port 3784) and multihop (RFC 5883, port 4784), for IPv4 and IPv6. It uses
// neither echo nor demand mode, but honours a peer's request for demand mode.
//
// # Guarantees
//
// A session shows the router that rhid's event loop is running, not just that its process exists: packets are sent
// only while Hooks.Alive returns true. If the process freezes or its loop hangs, the router removes the routes
// after the detection time, a few hundred milliseconds, instead of after the BGP hold time.
//
// A peer is declared down only after all received packets have been read. Reception and timers share one lock, and
// an expired detection timer drains the sockets first. A stall of this process is therefore not mistaken for a
// silent peer.
//
// A session outlasts a reload of the host's firewall that passes only established flows, because the speaker marks
// its flows as established for connection tracking.
//
// A planned shutdown is not a failure. Stop, and Configure for a removed peer, send AdminDown until the peer
// answers. AdminDown from a peer ends the session without calling Hooks.Down (RFC 5882, 3.2).
//
// # Demultiplexing
//
// A packet is matched by the local discriminator or, if the peer has not learnt that yet, by its source address.
// In both cases the source must be the peer's address. The TTL must be 255 on the single-hop port (RFC 5881, 5;
// GTSM), and at least Peer.MinTTL on the multihop port.
//
// With Peer.Auto, the session follows the port that the router uses. Routers differ: for a directly connected
// neighbour with ttl-security, FRR opens a multihop session and BIRD a single-hop one.
package bfd
