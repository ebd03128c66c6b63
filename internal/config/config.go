// Package config reads rhid's configuration: one YAML file, the same on every
// node of a cluster. It parses, fills in defaults and validates, and reports
// every error at once with file, line and column. It never touches the network.
package config

import (
	"net/netip"
	"time"

	"rhid/services"
)

// Config is a whole configuration, with every default filled in.
type Config struct {
	// This section says how the nodes find each other, detect failures and hand services over.
	Cluster Cluster `yaml:"cluster"`

	// This section sets up the unix sockets through which commands reach the daemon.
	Control Control `yaml:"control"`

	// This section starts a read-only HTTP listener for Prometheus metrics and the status page.
	Web *Web `yaml:"web"`

	// This section sets how much the daemon logs, and in which form.
	Log Log `yaml:"log"`

	// This section limits the [audit journal](../how-to/audit.md), which each node keeps in
	// [`cluster.state_dir`](#clusterstate_dir).
	Journal Journal `yaml:"journal"`

	// Each entry is a receiver of alarms and events.
	Notify []Notify `yaml:"notify"`

	// This section configures the built-in BGP speaker. Its neighbours are listed in [`sites.routers`](#sitesrouters) and
	// [`nodes.routers`](#nodesrouters).
	BGP BGP `yaml:"bgp"`

	// This section starts a collector for the BGP Monitoring Protocol (RFC 7854), by which routers tell rhid which
	// routes they have accepted.
	BMP *BMP `yaml:"bmp"`

	// This section applies to services with `via: [kernel]`. rhid installs their VIPs as kernel routes, which FRR or BIRD on the
	// host [redistributes into OSPF](../how-to/ospf.md).
	Kernel Kernel `yaml:"kernel"`

	// This section says when and how a VIP becomes a local address, so that the host accepts its packets. A service can override it
	// with [`services.vip`](#servicesvip).
	VIP VIP `yaml:"vip"`

	// This section sets how long a node takes to hand its services over when its daemon stops.
	Stop Stop `yaml:"stop"`

	// Every VIP must lie within one of these prefixes, so that a typing error cannot draw another network's traffic. Without the
	// list, this test is not made.
	Allow []netip.Prefix `yaml:"allow"`

	// While this health check fails on a node, that node takes further services only if no better node is left. It
	// keeps those that it has, because the load would follow them.
	Overload *CheckRef `yaml:"overload"`

	// Each entry describes a data centre, with the routers and links that its nodes share.
	Sites []Site `yaml:"sites"`

	// Each entry describes a member of the cluster, which is usually a load balancer's host.
	Nodes []Node `yaml:"nodes"`

	// This section gives names to health checks and to [compositions](#composition) of them, so that services, groups and links can
	// refer to them.
	Checks map[string]*Check `yaml:"checks"`

	// Each entry describes a service: its VIPs, its health check, and the nodes that may announce it.
	Services []Service `yaml:"services"`

	// Each entry names a set of services that can be [moved together](../how-to/groups.md).
	Groups []ServiceGroup `yaml:"groups"`

	// BGP sessions, VIPs, path probes and health checks use this [Linux VRF](../how-to/vrf.md) instead of the default one. Create
	// the device before rhid starts.
	VRF string `yaml:"vrf"`

	// A change that removes a service, VIP, node or DNS name needs `--yes`, so that an outdated or mistyped file cannot withdraw
	// services. The value in the running configuration decides, so turning this off needs `--yes` too.
	ConfirmRemovals bool `yaml:"confirm_removals" default:"true" former:"false"`

	// This section tunes the [tunnel between the nodes](../how-to/connections.md) that
	// [`services.keep_connections`](#serviceskeep_connections) uses. You need it only if a default collides with something else on
	// the hosts.
	Forwarding *Forwarding `yaml:"forwarding"`

	// This section turns on [DNS steering](../how-to/dns.md) (GSLB), in which `rhid dns` answers each client with the address of a
	// healthy site.
	DNS *DNS `yaml:"dns"`

	Written Written `yaml:"-"`
}

