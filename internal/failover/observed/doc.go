// Package observed records what this node has seen of the network, and when. It is the first layer of the failover rules: package evidence
// draws its conclusions from these facts, and the facts cannot depend on those conclusions. The one exception is [Path.DistrustPorts].
//
// There are three sources.
//
//   - A path probe is a packet to a VIP or to a node's own address, which rhid answers. The answer names the node.
//   - A service probe is a TCP SYN to a port of a VIP, or an ICMP echo request. It shows what a client would get.
//   - The routers advertise their best routes back to this node, or a local OSPF daemon installs them in the kernel.
//
// [Network] has the facts that all services share, and [Facts] has the facts about one service's VIPs and routes. The methods either
// record a fact, or read facts without waiting for any timer.
package observed
