# The sections of docs/reference/keys.md, in the page's order. A key's description is the comment above its Go field.
#
# A section describes a Go struct or a check type. A struct has a path if it has one place in the configuration,
# and otherwise a title. Its introduction, about, is in Markdown. A section with a path begins with the description
# of that key, and must come after the section that has the key.
# After a change, run: go test ./internal/config -run TestKeysPage -update

- struct: Config
  title: Top level
  about: These keys stand at the top of the file.

- struct: Cluster
  path: cluster
  about: The nodes exchange heartbeats and state, which is called *gossip*. See [Running a cluster](../how-to/cluster.md).

- struct: Control
  path: control
  about: See [The API](control.md).

- struct: Report
  path: control.report
  about: They post to the path `/v1/reports`.

- struct: Web
  path: web
  about: See [Monitoring](../how-to/monitoring.md).

- struct: WebRole
  title: Web role
  about: A client proves that it is a [`web.viewer`](#webviewer) or [`web.operator`](#weboperator) with a token or a certificate.

- struct: Endpoint
  title: Listener
  about: Write these keys directly in [`web`](#web) or [`control.report`](#controlreport).

- struct: EndpointTLS
  title: Listener certificate
  about: These keys stand in a listener's `tls`.

- struct: Log
  path: log

- struct: Journal
  path: journal
  about: Whichever limit is reached first deletes records.

- struct: Notify
  path: notify
  about: Each receiver has one of `webhook`, `exec`, `syslog` and `snmp`. See [Notifications](../how-to/notifications.md).

- struct: Webhook
  path: notify.webhook

- struct: Hook
  path: notify.exec

- struct: Syslog
  path: notify.syslog

- struct: SNMP
  path: notify.snmp
  about: Set `community_file` for SNMPv2c, or `user`, `auth_file` and `priv_file` for SNMPv3.

- struct: BGP
  path: bgp

- struct: BMP
  path: bmp
  about: The routers must send post-policy or Loc-RIB data, because pre-policy data does not show what a filter rejects.

- struct: Kernel
  path: kernel

- struct: OSPF
  path: kernel.ospf
  about: >-
    rhid does not speak OSPF, so it cannot set these values. `rhid config router` prints them for both ends of the link, `rhid doctor`
    compares them with what runs, and `rhid plan`, drills and failovers rely on them.

- struct: OSPFLink
  title: OSPF link
  about: >-
    These keys stand in `kernel.ospf`, [`sites.ospf`](#sitesospf) and [`nodes.ospf`](#nodesospf). A node takes each key from its own
    entry, or else from its site, or else from `kernel.ospf`.

- struct: OSPFBFD
  path: kernel.ospf.bfd
  about: The routers notice an unreachable host after `interval` × `multiplier`.

- struct: Readback
  path: kernel.readback

- struct: VIP
  path: vip

- struct: Stop
  path: stop

- struct: Site
  path: sites

- struct: Node
  path: nodes

- struct: Router
  title: Router
  about: Each entry of [`sites.routers`](#sitesrouters) and [`nodes.routers`](#nodesrouters) describes one BGP neighbour.

- struct: BFD
  title: BFD
  about: These keys stand in a router's `bfd`. A failure is noticed after `interval` times `multiplier`.

- struct: Attributes
  title: Attribute table
  about: >-
    The `attributes` of a site or router override what [`services.metric`](#servicesmetric) and [`services.prepend`](#servicesprepend)
    would give a route.

- struct: Row
  title: Route attributes
  about: Each entry of an [attribute table](#attribute-table) has these keys.

- struct: Link
  title: Link
  about: >-
    Each entry of [`sites.links`](#siteslinks) and [`nodes.links`](#nodeslinks) describes a network path, which rhid judges by its
    loss and delay.

- struct: Service
  path: services
  about: The same keys stand in `defaults` and in each template.

- struct: Servers
  path: services.servers
  about: A health check that has its own `address` does not use these servers.

- struct: Server
  path: services.servers.addresses
  about: An entry that is a mapping has these keys.

- struct: Failback
  path: services.failback
  about: Whatever these keys say, a recovered node takes over if no better node is left.

- struct: Damping
  path: services.damping
  about: Each failure adds to a node's penalty, which decays with time, as in BGP's route flap damping.

- struct: Metric
  path: services.metric
  about: A route's metric is `base` plus its rank times `step`. Routers prefer the lowest.

- struct: Preference
  path: services.preference
  about: The healthy node with the highest preference serves. On a tie, the active node stays.

- struct: ServiceVIP
  path: services.vip

- struct: ServiceGroup
  path: groups

- struct: Forwarding
  path: forwarding

- struct: DNS
  path: dns

- struct: DNSRateLimit
  path: dns.rate_limit
  about: Queries over TCP are not limited, because their source cannot be forged.

- struct: DNSShed
  path: dns.shed

- struct: DNSLatency
  path: dns.latency
  about: A *latency probe* is a small DNS query to a resolver. See [Steering by location and latency](../how-to/dns-clients.md).

- struct: DNSLatencySource
  path: dns.latency.sources

- struct: DNSClients
  path: dns.clients
  about: rhid looks up the query's EDNS Client Subnet, or else the resolver's address.

- struct: DNSClientFile
  path: dns.clients.files
  about: Each entry has either `file` or `mmdb`.

- struct: DNSClientColumns
  title: Client file columns
  about: In `columns`, name each column by its header, or by its number counted from 1.

- struct: DNSZone
  path: dns.zones

- struct: DNSName
  path: dns.zones.names

- struct: DNSAnswer
  path: dns.zones.names.answers

- struct: DNSNameShed
  path: dns.zones.names.shed
  about: A site's *score* is the percentage of the name's `services` and `optional_services` that it can serve.

- struct: DNSRecord
  path: dns.zones.records

- struct: Check
  title: Check
  about: Every health check has these keys, beside those of its type. See [Health checks](../how-to/health.md).

- struct: Window
  title: Result window
  about: These keys stand in a check's `window`.

- struct: Rate
  title: Success rate
  about: These keys stand in a check's `rate`.

- struct: Latency
  title: Latency limit
  about: These keys stand in a check's `latency`.

- struct: Group
  title: Composition
  about: >-
    A composition combines health checks by one of `all`, `any`, `at_least` and `score`. Its members are names of checks, or further
    compositions.

- struct: Score
  title: Score
  about: These keys stand in a composition's `score`.

- struct: Scored
  title: Score member
  about: Each entry of a score's `of` has these keys.

- struct: clientTLS
  title: TLS options
  about: Write these keys directly in a check that uses TLS.

- struct: expiryWarning
  title: Certificate warning
  about: Write this key directly in a check that uses TLS.

- struct: databaseLogin
  title: Database options
  about: Write these keys directly in a `postgres` or `mysql` check.

- struct: accessOptions
  title: HAProxy options
  about: Write these keys directly in a `haproxy` or `haproxy-rate` check.

- check: tcp
- check: http
- check: https
- check: icmp
- check: grpc
- check: iso8583
- check: ldap
- check: postgres
- check: mysql
- check: udp
- check: report
- check: held
- check: tls
- check: dns
- check: bfd
- check: radius
- check: smtp
- check: ftp
- check: utilisation
- check: haproxy
- check: haproxy-rate
- check: exec
- check: file
- check: process
- check: unit
- check: interface
- check: route
- check: load
- check: tcp-diag
- check: capture