// Cluster configures membership, gossip and failure detection.
type Cluster struct {
	// A node accepts only nodes with the same cluster name, which keeps two clusters from merging by mistake.
	Name string `yaml:"name" default:"rhid"`

	// Gossip uses this port, over both UDP and TCP. It must be the same on every node.
	Port int `yaml:"port" default:"7946" min:"1" max:"65535"`

	// This file holds the shared keys from `rhid keys generate`, the first of which encrypts the gossip. A cluster of several nodes
	// needs it. Keep it in `/var/lib/rhid`, because the daemon rewrites it when you rotate the key.
	KeyFile string `yaml:"key_file" secret:"file"`

	// This lets several nodes run without [`cluster.key_file`](#clusterkey_file). Use it only in a lab, because anyone who reaches
	// the gossip port can then withdraw every VIP.
	Insecure bool `yaml:"insecure"`

	// This selects how quickly a node whose heartbeats have stopped counts as failed. `fast` needs round trips under 50 ms between
	// the nodes, or 40 ms if [`cluster.loss_time`](#clusterloss_time) is below 0.7 s. `lan` allows 150 ms and `wan` 500 ms, and both
	// notice a failure later.
	Detection string `yaml:"detection" default:"fast" enum:"fast,lan,wan"`

	// A starting node listens for the others for up to this long, so that it does not announce a service that is active elsewhere.
	// The default is 3 to 20 s, depending on [`cluster.detection`](#clusterdetection).
	SettleTimeout time.Duration `yaml:"settle_timeout" max:"10m"`

	// This decides who may take services over when the nodes lose contact. With `announce`, each side may announce what it can
	// serve. With `quorum`, only a majority may, so a pair has no failover. An active node in the minority keeps its services either
	// way.
	Partition string `yaml:"partition" default:"announce" enum:"announce,quorum"`

	// If the active node's heartbeats stop while the routers still advertise its route, perhaps only gossip has failed. A standby
	// then waits this long before it takes over, unless path probes confirm that the service is lost.
	WitnessHold time.Duration `yaml:"witness_hold" default:"10s" max:"1h"`

	// An elected node has this long to get its route to a router. If it does not succeed, the next node is elected.
	HandoverTimeout time.Duration `yaml:"handover_timeout" default:"10s" max:"10m"`

	// When services fail on all nodes at once, a node withdraws at most this many of them a minute, because the fault may lie in the
	// health checks. The default, 0, sets no limit. See also [`dependency`](#check-dependency).
	MaxWithdrawals int `yaml:"max_withdrawals" min:"0"`

	// The daemon keeps here what must survive a restart, such as drains, the last good configuration and the audit journal.
	StateDir string `yaml:"state_dir" default:"/var/lib/rhid"`

	// Each node sends [path probes](path-probes.md) to every VIP through its routers, to learn which node the packets really reach.
	// Without them, rhid must rely on what the nodes and routers report, and does not test the addresses of DNS names either.
	PathProbes bool `yaml:"path_probes" default:"true"`

	// Path probes go to this UDP port at each VIP. It must be the same on every node, and firewalls must let it pass.
	ProbePort int `yaml:"probe_port" default:"7847" min:"1" max:"65535"`

	// Each standby [tests whether it would accept clients](../how-to/standbys.md), so that you learn of a wrong firewall rule or
	// listener before a failover. rhid adds rules to the host's kernel for this, and a standby that cannot have them stays untested.
	// Without path probes, the default is `false`.
	StandbyProbes bool `yaml:"standby_probes" default:"true" former:"false"`

	// Path probes or service probes must be lost for this long before rhid moves a service. A shorter time ends an outage sooner,
	// but lets a brief disturbance cause a failover.
	LossTime time.Duration `yaml:"loss_time" default:"2s" min:"300ms" max:"1m"`

	// In a planned move, the old node waits up to this long for path probes to prove that traffic reaches the next node. Make it
	// longer than the routers' advertisement intervals between the sites.
	ConvergenceTime time.Duration `yaml:"convergence_time" default:"35s" min:"1s" max:"10m"`

	// This decides what the old node does if [`cluster.convergence_time`](#clusterconvergence_time) passes without that proof. With
	// `guarded`, it withdraws its route, and announces again if no node answers. With `hold`, it keeps the route, and so risks no
	// interruption.
	UnverifiedHandover string `yaml:"unverified_handover" default:"guarded" enum:"guarded,hold"`
}

// SiteGap is how long DNS steering waits after another site has lost its heartbeat. The whole silence is then a little longer than
// twice the loss time, within which a gateway fails over.
func (c *Cluster) SiteGap() time.Duration {
	const margin = 500 * time.Millisecond
	return max(0, 2*c.LossTime+margin-c.heartbeatTime())
}

// Control is the unix socket for commands.
type Control struct {
	// The daemon creates its control socket at this path, with mode 0660. If you change the path, give commands the same one with
	// `--socket`.
	Socket string `yaml:"socket" default:"/run/rhid/rhid.sock"`

	// Members of this group may use the control socket, and can therefore drain and switch services. By default it is the daemon's
	// own group.
	Group string `yaml:"group"`

	// If this is set, the daemon opens a second socket there that allows only reading. Use it for a monitoring agent.
	MonitorSocket string `yaml:"monitor_socket"`

	// Members of this group may use [`control.monitor_socket`](#controlmonitor_socket). By default it is the daemon's own group.
	MonitorGroup string `yaml:"monitor_group"`

	// This starts an HTTP listener to which applications post their results for a [report check](#report-check).
	Report *Report `yaml:"report"`
}

// Report is the HTTP endpoint at which applications report their results.
type Report struct {
	Endpoint `yaml:",inline"`

	// Each request must carry the first line of this file as its bearer token, which needs at least 16 bytes. Protect it, because
	// false reports can take a service down on this node.
	TokenFile string `yaml:"token_file" required:"true" secret:"file"`
}

// Endpoint is an HTTP listener.
type Endpoint struct {
	// rhid listens on this IP address and port, such as `127.0.0.1:9151`. The address `self` stands for each node's own.
	Listen string `yaml:"listen" required:"true"`

	// This makes the listener speak HTTPS. It is required unless the address is on loopback, so that no token crosses the network in
	// clear text.
	TLS *EndpointTLS `yaml:"tls"`

	// The listener is opened in this VRF. By default it is the VRF that has the listener's address.
	VRF string `yaml:"vrf"`
}

// EndpointTLS is the server certificate of an Endpoint.
type EndpointTLS struct {
	// This PEM file holds the server's certificate, followed by its chain.
	CertFile string `yaml:"cert_file" required:"true"`

	// This PEM file holds the private key of the server's certificate.
	KeyFile string `yaml:"key_file" required:"true" secret:"file"`
}

// Web is the HTTP listener for metrics and the status page.
type Web struct {
	Endpoint `yaml:",inline"`

	// rhid verifies the certificates of clients against the authorities in this PEM file. A role that lists `certificates` needs it.
	ClientCA string `yaml:"client_ca_file"`

	// Clients with this role may read the status and the metrics. If you define no role, anybody may read, which is allowed only on
	// a loopback address.
	Viewer *WebRole `yaml:"viewer"`

	// Clients with this role may read, and may also run a health check on demand.
	Operator *WebRole `yaml:"operator"`
}

// WebRole lists the credentials that grant a role.
type WebRole struct {
	// The first line of this file is the role's token, of at least 16 bytes. In a browser, enter it as the password.
	TokenFile string `yaml:"token_file" secret:"file"`

	// A client has the role if its certificate has one of these as its common name or as a DNS name. See
	// [`web.client_ca_file`](#webclient_ca_file).
	Certificates []string `yaml:"certificates"`
}

// Log configures the log level and format.
type Log struct {
	// The daemon logs messages of this level and above. With `debug` it also logs every run of a health check.
	Level string `yaml:"level" default:"info" enum:"debug,info,warn,error"`

	// Choose `text` for lines that people read, or `json` for a log collector.
	Format string `yaml:"format" default:"text" enum:"text,json"`
}

// Journal limits the age and size of the audit journal.
type Journal struct {
	// The journal keeps its records for this long. The default is 400 days.
	MaxAge time.Duration `yaml:"max_age" default:"9600h" min:"24h"`

	// When the journal grows beyond this size, rhid deletes its oldest records.
	MaxMegabytes int `yaml:"max_megabytes" default:"256" min:"16" max:"1000000"`
}

// BGP is the embedded speaker.
type BGP struct {
	// The nodes belong to this autonomous system (AS), unless they have their own [`nodes.asn`](#nodesasn).
	ASN uint32 `yaml:"asn,asdot" min:"1"`

	// This sets the BGP identifier, which by default is the node's IPv4 address. With several nodes use
	// [`nodes.router_id`](#nodesrouter_id), because each needs its own.
	RouterID netip.Addr `yaml:"router_id"`

	// rhid accepts BGP connections on this TCP port. With -1 it only makes outgoing connections, which leaves port 179 to FRR or
	// BIRD on the same host.
	Port int `yaml:"port" default:"179" min:"-1" max:"65535"`

	// rhid accepts BGP connections only on these local addresses. By default it listens on all.
	ListenAddresses []netip.Addr `yaml:"listen_addresses"`

	// rhid proposes this hold time (RFC 4271), in whole seconds. Without BFD, a router keeps the route of a dead host for up to this
	// long.
	Hold time.Duration `yaml:"hold" default:"9s" min:"3s" max:"18h12m15s"`

	// rhid sends KEEPALIVE messages at this interval. The default is a third of [`bgp.hold`](#bgphold).
	Keepalive time.Duration `yaml:"keepalive" min:"1s"`

	// rhid waits this long between two attempts to connect to a router.
	ConnectRetry time.Duration `yaml:"connect_retry" default:"1s" min:"1s" max:"10m"`

	// Where routers show which routes they have accepted, by BMP or by advertising them back, a new route must appear within this
	// time. Otherwise it counts as refused, and another node takes over.
	AcceptTimeout time.Duration `yaml:"accept_timeout" default:"3s" min:"1s" max:"1m"`

	// While the session with a router is down, rhid keeps the host's static routes off that router, if they have a next hop at
	// another one. That matters on hosts with [a routed link to each of two routers](../how-to/bgp.md#a-routed-link-to-each-router).
	TrackGateways bool `yaml:"track_gateways" default:"true" former:"false"`
}

// BMP is the collector (RFC 7854) to which routers report the VIP routes that they accepted.
type BMP struct {
	// The routers connect to this IP address and port, such as `0.0.0.0:11019`.
	Listen netip.AddrPort `yaml:"listen" required:"true"`

	// These addresses or networks may connect in addition to the BGP neighbours. You need this if a router sends BMP from another
	// address.
	Allow []netip.Prefix `yaml:"allow"`
}

// Kernel is the kernel backend.
type Kernel struct {
	// rhid marks its kernel routes with this protocol number, by which it recognises them. No other program on the host should use
	// the same number.
	Protocol int `yaml:"protocol" default:"151" min:"1" max:"255"`

	// rhid installs the routes in this routing table, from which the routing daemon must read them. 254 is the main table.
	Table int `yaml:"table" default:"254" min:"1" max:"4294967295"`

	// The routes point to the loopback device with `lo`, and are blackhole routes with `blackhole`. With `tier`, the next hop
	// encodes the route's rank. FRR before 9.0 needs that, because it cannot use a kernel metric as the OSPF cost.
	NextHop string `yaml:"next_hop" default:"lo" enum:"lo,blackhole,tier"`

	// With `next_hop: tier`, these numbers identify the next hops of rank 0, rank 1 and so on. The last one also serves all further
	// ranks.
	Tiers []int `yaml:"tiers" default:"10,100,200" min:"1" max:"254"`

	// For IPv6 VIPs with `next_hop: tier`, name one dummy device for each of [`kernel.tiers`](#kerneltiers). `rhid
	// prepare-host` has them created; otherwise use `ip link add rhid-t0 up type dummy`. Without them, all ranks have
	// the same IPv6 cost.
	TierDevices []string `yaml:"tier_devices"`

	// This lets rhid read the routing daemon's OSPF database, because a kernel route alone does not prove that the VIP is
	// advertised. A route then counts only once it is in that database.
	Readback Readback `yaml:"readback"`

	// rhid waits this long between two changes of one route, because OSPF delays or drops faster updates. The default is 1.1 s, or
	// 5.1 s if [`kernel.readback.from`](#kernelreadbackfrom) names BIRD.
	Spacing time.Duration `yaml:"spacing" min:"1ms" max:"1m"`

	// A watchdog process removes the routes within one to two seconds if the daemon dies or hangs. Without it, OSPF goes on
	// advertising a VIP whose health nobody checks.
	Lease bool `yaml:"lease" default:"true"`

	// If the active node's heartbeats stop while its route is still in the kernel's table, a standby waits up to this long before it
	// takes over. By default it does not wait, because OSPF notices a dead host later than gossip does.
	WitnessHold time.Duration `yaml:"witness_hold" max:"1h"`

	// With `next_hop: tier`, this reserves the first of [`kernel.tiers`](#kerneltiers) for a standby that replaces an unreachable
	// node in its own site, so that clients do not wait for the dead interval. Rank 0 then has the second tier, as in
	// `tiers: [5, 10, 100, 200]`. It takes effect only if `kernel.ospf.dead_interval` is set.
	TakeoverTier bool `yaml:"takeover_tier"`

	// This tells rhid how the routing daemon's adjacency with the routers is set up.
	OSPF OSPF `yaml:"ospf"`
}

// Readback selects the local routing daemons to query, and their sockets.
type Readback struct {
	// rhid asks these routing daemons on the host, and none if you write `[]`. By default it asks those that run OSPF when it starts,
	// if it may open their sockets. Only a daemon that is named here decides the costs, the spacing and the printed configurations.
	From []string `yaml:"from" enum:"frr,bird"`

	// rhid asks the routing daemon this often while no route is changing.
	Interval time.Duration `yaml:"interval" default:"1s" min:"1s" max:"1m"`

	// FRR's vty sockets are in this directory. rhid must be in the group `frrvty` to use them.
	FRRDirectory string `yaml:"frr_directory" default:"/run/frr"`

	// BIRD's control socket has this path. rhid must be in the group `bird` to use it.
	BIRDSocket string `yaml:"bird_socket" default:"/run/bird/bird.ctl"`
}

// VIP configures how VIPs are bound on the host.
type VIP struct {
	// With `announcing`, a VIP is local only while the node announces it. With `always`, it is local on standbys too. With `never`,
	// rhid leaves it to you to configure the address.
	Bind string `yaml:"bind" default:"announcing" enum:"announcing,always,never"`

	// With `address`, rhid adds the VIP to the device `lo`. With `anyip`, it adds a local route instead, which `ip address` does not
	// list. `auto` chooses `anyip` for services that are announced through the kernel.
	Mode string `yaml:"mode" default:"auto" enum:"auto,address,anyip"`

	// A VIP stays local for this long after its route is gone, so that packets are still served while the routers converge.
	Linger time.Duration `yaml:"linger" default:"3s" max:"10m"`

	// rhid gives this label to the IPv4 addresses that it adds, to tell them from others. It must be `lo:` followed by at most 12
	// characters.
	Label string `yaml:"label" default:"lo:rhid"`
}

// ServiceVIP overrides the top-level VIP settings for one service.
type ServiceVIP struct {
	// This says when the service's VIPs are local on a host, in place of [`vip.bind`](#vipbind).
	Bind string `yaml:"bind" enum:"announcing,always,never"`

	// This says how the service's VIPs are made local, by an address on `lo` or by a local route (AnyIP), in place of
	// [`vip.mode`](#vipmode).
	Mode string `yaml:"mode" enum:"auto,address,anyip"`

	// This says how long the service's VIPs stay local after a withdrawal, in place of [`vip.linger`](#viplinger).
	Linger time.Duration `yaml:"linger" max:"10m"`
}

// Stop configures the graceful shutdown.
type Stop struct {
	// The old node keeps its route for this long after the next node has announced, so that the routers have time to learn the new
	// one.
	DrainTime time.Duration `yaml:"drain_time" default:"2s" max:"10m"`

	// A graceful shutdown may take this long, and half of that is available for the handover. Where routes spread more slowly, drain
	// the node before you stop it.
	Timeout time.Duration `yaml:"timeout" default:"15s" min:"1s" max:"10m"`
}

// Site is a data centre.
type Site struct {
	// Nodes, DNS answers and commands refer to the site by this name.
	Name string `yaml:"name" required:"true"`

	// This line, in any language, describes the site on the status page and in notifications.
	Description string `yaml:"description"`

	// Every node of the site opens a BGP session with each of these routers.
	Routers []Router `yaml:"routers"`

	// A node with fewer established BGP sessions than this serves only if no better node is left. Raise it if one uplink cannot
	// carry the traffic.
	MinNeighbours int `yaml:"min_neighbours" default:"1" min:"1"`

	// This sets the BGP attributes of the routes that the site's nodes announce. A router with its own `attributes` uses those
	// instead.
	Attributes *Attributes `yaml:"attributes"`

	// The site's nodes may announce only VIPs within these prefixes. The top-level `allow` applies as well.
	Allow []netip.Prefix `yaml:"allow"`

	// Every node of the site watches these network paths, such as the uplink to the core.
	Links []Link `yaml:"links"`

	// This describes the OSPF link of the site's nodes where it differs from [`kernel.ospf`](#kernelospf), such as the site's own
	// area.
	OSPF OSPFLink `yaml:"ospf"`
}

// Router is a BGP neighbour.
type Router struct {
	// rhid opens the session with this address. A router needs either this key or `interface`.
	Address netip.Addr `yaml:"address"`

	// For an unnumbered session, name the interface at which the router is, and omit `address`. Such a session has no password and
	// no BFD.
	Interface string `yaml:"interface"`

	// This is the router's AS number. If it equals the node's, the session is iBGP.
	ASN uint32 `yaml:"asn,asdot" required:"true" min:"1"`

	// The node uses this AS number instead of its own in this session and its AS paths. Use the same one for all nodes.
	LocalASN uint32 `yaml:"local_asn,asdot" min:"1"`

	// Status output, alarms and `bfd` checks refer to the router by this name. The default is its address or interface.
	Name string `yaml:"name"`

	// rhid connects to this TCP port of the router.
	Port int `yaml:"port" default:"179" min:"1" max:"65535"`

	// rhid does not connect to the router, but waits for it to connect to [`bgp.port`](#bgpport).
	Passive bool `yaml:"passive"`

	// rhid sends with this TTL, to reach an eBGP neighbour that is not directly connected. It cannot be combined with
	// `ttl_security`.
	Multihop int `yaml:"multihop" min:"2" max:"255"`

	// rhid accepts only packets with a TTL of 255, which a distant attacker cannot send (GTSM, RFC 5082). Turn it on at the router
	// too. It cannot be combined with `multihop`.
	TTLSecurity bool `yaml:"ttl_security"`

	// The first line of this file is the session's TCP MD5 password (RFC 2385). Each reload reads it again.
	PasswordFile string `yaml:"password_file" secret:"file"`

	// rhid takes the TCP MD5 password from the systemd credential of this name (`LoadCredential=`). Changing such a password needs a
	// restart.
	PasswordCred string `yaml:"password_credential" secret:"credential"`

	// rhid opens the session from this local address, which the router must have as its neighbour. By default the kernel chooses it.
	Source netip.Addr `yaml:"source"`

	// This session proposes this hold time instead of [`bgp.hold`](#bgphold).
	Hold time.Duration `yaml:"hold" min:"3s" max:"18h12m15s"`

	// This session sends KEEPALIVE messages at this interval. The default is a third of the router's `hold` if that is set, and
	// otherwise [`bgp.keepalive`](#bgpkeepalive).
	Keepalive time.Duration `yaml:"keepalive" min:"1s"`

	// rhid waits this long between attempts to connect to this router. The default is [`bgp.connect_retry`](#bgpconnect_retry).
	ConnectRetry time.Duration `yaml:"connect_retry" min:"1s" max:"10m"`

	// The session carries routes of these address families. By default it carries both.
	Families []string `yaml:"families" enum:"ipv4,ipv6"`

	// Routes to IPv4 VIPs have this next hop instead of the session's local address. Set it if the traffic should arrive at another
	// interface than the session does.
	NextHop netip.Addr `yaml:"next_hop"`

	// Routes to IPv6 VIPs have this next hop. An IPv4 session needs it to carry them, because it has no IPv6 address of its own.
	NextHop6 netip.Addr `yaml:"next_hop6"`

	// rhid announces only these services to the router. By default it announces all.
	Services []string `yaml:"services"`

	// This sets the BGP attributes of the routes that this router gets, in place of [`sites.attributes`](#sitesattributes).
	Attributes *Attributes `yaml:"attributes"`

	// This adds a BFD session, by which both sides notice a failure long before the hold time ends. A BFD failure ends the BGP
	// session. Write `bfd: {}` for the defaults.
	BFD *BFD `yaml:"bfd"`

	// rhid raises an alarm if the router sends more than this many prefixes that are not VIPs, which usually means that its export
	// filter is missing.
	WarnPrefixes int `yaml:"warn_prefixes" default:"1000" min:"1"`

	// rhid stores at most this many routes from the router, so that a full table cannot exhaust its memory.
	MaxPrefixes int `yaml:"max_prefixes" default:"1000" min:"1" max:"2000000"`

	// rhid encodes [`nodes.link_bandwidth`](#nodeslink_bandwidth) as an integer instead of a floating-point number. FRR before 8.1
	// needs that.
	IntegerBandwidth bool `yaml:"integer_bandwidth"`

	// The node declares this role for itself in an eBGP session (RFC 9234). Set it if the router demands one. By default the node
	// declares none.
	Role string `yaml:"role" enum:"customer,rs-client,peer"`
}

// Node is a load-balancer host.
type Node struct {
	// The daemon finds its own entry by comparing this with the host name, or with its `--node` flag. If the host name matches no
	// node, it takes the node whose address the host has.
	Name string `yaml:"name" required:"true"`

	// This line, in any language, describes the node on the status page and in notifications.
	Description string `yaml:"description"`

	// The node belongs to this site, and uses its routers, links and variables.
	Site string `yaml:"site"`

	// The other nodes send their gossip to this address of the host. It is also what `self` stands for in health checks and
	// listeners. An IPv4 address is the default for [`nodes.router_id`](#nodesrouter_id).
	Address netip.Addr `yaml:"address" required:"true"`

	// The node's routes carry this number in a large community, by which the other nodes recognise them. The default is its
	// position in `nodes`, counted from 1, so set it if a router's policy matches on it.
	ID uint32 `yaml:"id" min:"1"`

	// The node belongs to this AS instead of [`bgp.asn`](#bgpasn), for example because each site has its own.
	ASN uint32 `yaml:"asn,asdot" min:"1"`

	// This is the node's BGP identifier. The default is [`bgp.router_id`](#bgprouter_id), or else its address. A node whose address
	// is IPv6 therefore needs one.
	RouterID netip.Addr `yaml:"router_id"`

	// The other nodes accept this node only if it signs with this key, which `rhid keys show` prints. Without it, they trust the
	// first key that they see.
	PublicKey string `yaml:"public_key"`

	// This is how many services the node should announce besides those whose main node it is. At that number, equally healthy nodes
	// with room are preferred, but the node still takes a service that would otherwise be lost. The default, 0, sets no limit. See
	// also [`services.priority`](#servicespriority).
	Capacity int `yaml:"capacity" min:"0"`

	// The node opens BGP sessions with these routers, in addition to those of its site.
	Routers []Router `yaml:"routers"`

	// The node's routes advertise this bandwidth in Mbit/s, so that routers with weighted ECMP send a larger node more traffic. With
	// 0, the default, they advertise none.
	LinkBandwidth uint32 `yaml:"link_bandwidth" min:"0" max:"4000000"`

	// The node may announce only VIPs within these prefixes. The lists of its site and of the top level apply as well.
	Allow []netip.Prefix `yaml:"allow"`

	// The node watches these network paths, in addition to those of its site.
	Links []Link `yaml:"links"`

	// The node uses this VRF instead of the top-level `vrf`. Write `default` for the default VRF.
	VRF string `yaml:"vrf"`

	// This describes the node's OSPF link where it differs from its site's, such as another name of the interface.
	OSPF OSPFLink `yaml:"ospf"`
}

// Service is a business service.
type Service struct {
	// Commands, alarms and metrics refer to the service by this name.
	Name string `yaml:"name" required:"true"`

	// This line, in any language, describes the service on the status page and in notifications.
	Description string `yaml:"description"`

	// The active node announces these anycast addresses (/32 or /128) or small prefixes, to which the clients connect. Only a
	// service that is used for DNS steering may have none.
	VIPs []netip.Prefix `yaml:"vips"`

	// Clients use these TCP ports. The nodes send [service probes](path-probes.md) to them, and so find faults that a local health
	// check misses, such as a firewall rule. A service without `ports` and `udp_ports` is
	// [never `up`](path-probes.md#a-service-without-ports). If the service has no VIP, they are the ports at which the other sites
	// [test the addresses of its DNS names](../how-to/dns.md#the-addresses-are-tested). You may list up to 64 ports, and all
	// are probed. Each costs the active node about four SYNs a second from every other node.
	Ports []int `yaml:"ports" min:"1" max:"65535"`

	// Clients use these UDP ports. While path probes are lost, the active node watches the traffic there to decide whether the
	// service still works. You may list up to 64.
	UDPPorts []int `yaml:"udp_ports" min:"1" max:"65535"`

	// This matters if each VIP is [checked separately](configuration.md#several-vips), by servers at `vip:PORT`. With `all`, the
	// service is up only while all its VIPs pass, and with `any` while one does. With `per-vip`, each VIP fails over by itself.
	Fate string `yaml:"fate" default:"all" enum:"all,any,per-vip"`

	// With `apart`, the IPv4 and IPv6 VIPs fail over separately, each by the `servers` of its own family. With `together`, they are
	// always on the same nodes.
	Families string `yaml:"families" default:"together" enum:"together,apart"`

	// This allows a VIP that is a larger network than /24, or /48 in IPv6. rhid otherwise refuses one, because it is probably a
	// typing error.
	ShortPrefixes bool `yaml:"short_prefixes"`

	// This is the takeover order. The first node is the service's *main node*, and the others take over in turn. A node that is not
	// listed does not serve it. By default all nodes are listed, as [`services.main`](#servicesmain) describes.
	Order []string `yaml:"order"`

	// This names the node that normally serves the service, if you do not want to write a whole [`services.order`](#servicesorder).
	// The other nodes of its site come next, and then the rest. Without either key, a hash of the names spreads the services over
	// the nodes.
	Main string `yaml:"main"`

	// This many nodes announce the service at the same time; write a number or `all`. For active/active with ECMP, also set
	// `metric: {step: 0}` and `prepend: 0`, so that their routes are equally good.
	Announcers string `yaml:"announcers" default:"1"`

	// With `cluster`, [`services.announcers`](#servicesannouncers) counts the active nodes of the whole cluster. With `site`, each
	// site has that many. Choose `site` if all sites may serve at once, and clients should reach the one that their routers prefer.
	Scope string `yaml:"scope" default:"cluster" enum:"cluster,site"`

	// When services compete for the [`nodes.capacity`](#nodescapacity) of a node, the one with the higher number is placed first.
	// The default is 0. Unlike VRRP's priority, this does not rank nodes: [`services.order`](#servicesorder) does that.
	Priority int `yaml:"priority"`

	// With `bgp`, rhid announces the VIPs over its own BGP sessions. With `kernel`, it installs kernel routes for FRR or BIRD to
	// redistribute.
	Via []string `yaml:"via" default:"bgp" enum:"bgp,kernel"`

	// The health check runs against each of these servers, and the service is up while enough of them pass.
	Servers *Servers `yaml:"servers"`

	// This health check decides whether a node can serve the service. Let it test the node's own load balancer, or a
	// dead one keeps its route.
	Check CheckRef `yaml:"check" required:"true"`

	// This decides what happens when the health check passes with a warning, such as high latency. `alarm` only reports it,
	// `standby` moves the service if a healthy node is left, and `down` treats it as a failure. A server that is only full keeps its
	// route in any case, because the load would follow it.
	Degraded string `yaml:"degraded" default:"alarm" enum:"alarm,standby,down"`

	// Set this if only one node passes the health check at a time, as with a database's primary. rhid then does not report the
	// failing check of the other nodes as a fault.
	Exclusive bool `yaml:"exclusive"`

	// This says whether and when a recovered node takes the service back, which VRRP calls preemption.
	Failback Failback `yaml:"failback"`

	// This decides what happens when the health check fails on every node. `withdraw` removes the route. `keep` leaves
	// the last route in place at the worst rank, in case the check is wrong. `announce` also lets a failed node start
	// to announce if no node does. The default is `withdraw` for a single node, and [in a few other
	// cases](failure-cases.md#every-node-fails).
	AllDown string `yaml:"all_down" default:"keep" former:"withdraw" enum:"withdraw,keep,announce"`

	// This keeps a node that fails again and again on standby, so that clients are not moved back and forth.
	Damping services.Damping `yaml:"damping"`

	// This turns a route's rank into its MED for BGP, or into the metric of its kernel route.
	Metric Metric `yaml:"metric"`

	// For each rank above 0, rhid adds its AS number to the path this many more times. Unlike the MED, that also ranks the routes
	// beyond the neighbouring AS. The default is 1 with eBGP; iBGP carries no prepends.
	Prepend *int `yaml:"prepend" min:"0" max:"10"`

	// Routes to iBGP neighbours have this local preference. Routers compare it before the AS path and the MED. With 0, rhid leaves
	// it out.
	LocalPref uint32 `yaml:"local_preference"`

	// The service's routes carry these communities, for the routers' policies to match. Write a standard one as `65000:100`, a large
	// one as `65000:1:2`, or a well-known name such as `no-export`.
	Communities Communities `yaml:"communities"`

	// This ranks the nodes by numbers that failing checks can lower, as keepalived's priorities and weights do. It takes precedence
	// over [`services.order`](#servicesorder).
	Preference *Preference `yaml:"preference"`

	// For each node named here, this service advertises the given Mbit/s instead of [`nodes.link_bandwidth`](#nodeslink_bandwidth).
	// With 0 it advertises none.
	LinkBandwidth map[string]uint32 `yaml:"link_bandwidth"`

	// After a move, the new active node [forwards established TCP connections](../how-to/connections.md) to the node that has them.
	// By default it does so between the nodes of one LAN, wherever rhid has proved that it works. `true` also keeps the connections
	// between sites, and raises an alarm where that fails. With `false`, every move resets them.
	KeepConnections *bool `yaml:"keep_connections"`

	// Connections that are still forwarded this long after a move are reset. The default is 24 hours.
	KeepConnectionsFor time.Duration `yaml:"keep_connections_for" min:"1s" max:"8760h"`

	// This overrides the top-level `vip` section for this service.
	VIP *ServiceVIP `yaml:"vip"`

	PartOf string `yaml:"-"` // see Of
}

// KeepsRoute reports whether a node still announces the service while the service fails on all nodes.
func (s *Service) KeepsRoute() bool { return s.AllDown == "keep" || s.AllDown == "announce" }

// HidesRouteFromFRR reports whether a VIP is both a kernel route and an address, whose connected route FRR prefers.
func (s *Service) HidesRouteFromFRR() bool {
	return s.HasVia(ViaKernel) && s.VIP.Mode == "address" && s.VIP.Bind != "never"
}

// Failback configures when a recovered node takes the service back.
type Failback struct {
	// By default, a recovered node takes the service back after `delay`, but waits for as long as that would reset a connection that
	// is older than half a minute. With `auto`, it does not wait for connections. With `manual`, it waits for `rhid failback`. With
	// `never`, which is keepalived's `nopreempt`, the service stays until you switch it.
	Mode services.FailbackMode `yaml:"mode" enum:"auto,manual,never"`

	// A recovered node must stay healthy for this long before it takes the service back by itself. This wait is called the
	// *hold-down*.
	Delay time.Duration `yaml:"delay" default:"60s" max:"24h"`

	// Traffic returns to the recovered node in steps of 10 % over this time, instead of all at once. That needs BGP, and routers
	// that [weight their routes](../how-to/groups.md). With 0, there are no steps.
	Ramp time.Duration `yaml:"ramp" max:"24h"`
}

// Metric is MED or kernel metric by rank: base + rank × step.
type Metric struct {
	// The best route, of rank 0, has this metric.
	Base uint32 `yaml:"base" default:"100"`

	// Each further rank adds this much. Set 0 if several active nodes should share the traffic by ECMP.
	Step uint32 `yaml:"step" default:"100"`
}
