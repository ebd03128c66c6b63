# Every key of rhid's configuration, with its default and its meaning. This file is
# valid, but it is a reference and not a starting point: use "rhid init" for that.
# A key is explained at its first occurrence, and a check's keys under its type.
# Later occurrences appear only where the value differs from the default.
#
# The comments and defaults are generated from the code. After changing a key:
#   go test ./internal/config -run TestReference -update

# This section says how the nodes find each other, detect failures and hand services over.
cluster:
  # A node accepts only nodes with the same cluster name, which keeps two clusters from merging by mistake.
  # (default rhid)
  name: rhid
  # Gossip uses this port, over both UDP and TCP. It must be the same on every node. (default 7946)
  port: 7946
  # This file holds the shared keys from `rhid keys generate`, the first of which encrypts the gossip. A cluster
  # of several nodes needs it. Keep it in `/var/lib/rhid`, because the daemon rewrites it when you rotate the key.
  key_file: /var/lib/rhid/gossip.keys
  # This lets several nodes run without `cluster.key_file`. Use it only in a lab, because anyone who reaches the
  # gossip port can then withdraw every VIP.
  insecure: false
  # This selects how quickly a node whose heartbeats have stopped counts as failed. `fast` needs round trips under
  # 50 ms between the nodes, or 40 ms if `cluster.loss_time` is below 0.7 s. `lan` allows 150 ms and `wan` 500 ms,
  # and both notice a failure later. (fast, lan, wan; default fast)
  detection: fast
  # A starting node listens for the others for up to this long, so that it does not announce a service that is
  # active elsewhere. The default is 3 to 20 s, depending on `cluster.detection`.
  settle_timeout: 0s
  # This decides who may take services over when the nodes lose contact. With `announce`, each side may announce
  # what it can serve. With `quorum`, only a majority may, so a pair has no failover. An active node in the
  # minority keeps its services either way. (announce, quorum; default announce)
  partition: announce
  # If the active node's heartbeats stop while the routers still advertise its route, perhaps only gossip has
  # failed. A standby then waits this long before it takes over, unless path probes confirm that the service is
  # lost. (default 10s)
  witness_hold: 10s
  # An elected node has this long to get its route to a router. If it does not succeed, the next node is elected.
  # (default 10s)
  handover_timeout: 10s
  # When services fail on all nodes at once, a node withdraws at most this many of them a minute, because the
  # fault may lie in the health checks. The default, 0, sets no limit. See also `dependency`.
  max_withdrawals: 0
  # The daemon keeps here what must survive a restart, such as drains, the last good configuration and the audit
  # journal. (default /var/lib/rhid)
  state_dir: /var/lib/rhid
  # Each node sends path probes (docs/reference/path-probes.md) to every VIP through its routers, to learn which
  # node the packets really reach. Without them, rhid must rely on what the nodes and routers report, and does not
  # test the addresses of DNS names either. (default true)
  path_probes: true
  # Path probes go to this UDP port at each VIP. It must be the same on every node, and firewalls must let it
  # pass. (default 7847)
  probe_port: 7847
  # Each standby tests whether it would accept clients (docs/how-to/standbys.md), so that you learn of a wrong
  # firewall rule or listener before a failover. rhid adds rules to the host's kernel for this, and a standby that
  # cannot have them stays untested. Without path probes, the default is `false`. (default true)
  standby_probes: true
  # Path probes or service probes must be lost for this long before rhid moves a service. A shorter time ends an
  # outage sooner, but lets a brief disturbance cause a failover. (default 2s)
  loss_time: 2s
  # In a planned move, the old node waits up to this long for path probes to prove that traffic reaches the next
  # node. Make it longer than the routers' advertisement intervals between the sites. (default 35s)
  convergence_time: 35s
  # This decides what the old node does if `cluster.convergence_time` passes without that proof. With `guarded`,
  # it withdraws its route, and announces again if no node answers. With `hold`, it keeps the route, and so risks
  # no interruption. (guarded, hold; default guarded)
  unverified_handover: guarded

# This section sets up the unix sockets through which commands reach the daemon.
control:
  # The daemon creates its control socket at this path, with mode 0660. If you change the path, give commands the
  # same one with `--socket`. (default /run/rhid/rhid.sock)
  socket: /run/rhid/rhid.sock
  # Members of this group may use the control socket, and can therefore drain and switch services. By default it
  # is the daemon's own group.
  group: rhid
  # If this is set, the daemon opens a second socket there that allows only reading. Use it for a monitoring
  # agent.
  monitor_socket: /run/rhid/monitor.sock
  # Members of this group may use `control.monitor_socket`. By default it is the daemon's own group.
  monitor_group: zabbix
  # This starts an HTTP listener to which applications post their results for a report check.
  report:
    # rhid listens on this IP address and port, such as `127.0.0.1:9151`. The address `self` stands for each node's
    # own. (required)
    listen: "self:9151"
    # This makes the listener speak HTTPS. It is required unless the address is on loopback, so that no token
    # crosses the network in clear text.
    tls:
      # This PEM file holds the server's certificate, followed by its chain. (required)
      cert_file: /etc/rhid/report.crt
      # This PEM file holds the private key of the server's certificate. (required)
      key_file: /etc/rhid/report.key
    # The listener is opened in this VRF. By default it is the VRF that has the listener's address.
    vrf: default
    # Each request must carry the first line of this file as its bearer token, which needs at least 16 bytes.
    # Protect it, because false reports can take a service down on this node. (required)
    token_file: /etc/rhid/report.token

# This section starts a read-only HTTP listener for Prometheus metrics and the status page.
web:
  # rhid listens on this IP address and port, such as `127.0.0.1:9151`. The address `self` stands for each node's
  # own. (required)
  listen: "self:9152"
  # This makes the listener speak HTTPS. It is required unless the address is on loopback, so that no token
  # crosses the network in clear text.
  tls:
    cert_file: /etc/rhid/web.crt
    key_file: /etc/rhid/web.key
  # The listener is opened in this VRF. By default it is the VRF that has the listener's address.
  vrf: default
  # rhid verifies the certificates of clients against the authorities in this PEM file. A role that lists
  # `certificates` needs it.
  client_ca_file: /etc/rhid/web-clients.pem
  # Clients with this role may read the status and the metrics. If you define no role, anybody may read, which is
  # allowed only on a loopback address.
  viewer:
    # The first line of this file is the role's token, of at least 16 bytes. In a browser, enter it as the password.
    token_file: /etc/rhid/viewer.token
    # A client has the role if its certificate has one of these as its common name or as a DNS name. See
    # `web.client_ca_file`.
    certificates: [prometheus.bank.example]
  # Clients with this role may read, and may also run a health check on demand.
  operator:
    token_file: /etc/rhid/operator.token

# This section sets how much the daemon logs, and in which form.
log:
  # The daemon logs messages of this level and above. With `debug` it also logs every run of a health check.
  # (debug, info, warn, error; default info)
  level: info
  # Choose `text` for lines that people read, or `json` for a log collector. (text, json; default text)
  format: text

# This section limits the audit journal (docs/how-to/audit.md), which each node keeps in `cluster.state_dir`.
journal:
  # The journal keeps its records for this long. The default is 400 days. (default 9600h)
  max_age: 9600h
  # When the journal grows beyond this size, rhid deletes its oldest records. (default 256)
  max_megabytes: 256

# Each entry is a receiver of alarms and events.
notify:
  # Alarms and the journal refer to the receiver by this name, for example when a delivery fails. (required)
  - name: noc
    # The receiver gets alarms of this severity and above. A failover counts as a warning. (info, warning, critical;
    # default warning)
    severity: critical
    # This limits the receiver to messages about these services. By default it hears of all.
    services: [atm]
    # This limits the receiver to messages about the nodes of these sites, and to alarms of the whole cluster.
    sites: [beijing]
    # rhid leaves at least this time between two messages, and sends what has happened meanwhile as one batch.
    # (default 5s)
    every: 5s
    # A delivery or command that takes longer than this has failed. (default 10s)
    timeout: 10s
    # rhid delivers each message as an HTTP POST request.
    webhook:
      # rhid posts to this HTTP or HTTPS address. A status of 2xx counts as delivered. (required)
      url: "http://10.0.0.9:9093/api/v2/alerts"
      # This selects the request body that the receiver expects. `json` is rhid's own format. (json, alertmanager,
      # slack, dingtalk, wecom, feishu; default json)
      format: alertmanager
      # rhid sends the first line of this file as a bearer token.
      token_file: /etc/rhid/noc.token
  - name: chat
    webhook:
      url: "https://chat.example.com/hook"
      # This file holds a Go `text/template` that replaces the request body, for a receiver that no `format` suits.
      # See Notifications (docs/how-to/notifications.md).
      template_file: /etc/rhid/chat.tmpl
  - name: dingtalk
    webhook:
      url: "https://oapi.dingtalk.com/robot/send?access_token=TOKEN"
      format: dingtalk
      # rhid signs messages to a DingTalk or Feishu bot with the first line of this file.
      secret_file: /etc/rhid/dingtalk.secret
  - name: scripts
    # rhid runs a command for each alert, with the same limited privileges as an `exec` check.
    exec:
      # This is the program to run, followed by its arguments. It learns what has happened from environment variables
      # whose names begin with `RHID_`. (required)
      command: [/etc/keepalived/notify.sh]
      # Each node calls the command as keepalived calls a notify script, whenever it becomes `MASTER`, `BACKUP` or
      # `FAULT` for a service. That lets you keep existing scripts.
      keepalived: true
  - name: log
    # Each node also sends its events of these kinds. Without them, a planned move sends nothing. The kind `intent`
    # means operator overrides, such as drains. (service, route, neighbour, link, node, intent, daemon, drill)
    events: [service, intent]
    # rhid sends its messages to a syslog server, in the format of RFC 5424.
    syslog:
      # This gives the server's transport, host and port, as in `udp://host:514`, `tcp://host:601` or
      # `tls://host:6514`. (required)
      server: "tls://10.0.0.9:6514"
      # Messages carry this facility number. 3 is `daemon`, and 16 to 23 are `local0` to `local7`. (default 3)
      facility: 16
      # rhid verifies a TLS server against the authorities in this PEM file. By default it uses those of the system.
      ca_file: /etc/rhid/syslog-ca.crt
      # rhid presents the certificate in this PEM file to a server that asks for one.
      cert_file: /etc/rhid/syslog.crt
      # This PEM file holds the private key for `cert_file`.
      key_file: /etc/rhid/syslog.key
  - name: traps
    # rhid sends SNMP traps, which RHID-MIB (docs/RHID-MIB.txt) defines.
    snmp:
      # Traps go to this address and port, such as `10.0.0.9:162`. (required)
      server: "10.0.0.9:162"
      # rhid sends as this SNMPv3 user, with SHA-256 for authentication and AES for encryption.
      user: rhid
      # The first line of this file is the user's authentication password, of at least 8 characters.
      auth_file: /etc/rhid/snmp.auth
      # The first line of this file is the user's privacy (encryption) password.
      priv_file: /etc/rhid/snmp.priv
      # SNMPv3 traps carry this engine ID, which is written in hexadecimal. The receiver must have the user under the
      # same ID. (default 80001f8804726869643030)
      engine_id: "80001f8804726869643030"
      # Each node appends its name to `engine_id`, so that SNMPv3 traps are accepted even if the nodes' clocks differ.
      # Create the user at the receiver once for each node.
      engine_per_node: true
      # rhid sends INFORM requests instead of traps, and repeats them until the receiver acknowledges them. Prefer
      # this, because nobody notices a lost trap.
      inform: false
  - name: old-traps
    snmp:
      server: "10.0.0.8:162"
      # The first line of this file is the SNMPv2c community.
      community_file: /etc/rhid/snmp.community

# This section configures the built-in BGP speaker. Its neighbours are listed in `sites.routers` and
# `nodes.routers`.
bgp:
  # The nodes belong to this autonomous system (AS), unless they have their own `nodes.asn`.
  asn: 65010
  # This sets the BGP identifier, which by default is the node's IPv4 address. With several nodes use
  # `nodes.router_id`, because each needs its own.
  router_id: 10.1.0.11
  # rhid accepts BGP connections on this TCP port. With -1 it only makes outgoing connections, which leaves port
  # 179 to FRR or BIRD on the same host. (default 179)
  port: 179
  # rhid accepts BGP connections only on these local addresses. By default it listens on all.
  listen_addresses: [10.1.0.11]
  # rhid proposes this hold time (RFC 4271), in whole seconds. Without BFD, a router keeps the route of a dead
  # host for up to this long. (default 9s)
  hold: 9s
  # rhid sends KEEPALIVE messages at this interval. The default is a third of `bgp.hold`.
  keepalive: 3s
  # rhid waits this long between two attempts to connect to a router. (default 1s)
  connect_retry: 1s
  # Where routers show which routes they have accepted, by BMP or by advertising them back, a new route must
  # appear within this time. Otherwise it counts as refused, and another node takes over. (default 3s)
  accept_timeout: 3s
  # While the session with a router is down, rhid keeps the host's static routes off that router, if they have a
  # next hop at another one. That matters on hosts with a routed link to each of two routers (docs/how-to/bgp.md).
  # (default true)
  track_gateways: true

# This section starts a collector for the BGP Monitoring Protocol (RFC 7854), by which routers tell rhid which
# routes they have accepted.
bmp:
  # The routers connect to this IP address and port, such as `0.0.0.0:11019`. (required)
  listen: "0.0.0.0:11019"
  # These addresses or networks may connect in addition to the BGP neighbours. You need this if a router sends BMP
  # from another address.
  allow: [10.9.0.0/24]

# This section applies to services with `via: [kernel]`. rhid installs their VIPs as kernel routes, which FRR or
# BIRD on the host redistributes into OSPF (docs/how-to/ospf.md).
kernel:
  # rhid marks its kernel routes with this protocol number, by which it recognises them. No other program on the
  # host should use the same number. (default 151)
  protocol: 151
  # rhid installs the routes in this routing table, from which the routing daemon must read them. 254 is the main
  # table. (default 254)
  table: 254
  # The routes point to the loopback device with `lo`, and are blackhole routes with `blackhole`. With `tier`, the
  # next hop encodes the route's rank. FRR before 9.0 needs that, because it cannot use a kernel metric as the
  # OSPF cost. (lo, blackhole, tier; default lo)
  next_hop: tier
  # With `next_hop: tier`, these numbers identify the next hops of rank 0, rank 1 and so on. The last one also
  # serves all further ranks. (default 10,100,200)
  tiers: [10, 100, 200]
  # For IPv6 VIPs with `next_hop: tier`, name one dummy device for each of `kernel.tiers`. `rhid prepare-host` has
  # them created; otherwise use `ip link add rhid-t0 up type dummy`. Without them, all ranks have the same IPv6
  # cost.
  tier_devices: [rhid-t0, rhid-t1, rhid-t2]
  # This lets rhid read the routing daemon's OSPF database, because a kernel route alone does not prove that the
  # VIP is advertised. A route then counts only once it is in that database.
  readback:
    # rhid asks these routing daemons on the host, and none if you write `[]`. By default it asks those that run
    # OSPF when it starts, if it may open their sockets. Only a daemon that is named here decides the costs, the
    # spacing and the printed configurations. (frr, bird)
    from: [frr]
    # rhid asks the routing daemon this often while no route is changing. (default 1s)
    interval: 1s
    # FRR's vty sockets are in this directory. rhid must be in the group `frrvty` to use them. (default /run/frr)
    frr_directory: /run/frr
    # BIRD's control socket has this path. rhid must be in the group `bird` to use it. (default /run/bird/bird.ctl)
    bird_socket: /run/bird/bird.ctl
  # rhid waits this long between two changes of one route, because OSPF delays or drops faster updates. The
  # default is 1.1 s, or 5.1 s if `kernel.readback.from` names BIRD.
  spacing: 1.1s
  # A watchdog process removes the routes within one to two seconds if the daemon dies or hangs. Without it, OSPF
  # goes on advertising a VIP whose health nobody checks. (default true)
  lease: true
  # If the active node's heartbeats stop while its route is still in the kernel's table, a standby waits up to
  # this long before it takes over. By default it does not wait, because OSPF notices a dead host later than
  # gossip does.
  witness_hold: 3s
  # With `next_hop: tier`, this reserves the first of `kernel.tiers` for a standby that replaces an unreachable
  # node in its own site, so that clients do not wait for the dead interval. Rank 0 then has the second tier, as
  # in `tiers: [5, 10, 100, 200]`. It takes effect only if `kernel.ospf.dead_interval` is set.
  takeover_tier: false
  # This tells rhid how the routing daemon's adjacency with the routers is set up.
  ospf:
    # The link belongs to this OSPF area, which you write as `10` or `0.0.0.10`. The default is the backbone, area
    # 0.
    area: 0.0.0.10
    # Write `nssa` if the area is a not-so-stubby area. Both ends must agree, or they form no adjacency. A stub area
    # cannot carry VIPs. The default is a normal area. (normal, nssa)
    area_type: normal
    # This is the link's network type, on which both ends must agree. Use `broadcast` on a LAN that several hosts or
    # routers share. If you state nothing, `rhid config router` chooses (docs/how-to/ospf.md). (broadcast,
    # point-to-point)
    network: broadcast
    # The host reaches its routers through this interface.
    interface: eth1
    # The routers reach the hosts through this interface.
    router_interface: lan
    # The routers run this software, so their configuration is printed in its language. (frr, bird, cisco, huawei,
    # h3c, nxos, eos, junos)
    router_vendor: frr
    # The routers keep the routes of an unreachable host for this long, unless BFD notices it first. Hellos are sent
    # four times as often. Write `40s` if the routers must keep OSPF's default timers. If you state nothing, rhid
    # prints and assumes 4 s.
    dead_interval: 4s
    # With this, the routing daemon and the routers watch their adjacency with BFD, which notices an unreachable
    # host within a second. By default there is no BFD.
    bfd:
      # Both ends send a BFD packet this often. If they differ, the slower one applies. (default 300ms)
      interval: 300ms
      # The adjacency ends when this many packets in a row are lost. (default 3)
      multiplier: 3
    # The first line of this file is the key with which the routing daemon and the routers authenticate their OSPF
    # packets.
    password_file: /etc/rhid/ospf.password
    # OSPFv3 uses that key too. Turn this off if the hosts and the routers have no kind of OSPFv3 authentication in
    # common (docs/how-to/ospf.md). (default true)
    ospf6_key: true
    # The printed configurations use the commands of this version of FRR, which matters before 8.3. Give the version
    # on the hosts and routers, such as `8.4`. The default is 8.3 or later.
    frr_version: "8.4"

# This section says when and how a VIP becomes a local address, so that the host accepts its packets. A service
# can override it with `services.vip`.
vip:
  # With `announcing`, a VIP is local only while the node announces it. With `always`, it is local on standbys
  # too. With `never`, rhid leaves it to you to configure the address. (announcing, always, never; default
  # announcing)
  bind: announcing
  # With `address`, rhid adds the VIP to the device `lo`. With `anyip`, it adds a local route instead, which `ip
  # address` does not list. `auto` chooses `anyip` for services that are announced through the kernel. (auto,
  # address, anyip; default auto)
  mode: auto
  # A VIP stays local for this long after its route is gone, so that packets are still served while the routers
  # converge. (default 3s)
  linger: 3s
  # rhid gives this label to the IPv4 addresses that it adds, to tell them from others. It must be `lo:` followed
  # by at most 12 characters. (default lo:rhid)
  label: "lo:rhid"

# This section sets how long a node takes to hand its services over when its daemon stops.
stop:
  # The old node keeps its route for this long after the next node has announced, so that the routers have time to
  # learn the new one. (default 2s)
  drain_time: 2s
  # A graceful shutdown may take this long, and half of that is available for the handover. Where routes spread
  # more slowly, drain the node before you stop it. (default 15s)
  timeout: 15s

# Every VIP must lie within one of these prefixes, so that a typing error cannot draw another network's traffic.
# Without the list, this test is not made.
allow: [10.255.0.0/24, "fd00:255::/64"]

# While this health check fails on a node, that node takes further services only if no better node is left. It
# keeps those that it has, because the load would follow them.
overload: node-load

# Each entry describes a data centre, with the routers and links that its nodes share.
sites:
  # Nodes, DNS answers and commands refer to the site by this name. (required)
  - name: beijing
    # This line, in any language, describes the site on the status page and in notifications.
    description: "北京数据中心"
    # Every node of the site opens a BGP session with each of these routers.
    routers:
      # rhid opens the session with this address. A router needs either this key or `interface`.
      - address: 10.1.0.1
        # This is the router's AS number. If it equals the node's, the session is iBGP. (required)
        asn: 65000
        # The node uses this AS number instead of its own in this session and its AS paths. Use the same one for all
        # nodes.
        local_asn: 65020
        # Status output, alarms and `bfd` checks refer to the router by this name. The default is its address or
        # interface.
        name: tor-1
        # rhid connects to this TCP port of the router. (default 179)
        port: 179
        # rhid does not connect to the router, but waits for it to connect to `bgp.port`.
        passive: false
        # rhid accepts only packets with a TTL of 255, which a distant attacker cannot send (GTSM, RFC 5082). Turn it on
        # at the router too. It cannot be combined with `multihop`.
        ttl_security: true
        # The first line of this file is the session's TCP MD5 password (RFC 2385). Each reload reads it again.
        password_file: /etc/rhid/bgp.pw
        # rhid opens the session from this local address, which the router must have as its neighbour. By default the
        # kernel chooses it.
        source: 10.1.0.11
        # This session proposes this hold time instead of `bgp.hold`.
        hold: 9s
        # This session sends KEEPALIVE messages at this interval. The default is a third of the router's `hold` if that
        # is set, and otherwise `bgp.keepalive`.
        keepalive: 3s
        # rhid waits this long between attempts to connect to this router. The default is `bgp.connect_retry`.
        connect_retry: 1s
        # The session carries routes of these address families. By default it carries both. (ipv4, ipv6)
        families: [ipv4, ipv6]
        # Routes to IPv4 VIPs have this next hop instead of the session's local address. Set it if the traffic should
        # arrive at another interface than the session does.
        next_hop: 10.1.0.11
        # Routes to IPv6 VIPs have this next hop. An IPv4 session needs it to carry them, because it has no IPv6 address
        # of its own.
        next_hop6: "fd00:1::11"
        # rhid announces only these services to the router. By default it announces all.
        services: [atm]
        # This sets the BGP attributes of the routes that this router gets, in place of `sites.attributes`.
        attributes:
          # The first entry applies to routes of rank 0, the second to those of rank 1, and so on.
          ranks:
            # The route has this MED, and routers prefer the lowest. By default it follows from `services.metric`.
            - med: 100
              # The route carries these standard or large communities in addition to `services.communities`.
              communities: ["65010:1"]
              # The route has this ORIGIN attribute (RFC 4271). Routers prefer `igp` to `egp`, and that to `incomplete`. (igp,
              # egp, incomplete; default igp)
              origin: igp
            - med: 200
              # rhid adds its own AS number to the path this many more times, which makes the route less attractive. It works
              # only over eBGP. By default it follows from `services.prepend`.
              prepend: 2
          # This applies to the ranks that `ranks` does not list. It is also the default for `draining` and `degraded`.
          worst:
            med: 1000
            prepend: 5
        # This adds a BFD session, by which both sides notice a failure long before the hold time ends. A BFD failure
        # ends the BGP session. Write `bfd: {}` for the defaults.
        bfd:
          # rhid proposes this time between BFD packets, and the slower side's proposal applies. Use 100 ms on physical
          # hosts, and the default on virtual machines, which pause during a live migration. (default 300ms)
          interval: 100ms
          # The BFD session goes down when this many packets in a row are missing, and the BGP session ends with it.
          # (default 3)
          multiplier: 3
          # This selects multihop BFD (RFC 5883) on UDP port 4784 (`always`) or single-hop BFD on port 3784 (`never`).
          # With `auto`, rhid chooses the kind that suits the BGP session. (auto, always, never; default auto)
          multihop: auto
          # Both sides authenticate their BFD packets by this method, with the key in `key_file`. FRR does not support
          # that. (keyed-sha1, meticulous-keyed-sha1)
          auth: meticulous-keyed-sha1
          # This number identifies the authentication key, and must be the same at the router. (default 1)
          key_id: 1
          # The first line of this file is the authentication key, of at most 20 bytes.
          key_file: /etc/rhid/bfd.key
        # rhid raises an alarm if the router sends more than this many prefixes that are not VIPs, which usually means
        # that its export filter is missing. (default 1000)
        warn_prefixes: 1000
        # rhid stores at most this many routes from the router, so that a full table cannot exhaust its memory. (default
        # 1000)
        max_prefixes: 1000
        # rhid encodes `nodes.link_bandwidth` as an integer instead of a floating-point number. FRR before 8.1 needs
        # that.
        integer_bandwidth: false
        # The node declares this role for itself in an eBGP session (RFC 9234). Set it if the router demands one. By
        # default the node declares none. (customer, rs-client, peer)
        role: customer
      - address: "fd00:1::1"
        asn: 65010
        name: core-1
        # rhid takes the TCP MD5 password from the systemd credential of this name (`LoadCredential=`). Changing such a
        # password needs a restart.
        password_credential: bgp-core-1
        families: [ipv6]
        attributes:
          # This applies to the route of a node that is being drained. rhid always adds the community GRACEFUL_SHUTDOWN
          # (RFC 8326).
          draining:
            # The route has this local preference instead of `services.local_preference`, and routers prefer the highest. It
            # works only over iBGP.
            local_preference: 10
            origin: incomplete
          # This applies to a route that `services.all_down` keeps although the service has failed on every node.
          degraded:
            local_preference: 20
          # This applies to a route that must beat that of a dead node, which routers without BFD keep until the hold time
          # ends. The default is like rank 0, with a MED that is lower by one and no prepends.
          takeover:
            med: 99
            prepend: 0
      # For an unnumbered session, name the interface at which the router is, and omit `address`. Such a session has
      # no password and no BFD.
      - interface: eth3
        asn: 65003
    # A node with fewer established BGP sessions than this serves only if no better node is left. Raise it if one
    # uplink cannot carry the traffic. (default 1)
    min_neighbours: 1
    # This sets the BGP attributes of the routes that the site's nodes announce. A router with its own `attributes`
    # uses those instead.
    attributes:
      worst:
        med: 1000
    # The site's nodes may announce only VIPs within these prefixes. The top-level `allow` applies as well.
    allow: [10.255.0.0/24, "fd00:255::/64"]
    # Every node of the site watches these network paths, such as the uplink to the core.
    links:
      # Alarms and DNS answers refer to the link by this name. (required)
      - name: core
        # This health check tests the link. One that is written here runs every 300 ms by default, whereas a named one
        # keeps its own interval. (required)
        check:
          # This selects what the check does, and which further keys it has. The index lists the types. (required)
          type: icmp
          # The check starts this often. A failure is noticed after about `fall` times this interval. (default 1s)
          interval: 300ms
          # The check runs this often while its results disagree with its state, so that a change is confirmed sooner. The
          # default is `interval`.
          fast_interval: 300ms
          # Each run is delayed by a random time of up to this, so that the nodes do not all ask a server at once. By
          # default there is no delay.
          jitter: 0s
          # A run that takes longer than this has failed. The default is 80 % of what remains of the shorter interval
          # after subtracting `jitter`. If such a run passes after all, as on a host that lacks CPU time, the count for
          # `fall` begins again.
          timeout: 240ms
          # The check goes down after this many failures in a row. (default 3)
          fall: 3
          # The check comes up again after this many successes in a row. (default 2)
          rise: 2
          # This lets the successes of a passive check mark a service as up. By default such a check can only take it
          # down.
          may_raise: false
          # This says whether the check tests something on this node (`local`) or something that all nodes use (`shared`).
          # `cluster.max_withdrawals` limits only shared failures. With `auto`, a failure is shared if all nodes have it
          # at once. (auto, local, shared; default auto)
          dependency: auto
          # If the target is a host name, `first` tries its addresses in turn and is content with one. `all` tests each of
          # them. (default first)
          resolve: first
          # A run that fails counts as a success, and one that succeeds as a failure.
          invert: false
          # With `standby`, a node under maintenance hands the service over, unless no other can serve. With `withdraw`,
          # it withdraws the route even then. (standby, withdraw; default standby)
          maintenance: standby
          # This lets the check's target be one of rhid's own VIPs. rhid otherwise refuses that, because a standby would
          # test the active node instead of itself.
          allow_vip: false
          # rhid reads the accept queue of a TCP server on this host, to tell a full server from a hung one. A full server
          # is only degraded and keeps its route, because the load would fill the next node too. A hung server is down. By
          # default this is on if the check connects to `self`, a loopback address, a VIP, a node's address or a container
          # on a default network.
          watch_backlog: false
          # With `watch_backlog`, state here how many connections the server can hold. From three quarters of that, a
          # wrong answer means that it is full, not broken. For nginx, use `worker_processes` times `worker_connections`.
          connection_limit: 0
          # Each run sends this many echo requests. (default 1)
          count: 1
          # The echo requests of one run are this far apart. All of them must leave within the check's `timeout`. (default
          # 100ms)
          spacing: 100ms
          # This percentage of a run's echo requests may stay unanswered. By default all need a reply.
          max_loss: 0
          # A run fails if its average round trip takes longer than this. By default there is no such limit.
          max_rtt: 0s
        # rhid runs the check against each of these targets, which should lie across the link. By default it uses the
        # check's own address.
        addresses: [10.1.0.1, 10.1.0.2]
        # The link is up while at least this many of its `addresses` are within the limits for loss and delay. (default
        # 1)
        min_healthy: 1
        # Loss and delay are computed from this many recent results for each address. The default covers 15 s at an
        # interval of 300 ms. (default 50)
        window: 50
        # An address fails when more than this percentage of the results in the window are lost. With 100, any loss is
        # allowed. (default 10)
        max_loss: 10
        # An address fails when its median delay exceeds this. By default the delay does not count.
        max_delay: 100ms
        # With `alarm`, a failed link moves no VIP. With `standby`, the node hands its services over, but keeps them if
        # no better node is left. With `down`, it withdraws them in any case, so prefer `standby` for a link that could
        # fail on all nodes at once. (alarm, standby, down; default alarm)
        effect: down
        # The `effect` applies only to services that are announced in no other way than these (see `services.via`). By
        # default it applies to all. (bgp, kernel)
        backends: [bgp]
        # This single health check, usually a utilisation check, fails while the link is busy. DNS names with
        # `dns.zones.names.shed.links` then send some clients elsewhere.
        load: uplink-load
    # This describes the OSPF link of the site's nodes where it differs from `kernel.ospf`, such as the site's own
    # area.
    ospf:
      # The link belongs to this OSPF area, which you write as `10` or `0.0.0.10`. The default is the backbone, area
      # 0.
      area: 0.0.0.20
      # Write `nssa` if the area is a not-so-stubby area. Both ends must agree, or they form no adjacency. A stub area
      # cannot carry VIPs. The default is a normal area. (normal, nssa)
      area_type: nssa
      # This is the link's network type, on which both ends must agree. Use `broadcast` on a LAN that several hosts or
      # routers share. If you state nothing, `rhid config router` chooses (docs/how-to/ospf.md). (broadcast,
      # point-to-point)
      network: broadcast
      # The routers reach the hosts through this interface.
      router_interface: Vlan20
      # The routers run this software, so their configuration is printed in its language. (frr, bird, cisco, huawei,
      # h3c, nxos, eos, junos)
      router_vendor: nxos

# Each entry describes a member of the cluster, which is usually a load balancer's host.
nodes:
  # The daemon finds its own entry by comparing this with the host name, or with its `--node` flag. If the host
  # name matches no node, it takes the node whose address the host has. (required)
  - name: lb-bj-1
    # This line, in any language, describes the node on the status page and in notifications.
    description: "rack 12"
    # The node belongs to this site, and uses its routers, links and variables.
    site: beijing
    # The other nodes send their gossip to this address of the host. It is also what `self` stands for in health
    # checks and listeners. An IPv4 address is the default for `nodes.router_id`. (required)
    address: 10.1.0.11
    # The node's routes carry this number in a large community, by which the other nodes recognise them. The default
    # is its position in `nodes`, counted from 1, so set it if a router's policy matches on it.
    id: 1
    # The node belongs to this AS instead of `bgp.asn`, for example because each site has its own.
    asn: 65010
    # This is the node's BGP identifier. The default is `bgp.router_id`, or else its address. A node whose address
    # is IPv6 therefore needs one.
    router_id: 10.1.0.11
    # The other nodes accept this node only if it signs with this key, which `rhid keys show` prints. Without it,
    # they trust the first key that they see.
    public_key: "11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo="
    # This is how many services the node should announce besides those whose main node it is. At that number,
    # equally healthy nodes with room are preferred, but the node still takes a service that would otherwise be
    # lost. The default, 0, sets no limit. See also `services.priority`.
    capacity: 2
    # The node opens BGP sessions with these routers, in addition to those of its site.
    routers:
      - address: 10.9.0.1
        asn: 65001
        name: far-1
        # rhid sends with this TTL, to reach an eBGP neighbour that is not directly connected. It cannot be combined
        # with `ttl_security`.
        multihop: 4
        families: [ipv4]
        bfd:
          # rhid discards multihop BFD packets whose TTL is lower than this. Take the TTL with which the router sends, and
          # subtract the routers in between. A multihop session needs this key or `auth`, because one forged packet could
          # end it.
          min_ttl: 252
    # The node's routes advertise this bandwidth in Mbit/s, so that routers with weighted ECMP send a larger node
    # more traffic. With 0, the default, they advertise none.
    link_bandwidth: 10000
    # The node may announce only VIPs within these prefixes. The lists of its site and of the top level apply as
    # well.
    allow: [10.255.0.0/24, "fd00:255::/64"]
    # The node watches these network paths, in addition to those of its site.
    links:
      - name: eth1
        check: uplink
        window: 5
        max_loss: 0
        effect: standby
    # The node uses this VRF instead of the top-level `vrf`. Write `default` for the default VRF.
    vrf: default
    # This describes the node's OSPF link where it differs from its site's, such as another name of the interface.
    ospf:
      # The host reaches its routers through this interface.
      interface: ens3

# This section gives names to health checks and to compositions of them, so that services, groups and links can
# refer to them.
checks:
  aaa-lab:
    type: radius
    # With `access`, the check tries to authenticate `user`. With `status`, it sends a Status-Server request (RFC
    # 5997), which needs no account. (access, status; default access)
    request: access
    # This is the secret that the node shares with the RADIUS server. Prefer `secret_file`, which keeps it out of
    # the configuration.
    secret: "<secret>"
    # The Access-Request asks to authenticate this user.
    user: rhid-probe
    # The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
    password: "<password>"
    # The Access-Request carries the password by this method. (pap, chap; default pap)
    auth: pap
    # The server must answer an Access-Request in this way. With `reject` or `any`, you can test a server without a
    # valid account. (accept, reject, any; default accept)
    expect: any
    # The check accepts only an answer with a Message-Authenticator attribute, which protects against forgery.
    require_message_authenticator: false
    # The request has this NAS-Identifier, by which the server's policy and logs can recognise the check. (default
    # rhid)
    nas_identifier: rhid
  aaa-login:
    type: radius
    # The first line of this file is the shared secret. The check needs either this key or `secret`.
    secret_file: /etc/rhid/radius.secret
    user: rhid-probe
    # The check logs in with the first line of this file as its password.
    password_file: /etc/rhid/radius.pw
    auth: chap
    require_message_authenticator: true
  anonymous-ftp:
    type: ftp
    # The check logs in as this user. (default anonymous)
    user: anonymous
    # The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
    password: "<password>"
    # With `explicit`, the check upgrades the connection by AUTH TLS (RFC 4217) before it logs in. With a password,
    # you must write this key. (none, explicit; default none)
    tls: none
    # The check accepts a certificate whatever its issuer and name, so it no longer notices one that clients would
    # refuse for those.
    skip_verify: false
    # The check refuses TLS versions older than this. Lower it only for an old server. (1.0, 1.1, 1.2, 1.3; default
    # 1.2)
    min_version: "1.2"
    # The check also offers cipher suites with RSA key exchange, CBC-SHA256 or 3DES, which some old servers need.
    legacy_ciphers: false
    # rhid raises the alarm `certificate-expiring` when the server's certificate or its chain has fewer days left
    # than this. That moves no service. Set -1 for no warning. (default 14)
    warn_days: 14
  atm-echo:
    type: iso8583
    # The check tests this target instead of each of `services.servers`. `self:443` means that port at the node's
    # own address, so a server that listens only on the VIP does not answer there.
    address: "10.9.1.4:9100"
    # This says how the length before each message is written: as two binary bytes, four ASCII digits, two BCD
    # bytes, or not at all. (binary2, ascii4, bcd2, none; default binary2)
    header: binary2
    # Set this if the length includes the bytes of the length field itself.
    header_counted: false
    # The request has this TPDU (transport header) after the length. Write ten hexadecimal digits, such as
    # `6000010000`.
    tpdu: 6000010000
    # The request has this text between the TPDU and the message type, such as `ISO001000050`.
    message_header: ISO001000050
    # Digits and field lengths are written as characters with `ascii`, and two to a byte with `bcd`. (ascii, bcd;
    # default ascii)
    encoding: bcd
    # Bitmaps are written as hexadecimal characters or as raw bytes. By default that follows from `encoding`. (hex,
    # binary)
    bitmap: binary
    # The request has this message type indicator, such as `0800` or `1804`. (default 0800)
    mti: "0800"
    # The request has this network management code in field 70, or in field 24 with `mti: 1804`. 301 is an echo
    # test, 001 is a sign-on, and `none` omits the field. (default 301)
    code: 301
    # The transmission time in field 7 is in the host's time zone instead of UTC.
    local_time: false
    # The request has these further fields, given by their numbers. Write binary fields in hexadecimal, and `now`
    # for the current time.
    fields:
      "24": "001"
      "41": TERM0001
    # State here the fields whose format differs from ISO 8583:1987, as in `{"63": "n..20"}`.
    formats:
      "48": b...255
    # The response must have one of these codes in field 39. With `mti: 1804`, the default is 800. (default 00)
    expect_code: ["00"]
    # A BCD number of variable length is aligned to this side if it has an odd number of digits. (right, left;
    # default right)
    bcd_align: right
  atm-tcp:
    type: tcp
    # This judges the last few results together (N of M), in place of `fall` and `rise`. It catches a server that
    # fails often, but seldom several times in a row.
    window:
      # The window holds this many of the latest results. (required)
      size: 5
      # The check goes down when this many results in the window are failures. (required)
      fail: 3
      # The check comes up again when this many results in the window are successes. By default all must be.
      recover: 5
    # The check also goes down when its share of successes is too low over a longer time. Passive checks, which
    # watch real traffic, are judged in this way.
    rate:
      # The success rate is computed from the results of this past period. (default 10m)
      over: 10m
      # At most this many of the latest results count. By default all within `over` do.
      last: 100
      # The check goes down when its success rate falls below this. (default 90%)
      min: 90%
      # The check comes up again when its success rate reaches this. The default is halfway between `min` and 100 %.
      recover: 95%
      # The rate is judged only with at least this many results, so that one failure in a quiet hour does not decide.
      # The default is 20, or `last` if that is less.
      min_samples: 20
    # The check becomes degraded when its answers are correct but slow. `services.degraded` says what follows from
    # that.
    latency:
      # The latency is too high unless 95 of 100 successful runs finish within this time. (required)
      p95: 300ms
      # The percentile is computed from the results of this past period. (default 1m)
      over: 1m
      # The latency must stay high for this long to degrade the check, and low for as long to end that. (default 30s)
      for: 30s
      # The latency changes the check's state only if there are at least this many results. (default 20)
      min_samples: 20
    resolve: all
    # With `resolve: all`, this many of the name's addresses must pass. By default all must.
    resolve_min: 50%
    # The check sends from this local address. By default the kernel chooses one.
    source: 10.1.0.11
    # The check sends through this interface (`SO_BINDTODEVICE`), whatever the routing table prefers. Use it to test
    # one particular uplink.
    interface: eth0
    # The check's packets carry this firewall mark (`SO_MARK`), which `ip rule` and nftables can match. With 0, the
    # default, they have none.
    mark: 151
    # While this file exists, the check is under maintenance, so a script can move a service by creating it.
    # `{target}` in the path stands for the checked address, which gives each server its own file.
    maintenance_file: "/run/rhid/maintenance/{target}"
    # The check sends this text once it has connected. Write a line end as `\r\n`, within double quotes.
    send: "ping\r\n"
    # This text must come within the first 64 KiB of the answer. If nothing is expected, the check waits for no
    # answer.
    expect: pong
    # With `contains`, the expected data may be anywhere in the answer. With `prefix`, the answer must begin with
    # it. (contains, prefix; default contains)
    match: contains
  branch-link:
    type: icmp
    address: 10.1.0.1
    count: 3
    max_loss: 50
    max_rtt: 50ms
  business:
    type: report
    rate:
      over: 5m
      min: 95%
      recover: "97.5%"
      min_samples: 20
  core-route:
    type: route
    # The kernel must have a route for exactly this prefix, so a covering route does not count. `0.0.0.0/0` is the
    # default route. (required)
    prefix: 10.0.0.0/8
    # At least one of these addresses must be a next hop of the route. By default any next hop passes.
    via: [10.1.0.1, 10.1.0.2]
    # A next hop of the route must leave by this interface. By default any interface passes.
    device: eth1
    # The check looks in this routing table. 254 is the main table; in a VRF, give the VRF's table. (default 254)
    table: 254
    # The route must have this protocol number: 188 for FRR's OSPF, 186 for its BGP, or 12 for BIRD. By default any
    # passes.
    protocol: 188
  counter-line:
    type: held
    fall: 1
    # The connection that the check keeps open uses TLS.
    tls: true
    # The check verifies the server against the authorities in this PEM file. By default it uses those of the
    # system.
    ca_file: /etc/rhid/ca.pem
    # The check presents the certificate and chain in this PEM file to a server that asks for one.
    cert_file: /etc/rhid/client.pem
    # This PEM file holds the private key for `cert_file`.
    key_file: /etc/rhid/client.key
    # The check asks for this name (SNI), and the server's certificate must have it. The default is the target's
    # host, so you usually need it when the target is an address.
    server_name: counter.example
    # The check accepts a certificate whatever its issuer and name, so it no longer notices one that clients would
    # refuse for those.
    skip_verify: false
    # The check refuses TLS versions older than this. Lower it only for an old server. (1.0, 1.1, 1.2, 1.3; default
    # 1.2)
    min_version: "1.2"
    # The check also offers cipher suites with RSA key exchange, CBC-SHA256 or 3DES, which some old servers need.
    legacy_ciphers: false
    # rhid raises the alarm `certificate-expiring` when the server's certificate or its chain has fewer days left
    # than this. That moves no service. Set -1 for no warning. (default 14)
    warn_days: 14
    # The check sends TCP keepalives at this interval, in whole seconds. When three stay unanswered, the connection
    # counts as broken. (default 1s)
    keepalive: 2s
  drained-file:
    type: file
    # The check looks for the file at this absolute path. (required)
    path: /run/app/state
    # The check fails if the file was last modified longer ago than this, which suits a heartbeat file. By default
    # its age does not count.
    max_age: 1m
    # This regular expression (RE2) must match within the first 64 KiB of the file.
    expect: "^role=primary"
    # The check passes only while the file does not exist.
    absent: false
  echo-udp:
    type: udp
    # The check sends a datagram with this text. It needs either this key or `send_hex`.
    send: ping
    # This text must come within the first 8 KiB of the reply. By default any reply passes.
    expect: pong
    # With `contains`, the expected data may be anywhere in the answer. With `prefix`, the answer must begin with
    # it. (contains, prefix; default contains)
    match: contains
    # This says whether a run without a reply fails. Use `ok` for a server that never answers, such as syslog; an
    # ICMP port unreachable still fails the check. (fail, ok; default fail)
    silence: fail
  haproxy-backend:
    type: haproxy
    # The check reads HAProxy's runtime socket at this path, and then needs no target. The level `user` is enough.
    socket: /run/haproxy-rhid.sock
    # Without a `socket`, the check fetches this path from its target. It must give the statistics page as CSV.
    # (default /haproxy?stats;csv)
    path: "/haproxy?stats;csv"
    # The check judges the backend that has this name in HAProxy's configuration. (required)
    backend: atm
    # The check fails while this frontend is disabled. The default is the frontend with the backend's name, and
    # `none` turns the test off.
    frontend: branches
    # If the service has several backends, list each with a port of its clients, as in `web:443`, and once more for
    # each further port. The check then passes while any of them has its servers, so that a dead backend
    # (docs/how-to/load-balancers.md) does not take the others' clients down. By default it reads `backend`, and the
    # backends that are named after it and a port.
    backend_ports: ["atm:8583", "web:443"]
    # The check is degraded while a connection or rate limit of HAProxy locks out new clients, so that you learn of
    # a full proxy. A check without a frontend, or with `invert`, does without this. (default true)
    watch_maxconn: true
    # Another node takes over as soon as HAProxy exits, without waiting for `fall`. A restart is then a move, and a
    # reload is not. A check without `socket`, or with `invert`, does without this. (default true)
    watch_exit: true
    # The check reads the state of the servers four times a second, and does not wait for `fall` or `rise`, because
    # HAProxy has confirmed it. A node that has only backup servers left gives way to a node that has active ones. A
    # backend without servers fails, so turn this off for one that answers by itself. A check with `invert` does
    # without this. (default true)
    watch_servers: true
    # At least this many servers must be up, not counting backups. By default one server is enough, even a backup.
    min_servers: 1
    # The servers that are up must have at least this percentage of the weight. Backups do not count, nor do the
    # spare slots of a `server-template`, for which DNS has no further address, or which have `check` and are
    # `disabled` in HAProxy's file. A server whose name has stopped resolving counts as down. By default weights do
    # not matter.
    min_weight: 50
    # The check fails with more concurrent sessions than this. By default there is no limit. Take care, because the
    # load follows a service that moves.
    max_sessions: 1000
    # The check fails with more queued requests than this. By default there is no limit.
    max_queue: 100
    # The check fails if more than this percentage of the responses have a status of 5xx. By default there is no
    # limit.
    max_5xx: 20
    # The check fails if the connection fails or breaks in more than this percentage of the sessions. By default
    # there is no limit.
    max_errors: 20
    # The percentages for `max_5xx` and `max_errors` are computed over this past period. (default 10s)
    over: 10s
    # `max_5xx` and `max_errors` apply only with at least this many responses or sessions, so that a single error
    # does not decide. (default 20)
    min_samples: 20
  haproxy-page:
    type: haproxy
    address: "self:8404"
    # The check logs in to the statistics page as this user.
    user: ops
    # The check logs in with the first line of this file as its password.
    password_file: /etc/rhid/haproxy.pw
    backend: atm
    # The check judges only this server of the backend. By default it judges the whole backend.
    server: a
    watch_maxconn: false
    watch_exit: false
  haproxy-page-password:
    type: haproxy
    user: ops
    # The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
    password: "<password>"
    # The check reads the statistics page over HTTPS, and trusts the authorities of the system. With a password and
    # a target on another host, you must write `true` or `false`.
    tls: true
    backend: atm
    watch_exit: false
  haproxy-traffic:
    type: haproxy-rate
    # The check reads HAProxy's runtime socket at this path, and then needs no target. The level `user` is enough.
    socket: /run/haproxy-rhid.sock
    # Without a `socket`, the check fetches this path from its target. It must give the statistics page as CSV.
    # (default /haproxy?stats;csv)
    path: "/haproxy?stats;csv"
    # The check judges the backend that has this name in HAProxy's configuration. (required)
    backend: atm
  haproxy-traffic-page:
    type: haproxy-rate
    # The check logs in to the statistics page as this user.
    user: ops
    # The check logs in with the first line of this file as its password.
    password_file: /etc/rhid/haproxy.pw
    backend: atm
    # The check judges only this server of the backend. By default it judges the whole backend.
    server: a
  haproxy-traffic-password:
    type: haproxy-rate
    user: ops
    # The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
    password: "<password>"
    # The check reads the statistics page over HTTPS, and trusts the authorities of the system. With a password and
    # a target on another host, you must write `true` or `false`.
    tls: true
    backend: atm
  keepalive-udp:
    type: udp
    # Use this in place of `send` for binary data. Write hexadecimal digits, with spaces if you like.
    send_hex: "00 01"
    # Use this in place of `expect` for a binary answer. Write hexadecimal digits, with spaces if you like.
    expect_hex: "00 02"
  limits-db:
    type: mysql
    address: "10.9.1.6:3306"
    # The check logs in as this user. Without one, even a rejected login counts as up, which proves only that the
    # server answers.
    user: limits
    # The check asks for this database when it logs in.
    database: limits
    # The check logs in with the first line of this file as its password.
    password_file: /etc/rhid/limits-db.password
    # The check runs this SQL statement after the login, and fails if the statement does.
    query: "SELECT @@read_only"
    # The first column of the query's first row must be exactly this text. Use it to tell a primary from a replica.
    expect: "0"
    # The check asks for TLS, and fails if the server does not offer it.
    tls: true
    # The check verifies the server against the authorities in this PEM file. By default it uses those of the
    # system.
    ca_file: /etc/rhid/ca.pem
    # The check presents the certificate and chain in this PEM file to a server that asks for one.
    cert_file: /etc/rhid/client.pem
    # This PEM file holds the private key for `cert_file`.
    key_file: /etc/rhid/client.key
    # The check asks for this name (SNI), and the server's certificate must have it. The default is the target's
    # host, so you usually need it when the target is an address.
    server_name: limits-db.example
    # The check accepts a certificate whatever its issuer and name, so it no longer notices one that clients would
    # refuse for those.
    skip_verify: false
    # The check refuses TLS versions older than this. Lower it only for an old server. (1.0, 1.1, 1.2, 1.3; default
    # 1.2)
    min_version: "1.2"
    # The check also offers cipher suites with RSA key exchange, CBC-SHA256 or 3DES, which some old servers need.
    legacy_ciphers: false
    # rhid raises the alarm `certificate-expiring` when the server's certificate or its chain has fewer days left
    # than this. That moves no service. Set -1 for no warning. (default 14)
    warn_days: 14
  limits-replica:
    type: mysql
    address: "10.9.1.7:3306"
    user: limits
    # The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
    password: "<password>"
  mail-relay:
    type: smtp
    # The check gives this name in its EHLO command. The default is the name of this host.
    helo: lb-bj-1.bank.example
    # With `starttls`, the check upgrades a plain connection to TLS (RFC 3207). With `implicit`, it uses TLS from
    # the start. (none, starttls, implicit; default none)
    tls: starttls
    # The check verifies the server against the authorities in this PEM file. By default it uses those of the
    # system.
    ca_file: /etc/rhid/ca.pem
    # The check presents the certificate and chain in this PEM file to a server that asks for one.
    cert_file: /etc/rhid/client.pem
    # This PEM file holds the private key for `cert_file`.
    key_file: /etc/rhid/client.key
    # The check asks for this name (SNI), and the server's certificate must have it. The default is the target's
    # host, so you usually need it when the target is an address.
    server_name: mail.example
    # The check accepts a certificate whatever its issuer and name, so it no longer notices one that clients would
    # refuse for those.
    skip_verify: false
    # The check refuses TLS versions older than this. Lower it only for an old server. (1.0, 1.1, 1.2, 1.3; default
    # 1.2)
    min_version: "1.2"
    # The check also offers cipher suites with RSA key exchange, CBC-SHA256 or 3DES, which some old servers need.
    legacy_ciphers: false
    # rhid raises the alarm `certificate-expiring` when the server's certificate or its chain has fewer days left
    # than this. That moves no service. Set -1 for no warning. (default 14)
    warn_days: 14
  node-load:
    type: load
    interval: 5s
    # The check fails if the processors were busier than this percentage since its last run. Set 100 for no limit.
    # (default 90)
    cpu: 90
    # The check fails if more than this percentage of the memory is in use, not counting caches. Set 100 for no
    # limit. (default 90)
    memory: 90
    # The check fails if the host's open files exceed this percentage of `fs.file-max`. Set 100 for no limit.
    # (default 80)
    files: 80
    # The check fails if the connection tracking table is fuller than this percentage. Set 100 for no limit.
    # (default 80)
    conntrack: 80
  own-script:
    type: exec
    # This is the program to run, followed by its arguments. With `shell`, give the whole script as the only item.
    # (required)
    command: [/usr/lib/rhid/check-backend, "--fast"]
    # The command is run by `sh -c`, so it may use pipes and variables.
    shell: false
    # The command gets these environment variables, besides `PATH`, `LANG` and those that begin with `RHID_`.
    env:
      REGION: north
    # The command runs as this user. The default is the user of `rhid-exec.service`.
    user: nobody
    # This says what exit status 1 means. `pgrep`, `grep` and most scripts report a failure that way. Write `ok` for
    # a Nagios plugin, where it is only a warning. (ok, fail; default fail)
    warning_is: fail
  pay-db:
    type: postgres
    address: "10.9.1.5:5432"
    # The check logs in as this user. Without one, even a rejected login counts as up, which proves only that the
    # server answers.
    user: pay
    # The check asks for this database when it logs in. (default postgres)
    database: pay
    # The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
    password: "<password>"
    # The check runs this SQL statement after the login, and fails if the statement does.
    query: "SELECT pg_is_in_recovery()"
    # The first column of the query's first row must be exactly this text. Use it to tell a primary from a replica.
    expect: f
    # The check asks for TLS (SSLRequest), and fails if the server does not offer it. With a password, you must
    # write `true` or `false`.
    tls: true
    # The check verifies the server against the authorities in this PEM file. By default it uses those of the
    # system.
    ca_file: /etc/rhid/ca.pem
    # The check presents the certificate and chain in this PEM file to a server that asks for one.
    cert_file: /etc/rhid/client.pem
    # This PEM file holds the private key for `cert_file`.
    key_file: /etc/rhid/client.key
    # The check asks for this name (SNI), and the server's certificate must have it. The default is the target's
    # host, so you usually need it when the target is an address.
    server_name: pay-db.example
    # The check accepts a certificate whatever its issuer and name, so it no longer notices one that clients would
    # refuse for those.
    skip_verify: false
    # The check refuses TLS versions older than this. Lower it only for an old server. (1.0, 1.1, 1.2, 1.3; default
    # 1.2)
    min_version: "1.2"
    # The check also offers cipher suites with RSA key exchange, CBC-SHA256 or 3DES, which some old servers need.
    legacy_ciphers: false
    # rhid raises the alarm `certificate-expiring` when the server's certificate or its chain has fewer days left
    # than this. That moves no service. Set -1 for no warning. (default 14)
    warn_days: 14
  pay-replica:
    type: postgres
    address: "10.9.1.8:5432"
    user: pay
    # The check logs in with the first line of this file as its password.
    password_file: /etc/rhid/pay-db.password
    tls: true
  pool-connections:
    type: tcp-diag
    # With `connections`, the success rate is the share of connections that work. With `segments`, it is the share
    # of TCP segments that need no retransmission. (connections, segments; default connections)
    count: connections
  pool-requests:
    type: capture
    # The check captures on this interface, which must see both directions. Name the bond, bridge or VLAN itself, or
    # `lo` for a local server. (required)
    device: bond0
    # This selects what counts as a failure: an unanswered, refused or reset connection (`connections`), also a
    # plain HTTP request with status 5xx or no answer (`requests`), a retransmission (`segments`), or a zero window
    # from the server (`windows`). (connections, requests, segments, windows; default connections)
    count: requests
    # The check watches one connection in this many, to save processor time. The number must be a power of two, up
    # to 1024. (default 1)
    sample: 8
    # Above this many captured packets a second, the check watches fewer connections, which bounds its cost.
    # (default 5000)
    max_packets: 5000
  pos-tcp:
    type: tcp
    # Use this in place of `send` for binary data. Write hexadecimal digits, with spaces if you like.
    send_hex: "30 00"
    # Use this in place of `expect` for a binary answer. Write hexadecimal digits, with spaces if you like.
    expect_hex: "30 01"
  proxy-process:
    type: process
    # A program of this name must be running. Write it without its directory.
    name: haproxy
    # The process whose ID is in this file must be running. If `name` is set too, the process must have that name.
    pid_file: /run/haproxy.pid
    # At least this many processes with the name must be running. (default 1)
    min: 1
    # Another node takes over as soon as the process exits, without waiting for `fall`. A restart is then a move. A
    # check with `invert` does without this. (default true)
    watch_exit: true
  proxy-unit:
    type: unit
    # The check asks systemd about this unit, such as `haproxy.service`. (required)
    unit: haproxy.service
    # The unit must be in one of these states, as `systemctl is-active` prints them. (active, reloading, inactive,
    # failed, activating, deactivating, maintenance; default active,reloading)
    states: [active, reloading]
    # The check reaches systemd through this D-Bus socket. On a host without a bus, give systemd's own private
    # socket. (default /run/dbus/system_bus_socket)
    socket: /run/dbus/system_bus_socket
  reports-ftp:
    type: ftp
    user: rhid-probe
    # The check logs in with the first line of this file as its password.
    password_file: /etc/rhid/ftp.pw
    # After the login, the check must be able to change to this directory.
    directory: /reports
    # The check fetches up to the first MiB of this file in passive mode, which also tests the data connection.
    file: probe.txt
    tls: explicit
    # The check verifies the server against the authorities in this PEM file. By default it uses those of the
    # system.
    ca_file: /etc/rhid/ca.pem
    # The check presents the certificate and chain in this PEM file to a server that asks for one.
    cert_file: /etc/rhid/client.pem
    # This PEM file holds the private key for `cert_file`.
    key_file: /etc/rhid/client.key
    # The check asks for this name (SNI), and the server's certificate must have it. The default is the target's
    # host, so you usually need it when the target is an address.
    server_name: reports.example
  resolver:
    type: dns
    # The check asks for this name. `{random}` in it becomes a new label in each run, which bypasses caches.
    # (required)
    query: www.bank.example
    # The check asks for records of this type. (A, AAAA, CNAME, MX, NS, PTR, SOA, SRV, TXT; default A)
    record: A
    # The answer must have these records, whose data you write as in a zone file. By default any record passes.
    expect: [10.1.2.3]
    # With `contains`, the answer may have further records besides those in `expect`. With `exact`, it may not.
    # (contains, exact; default contains)
    match: exact
    # The answer must have this response code. (NOERROR, NXDOMAIN, REFUSED; default NOERROR)
    expect_rcode: NOERROR
    # The check sends its query over this protocol. (udp, tcp; default udp)
    transport: udp
    # The answer must have the AA flag, which shows that it comes from the server's own zone and not from a cache.
    authoritative: false
    # The query does not ask for recursion, as suits a server that has the zone itself.
    no_recursion: false
    # The query has the CD flag, which asks a resolver to skip DNSSEC validation.
    no_validation: false
  sign-cert:
    type: tls
    interval: 1m
    fast_interval: 1m
    timeout: 5s
    # The check verifies the server against the authorities in this PEM file. By default it uses those of the
    # system.
    ca_file: /etc/rhid/ca.pem
    # The check presents the certificate and chain in this PEM file to a server that asks for one.
    cert_file: /etc/rhid/client.pem
    # This PEM file holds the private key for `cert_file`.
    key_file: /etc/rhid/client.key
    # The check asks for this name (SNI), and the server's certificate must have it. The default is the target's
    # host, so you usually need it when the target is an address.
    server_name: sign.example
    # The check accepts a certificate whatever its issuer and name, so it no longer notices one that clients would
    # refuse for those.
    skip_verify: false
    # The check refuses TLS versions older than this. Lower it only for an old server. (1.0, 1.1, 1.2, 1.3; default
    # 1.2)
    min_version: "1.2"
    # The check also offers cipher suites with RSA key exchange, CBC-SHA256 or 3DES, which some old servers need.
    legacy_ciphers: false
    # The check is degraded when a certificate has fewer days left than this. Set -1 for no warning. (default 14)
    warn_days: 30
    # The check fails when a certificate has fewer days left than this. By default it fails only once the
    # certificate has expired.
    fail_days: 2
  sign-grpc:
    type: grpc
    address: "10.9.1.3:50051"
    # The check asks for the health of this gRPC service. By default it asks about the server as a whole.
    service: sign.v1.Signer
    # The request has this `:authority`, by which a proxy may route it. The default is `server_name`, or else the
    # target.
    authority: sign.example
    # The check connects with TLS instead of in clear text.
    tls: true
    # The check verifies the server against the authorities in this PEM file. By default it uses those of the
    # system.
    ca_file: /etc/rhid/ca.pem
    # The check presents the certificate and chain in this PEM file to a server that asks for one.
    cert_file: /etc/rhid/client.pem
    # This PEM file holds the private key for `cert_file`.
    key_file: /etc/rhid/client.key
    # The check asks for this name (SNI), and the server's certificate must have it. The default is the target's
    # host, so you usually need it when the target is an address.
    server_name: sign.example
    # The check accepts a certificate whatever its issuer and name, so it no longer notices one that clients would
    # refuse for those.
    skip_verify: false
    # The check refuses TLS versions older than this. Lower it only for an old server. (1.0, 1.1, 1.2, 1.3; default
    # 1.2)
    min_version: "1.2"
    # The check also offers cipher suites with RSA key exchange, CBC-SHA256 or 3DES, which some old servers need.
    legacy_ciphers: false
    # rhid raises the alarm `certificate-expiring` when the server's certificate or its chain has fewer days left
    # than this. That moves no service. Set -1 for no warning. (default 14)
    warn_days: 14
  sign-web:
    type: https
    # The request uses this HTTP method. (default GET)
    method: POST
    # The check requests this path, which may include a query. Choose one that creates no session, because the check
    # keeps no cookies. (default /)
    path: /healthz
    # The request has this `Host` header, which selects a virtual host. The default is the target.
    host: sign.example
    # The request has these additional headers.
    headers:
      X-Probe: rhid
    # The request carries this body, usually with `method: POST`. Give its `Content-Type` in `headers`.
    body: ping
    # The response must have one of these status codes. Ranges are allowed, as in `[200-299, 301]`. (default
    # 200-299)
    expect_status: ["200-299"]
    # This regular expression (RE2) must match within the first 256 KiB of the response's body.
    expect_body: ok
    # The check follows up to five redirects and judges the last response. Otherwise it judges the redirect itself.
    follow_redirects: false
    # The check verifies the server against the authorities in this PEM file. By default it uses those of the
    # system.
    ca_file: /etc/rhid/ca.pem
    # The check presents the certificate and chain in this PEM file to a server that asks for one.
    cert_file: /etc/rhid/client.pem
    # This PEM file holds the private key for `cert_file`.
    key_file: /etc/rhid/client.key
    # The check asks for this name (SNI), and the server's certificate must have it. The default is the target's
    # host, so you usually need it when the target is an address.
    server_name: sign.example
    # The check accepts a certificate whatever its issuer and name, so it no longer notices one that clients would
    # refuse for those.
    skip_verify: false
    # The check refuses TLS versions older than this. Lower it only for an old server. (1.0, 1.1, 1.2, 1.3; default
    # 1.2)
    min_version: "1.2"
    # The check also offers cipher suites with RSA key exchange, CBC-SHA256 or 3DES, which some old servers need.
    legacy_ciphers: false
    # rhid raises the alarm `certificate-expiring` when the server's certificate or its chain has fewer days left
    # than this. That moves no service. Set -1 for no warning. (default 14)
    warn_days: 14
  staff-ldap:
    type: ldap
    address: "10.9.1.7:389"
    # The check binds (logs in) with this distinguished name. By default it does not bind.
    bind_dn: "cn=rhid,dc=bank,dc=example"
    # The check logs in with the first line of this file as its password.
    password_file: /etc/rhid/ldap.pw
    # The check reads this entry, which must exist. With neither this key nor `bind_dn`, it reads the server's root
    # entry (root DSE).
    base: "ou=staff,dc=bank,dc=example"
    # The entry that the check reads must match this LDAP filter. (default (objectClass=*))
    filter: "(objectClass=organizationalUnit)"
    # With `starttls`, the check upgrades a plain connection to TLS. With `ldaps`, it uses TLS from the start. With
    # a password, you must write this key. (none, starttls, ldaps; default none)
    tls: starttls
    # The check verifies the server against the authorities in this PEM file. By default it uses those of the
    # system.
    ca_file: /etc/rhid/ca.pem
    # The check presents the certificate and chain in this PEM file to a server that asks for one.
    cert_file: /etc/rhid/client.pem
    # This PEM file holds the private key for `cert_file`.
    key_file: /etc/rhid/client.key
    # The check asks for this name (SNI), and the server's certificate must have it. The default is the target's
    # host, so you usually need it when the target is an address.
    server_name: ldap.bank.example
    # The check accepts a certificate whatever its issuer and name, so it no longer notices one that clients would
    # refuse for those.
    skip_verify: false
    # The check refuses TLS versions older than this. Lower it only for an old server. (1.0, 1.1, 1.2, 1.3; default
    # 1.2)
    min_version: "1.2"
    # The check also offers cipher suites with RSA key exchange, CBC-SHA256 or 3DES, which some old servers need.
    legacy_ciphers: false
    # rhid raises the alarm `certificate-expiring` when the server's certificate or its chain has fewer days left
    # than this. That moves no service. Set -1 for no warning. (default 14)
    warn_days: 14
  staff-ldap-password:
    type: ldap
    address: "10.9.1.8:389"
    bind_dn: "cn=rhid,dc=bank,dc=example"
    # The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
    password: "<password>"
    tls: starttls
  teller-web:
    type: http
    # The check reaches its target in this VRF (docs/how-to/vrf.md); write `default` for the default one. Without
    # the key, it uses the VRF that has the target's address, or else the node's.
    vrf: default
    # Each connection begins with a PROXY protocol header of this version. Set it if the listener demands one, as
    # with HAProxy's `accept-proxy`. By default no header is sent. (v1, v2)
    proxy_protocol: v2
    # The request uses this HTTP method. (default GET)
    method: POST
    # The check requests this path, which may include a query. Choose one that creates no session, because the check
    # keeps no cookies. (default /)
    path: /healthz
    # The request has this `Host` header, which selects a virtual host. The default is the target.
    host: teller.example
    # The request has these additional headers.
    headers:
      X-Probe: rhid
    # The request carries this body, usually with `method: POST`. Give its `Content-Type` in `headers`.
    body: ping
    # The response must have one of these status codes. Ranges are allowed, as in `[200-299, 301]`. (default
    # 200-299)
    expect_status: ["200-299"]
    # This regular expression (RE2) must match within the first 256 KiB of the response's body.
    expect_body: "ok|degraded"
    # The check follows up to five redirects and judges the last response. Otherwise it judges the redirect itself.
    follow_redirects: false
  tor-1-bfd:
    type: bfd
    interval: 100ms
    fall: 1
    rise: 10
    # The check follows the BFD session with the router of this name, which needs a `bfd` key. It fails on a node
    # that does not have that router. (required)
    router: tor-1
  unionpay-echo:
    type: iso8583
    address: "10.9.1.1:9100"
    tpdu: 6000030000
    encoding: bcd
    mti: "0820"
    code: none
    fields:
      "41": "00000001"
      "42": "000000000000001"
      "60": "00000001301"
    formats:
      "60": n...19
    expect_code: ["00"]
    # Use this in place of `message_header` if the header is binary. Write hexadecimal digits, such as
    # `603100000000`.
    message_header_hex: 603100000000
    bcd_align: left
    # The check normally adds the fields 7 (time) and 11 (trace number). List here those that the server does not
    # accept.
    omit: [7, 11]
  uplink:
    type: interface
    # The interface of this name must be up and have carrier. (required)
    device: eth1
    # The interface must also have these addresses, which you may write with or without a prefix length.
    addresses: [10.1.0.11/24]
  uplink-load:
    type: utilisation
    address: "10.1.0.1:161"
    # This required key names the interface whose traffic counts, on this host or at the SNMP agent. At a router,
    # that is its `ifName` or `ifDescr`.
    device: Gi0/1
    # This required key says what the link carries each second in one direction, such as `200Mbit`. State the rate
    # that you pay for, which is often less than the port's speed.
    capacity: "200Mbit"
    # The check judges the traffic in this direction. With `both`, it judges the busier one. (both, in, out; default
    # both)
    direction: both
    # The check fails while the traffic exceeds this share of the capacity. (default 80%)
    limit: 80%
    # The check is degraded above this share, and clients that were shed return only below it. The default is three
    # quarters of `limit`.
    warn: 60%
    # The traffic is averaged over this time. If a router updates its counters less often, the time between two
    # updates counts. (default 20s)
    average: 20s
    # The check reads its target by SNMPv3 as this user, with AES-128. That also needs `auth_file` and `priv_file`.
    user: rhid
    # The first line of this file is the user's authentication password.
    auth_file: /etc/rhid/snmp.auth
    # The first line of this file is the user's privacy (encryption) password.
    priv_file: /etc/rhid/snmp.priv
    # The user is authenticated with SHA-1 instead of SHA-256, which older routers lack.
    sha1: false
  uplink-load-v2c:
    type: utilisation
    address: "10.1.0.2:161"
    device: Gi0/1
    capacity: "200Mbit"
    # The check reads its target by SNMPv2c, with the first line of this file as the community. Without any SNMP
    # key, it reads this host's own counters, and must have no `address`.
    community_file: /etc/rhid/snmp.community

# Each entry describes a service: its VIPs, its health check, and the nodes that may announce it.
services:
  # Commands, alarms and metrics refer to the service by this name. (required)
  - name: atm
    # This line, in any language, describes the service on the status page and in notifications.
    description: "ATM 自助取款"
    # The active node announces these anycast addresses (/32 or /128) or small prefixes, to which the clients
    # connect. Only a service that is used for DNS steering may have none.
    vips: [10.255.0.10/32, "fd00:255::10/128"]
    # Clients use these TCP ports. The nodes send service probes (docs/reference/path-probes.md) to them, and so
    # find faults that a local health check misses, such as a firewall rule. A service without `ports` and
    # `udp_ports` is never `up` (docs/reference/path-probes.md). If the service has no VIP, they are the ports at
    # which the other sites test the addresses of its DNS names (docs/how-to/dns.md). You may list up to 64 ports,
    # and all are probed. Each costs the active node about four SYNs a second from every other node.
    ports: [443, 8583]
    # Clients use these UDP ports. While path probes are lost, the active node watches the traffic there to decide
    # whether the service still works. You may list up to 64.
    udp_ports: [443]
    # This matters if each VIP is checked separately (docs/reference/configuration.md), by servers at `vip:PORT`.
    # With `all`, the service is up only while all its VIPs pass, and with `any` while one does. With `per-vip`,
    # each VIP fails over by itself. (all, any, per-vip; default all)
    fate: all
    # With `apart`, the IPv4 and IPv6 VIPs fail over separately, each by the `servers` of its own family. With
    # `together`, they are always on the same nodes. (together, apart; default together)
    families: together
    # This allows a VIP that is a larger network than /24, or /48 in IPv6. rhid otherwise refuses one, because it is
    # probably a typing error.
    short_prefixes: false
    # This is the takeover order. The first node is the service's *main node*, and the others take over in turn. A
    # node that is not listed does not serve it. By default all nodes are listed, as `services.main` describes.
    order: [lb-bj-1]
    # This many nodes announce the service at the same time; write a number or `all`. For active/active with ECMP,
    # also set `metric: {step: 0}` and `prepend: 0`, so that their routes are equally good. (default 1)
    announcers: 1
    # With `cluster`, `services.announcers` counts the active nodes of the whole cluster. With `site`, each site has
    # that many. Choose `site` if all sites may serve at once, and clients should reach the one that their routers
    # prefer. (cluster, site; default cluster)
    scope: cluster
    # When services compete for the `nodes.capacity` of a node, the one with the higher number is placed first. The
    # default is 0. Unlike VRRP's priority, this does not rank nodes: `services.order` does that.
    priority: 10
    # With `bgp`, rhid announces the VIPs over its own BGP sessions. With `kernel`, it installs kernel routes for
    # FRR or BIRD to redistribute. (bgp, kernel; default bgp)
    via: [bgp]
    # The health check runs against each of these servers, and the service is up while enough of them pass.
    servers:
      # Write each server as `address:port`, or as a mapping if it needs a weight or is a backup. `self` stands for
      # the node's own address. (required)
      addresses:
        - "10.9.1.1:9100"
        # This is the server's `address:port`, or only its address for a check that needs no port. `self` stands for the
        # node's own address. (required)
        - address: "10.9.1.2:9100"
          # The server counts this much towards `services.servers.min_healthy`. (default 1)
          weight: 2
          # The server counts only while too few of the others are up. The service is then degraded.
          backup: false
        - address: "10.9.1.3:9100"
          backup: true
      # The service is up while the weights of its healthy servers add up to this number, or to this percentage of the
      # total. (default 1)
      min_healthy: 1
      # After a failure, the service needs this much healthy weight to come up again. The default is `min_healthy`; a
      # higher value keeps it from flapping at the threshold.
      recover_healthy: 2
      # A recovered server counts only when it has been up for this long. Match it to HAProxy's `slowstart`. By
      # default it counts at once.
      slow_start: 10s
    # This health check decides whether a node can serve the service. Let it test the node's own load balancer, or a
    # dead one keeps its route. (required)
    check:
      # The composition is up while all these members are up. Each member is the name of a check, or a further
      # composition.
      all:
        - atm-tcp
        # The composition is up while at least one of these members is up.
        - any: [branch-link, uplink]
        # The composition is up while this number or percentage of the members in `of` are up.
        - at_least: 1
          # These are the members that `at_least` counts.
          of: [core-route, node-load]
        # This gives each member a weight, and judges by the share of the total weight that is up.
        - score:
            # The composition comes up when its passing members have at least this percentage of the total weight.
            # (required)
            up: 70
            # The composition goes down below this percentage. Between `down` and `up` it keeps its state, so that it does
            # not flap. (required)
            down: 40
            # These are the members, each with its weight. (required)
            of:
              # This is the name of a health check, or a further composition. (required)
              - check: branch-link
                # The member adds this much to the score while it is up. (default 1)
                weight: 2
              - check: uplink
              - check: own-script
    # This decides what happens when the health check passes with a warning, such as high latency. `alarm` only
    # reports it, `standby` moves the service if a healthy node is left, and `down` treats it as a failure. A server
    # that is only full keeps its route in any case, because the load would follow it. (alarm, standby, down;
    # default alarm)
    degraded: alarm
    # Set this if only one node passes the health check at a time, as with a database's primary. rhid then does not
    # report the failing check of the other nodes as a fault.
    exclusive: false
    # This says whether and when a recovered node takes the service back, which VRRP calls preemption.
    failback:
      # By default, a recovered node takes the service back after `delay`, but waits for as long as that would reset a
      # connection that is older than half a minute. With `auto`, it does not wait for connections. With `manual`, it
      # waits for `rhid failback`. With `never`, which is keepalived's `nopreempt`, the service stays until you switch
      # it. (auto, manual, never)
      mode: auto
      # A recovered node must stay healthy for this long before it takes the service back by itself. This wait is
      # called the *hold-down*. (default 60s)
      delay: 1m
      # Traffic returns to the recovered node in steps of 10 % over this time, instead of all at once. That needs BGP,
      # and routers that weight their routes (docs/how-to/groups.md). With 0, there are no steps.
      ramp: 0s
    # This decides what happens when the health check fails on every node. `withdraw` removes the route. `keep`
    # leaves the last route in place at the worst rank, in case the check is wrong. `announce` also lets a failed
    # node start to announce if no node does. The default is `withdraw` for a single node, and in a few other cases
    # (docs/reference/failure-cases.md). (withdraw, keep, announce; default keep)
    all_down: keep
    # This keeps a node that fails again and again on standby, so that clients are not moved back and forth.
    damping:
      # Each failure adds this much to the node's penalty. Set 0 to turn damping off. (default 1000)
      penalty: 1000
      # A node whose penalty reaches this value is held down, even when it is healthy again. With the defaults, two
      # failures in quick succession do that. (default 1500)
      suppress: 1500
      # The node may take the service back once its penalty has fallen below this value. (default 750)
      reuse: 750
      # The penalty halves in this time, so a longer one holds a flapping node down for longer. (default 15m)
      half_life: 15m
    # This turns a route's rank into its MED for BGP, or into the metric of its kernel route.
    metric:
      # The best route, of rank 0, has this metric. (default 100)
      base: 100
      # Each further rank adds this much. Set 0 if several active nodes should share the traffic by ECMP. (default
      # 100)
      step: 100
    # For each rank above 0, rhid adds its AS number to the path this many more times. Unlike the MED, that also
    # ranks the routes beyond the neighbouring AS. The default is 1 with eBGP; iBGP carries no prepends.
    prepend: 1
    # Routes to iBGP neighbours have this local preference. Routers compare it before the AS path and the MED. With
    # 0, rhid leaves it out.
    local_preference: 200
    # The service's routes carry these communities, for the routers' policies to match. Write a standard one as
    # `65000:100`, a large one as `65000:1:2`, or a well-known name such as `no-export`.
    communities: ["65010:100", "65010:1000:1", no-export]
    # This ranks the nodes by numbers that failing checks can lower, as keepalived's priorities and weights do. It
    # takes precedence over `services.order`.
    preference:
      # This gives each node its preference, from 1 to 254. A node that is not listed has 100. (required)
      nodes:
        lb-bj-1: 150
      # While a check or composition named here fails on a node, its number is subtracted from that node's preference.
      # That can move the service, but never withdraws it.
      penalties:
        own-script: 20
    # For each node named here, this service advertises the given Mbit/s instead of `nodes.link_bandwidth`. With 0
    # it advertises none.
    link_bandwidth:
      lb-bj-1: 25000
    # After a move, the new active node forwards established TCP connections (docs/how-to/connections.md) to the
    # node that has them. By default it does so between the nodes of one LAN, wherever rhid has proved that it
    # works. `true` also keeps the connections between sites, and raises an alarm where that fails. With `false`,
    # every move resets them.
    keep_connections: true
    # Connections that are still forwarded this long after a move are reset. The default is 24 hours.
    keep_connections_for: 24h
    # This overrides the top-level `vip` section for this service.
    vip:
      # This says when the service's VIPs are local on a host, in place of `vip.bind`. (announcing, always, never)
      bind: announcing
      # This says how the service's VIPs are made local, by an address on `lo` or by a local route (AnyIP), in place
      # of `vip.mode`. (auto, address, anyip)
      mode: auto
      # This says how long the service's VIPs stay local after a withdrawal, in place of `vip.linger`.
      linger: 3s
  - name: branch
    vips: [10.255.0.11/32]
    order: [lb-bj-1]
    # This names the node that normally serves the service, if you do not want to write a whole `services.order`.
    # The other nodes of its site come next, and then the rest. Without either key, a hash of the names spreads the
    # services over the nodes.
    main: lb-bj-1
    via: [bgp]
    check:
      type: icmp
      address: 10.1.0.1

# Each entry names a set of services that can be moved together (docs/how-to/groups.md).
groups:
  # Commands refer to the group by this name, as `group:NAME`. (required)
  - name: payments
    # These services are the members of the group. (required)
    services: [atm, branch]
    # With `site`, rhid keeps all members active in one site, so that calls between them do not cross sites. With
    # `none`, each fails over by itself. (none, site; default none)
    colocate: site
    # A colocated group prefers these sites, the best first. By default it follows the `order` of its first member.
    sites: [beijing]
    # While this named health check or composition fails on a node, all members move off that node.
    check: pay-db
    # With `standby`, a node that fails the group's check still serves if no better node is left. With `down`, it
    # withdraws the members at once. (standby, down; default standby)
    effect: standby

# BGP sessions, VIPs, path probes and health checks use this Linux VRF (docs/how-to/vrf.md) instead of the
# default one. Create the device before rhid starts.
vrf: default

# A change that removes a service, VIP, node or DNS name needs `--yes`, so that an outdated or mistyped file
# cannot withdraw services. The value in the running configuration decides, so turning this off needs `--yes`
# too. (default true)
confirm_removals: true

# This section tunes the tunnel between the nodes (docs/how-to/connections.md) that `services.keep_connections`
# uses. You need it only if a default collides with something else on the hosts.
forwarding:
  # The nodes forward connections to each other by VXLAN on this UDP port. It must be the same on every node.
  # (default 4151)
  port: 4151
  # The tunnel has this VXLAN network identifier. Change it if another tunnel on the hosts uses the same one.
  # (default 151)
  vni: 151
  # rhid uses this bit of the kernel's packet mark, and the next higher one. Change it if your firewall or policy
  # routing uses them. (default 24)
  mark_bit: 24

# This section turns on DNS steering (docs/how-to/dns.md) (GSLB), in which `rhid dns` answers each client with
# the address of a healthy site.
dns:
  # `rhid dns` answers on these IP addresses and ports, over UDP and TCP. `self` stands for the node's own
  # address. (default self:53)
  listen: ["self:53"]
  # `rhid dns` is a separate process, and gets its answers from the daemon through this unix socket. (default
  # /run/rhid/dns.sock)
  socket: /run/rhid/dns.sock
  # A name server that has not heard from its daemon for this long fails the query for `_health.ZONE`. It also
  # answers SERVFAIL while another of the zone's name servers is healthy, so that resolvers ask that one. (default
  # 10s)
  stale_after: 10s
  # The name server keeps at most this many TCP connections open. (default 1024)
  tcp_connections: 1024
  # This limits the responses over UDP, so that forged queries cannot make the server flood a third party.
  rate_limit:
    # One network (/24, or /56 in IPv6) gets at most this many similar responses a second. Set 0 for no limit.
    # (default 1000)
    per_second: 1000
    # Of the responses beyond the limit, one in this many is sent truncated, so that a real resolver can retry over
    # TCP. With 0, all are dropped. (default 2)
    slip: 2
    # Resolvers in these networks are never limited. List your own here.
    exempt: [10.1.53.0/24]
  # This sets the pace at which a busy site or link sends clients elsewhere (docs/how-to/dns-load.md), which is
  # called *shedding*.
  shed:
    # Each step moves this share of a site's clients away, or back. (default 10%)
    step: 10%
    # The load must stay busy or low for this long before the next step, and at least for the name's TTL. A step
    # needs one TTL to take effect. Leave time to measure that effect, or rhid sheds too much. (default 30s)
    every: 30s
    # A busy site or link sheds at most this share of its clients. (default 50%)
    max: 50%
  # For this long after a link or an unreachable address (docs/how-to/dns.md) has recovered, its answers are given
  # out only if no better one is left. That keeps clients off a flapping link. (default 60s)
  link_hold_down: 1m
  # This tunes how the sites measure their round trips to resolvers, for names that have `latency` in
  # `dns.zones.names.prefer`.
  latency:
    # These entries give latency probes their source addresses, so that each ISP's link is measured separately. By
    # default each site measures over its default route.
    sources:
      # The nodes of this site send the latency probes. (required)
      - site: beijing
        # The result applies to the answers that name this link. By default it applies to those of the site's answers
        # that have no entry of their own.
        link: core
        # Each node sends from the first of these addresses that it has in the resolver's address family. List the
        # nodes' own addresses and no shared VIP, so that replies return to the sender. (required)
        addresses: [203.0.113.11]
    # If this is set, rhid measures only resolvers within these prefixes. A resolver must normally prove that its
    # address is not forged, but need not if its prefix here is no wider than /24 or /48.
    allow: [0.0.0.0/0]
    # rhid never measures resolvers within these prefixes, even if `allow` has them. List public resolvers that may
    # be far from their clients.
    deny: [10.0.0.0/8]
    # All nodes together send at most this many latency probes a second. (default 500)
    rate: 500
    # rhid measures this many of the busiest resolver networks (/24 or /48). (default 500)
    max_resolvers: 500
    # A new round of measurements begins this often, or later if `rate` does not allow it. (default 5s)
    interval: 5s
    # This many rounds must agree before a resolver is sent to another site, so that one slow reply moves nobody.
    # (default 5)
    rounds: 5
    # A site counts as faster only if its round trip is shorter by this share, and also by `min_margin`. (default
    # 25%)
    margin: 25%
    # Round trips that differ by less than this count as equal. (default 5ms)
    min_margin: 5ms
  # This names the files that give each client network's region and ISP. Without them, rhid cannot steer by
  # either, and the weights decide.
  clients:
    # This CSV file has a line for each client network, with its prefix, region and ISP.
    file: /etc/rhid/clients.csv
    # rhid reads the regions or ISPs from this MaxMind database instead of `file`.
    mmdb: ""
    # This says which column of `file` holds what, if rhid cannot tell from the headers.
    columns:
      # This column holds the network as a prefix, a range or a single address.
      prefix: ip
      # This column holds the netmask or prefix length, if the `prefix` column has only an address.
      mask: netmask
      # This column holds the region. If you name only `isp`, rhid reads no region from the file.
      region: province
      # This column holds the ISP. If you name only `region`, rhid reads no ISP from the file.
      isp: operator
    # Use this to combine several sources. A client's region and its ISP each come from the first file that has
    # them, so put your exceptions first.
    files:
      # This is a CSV file, or a plain list with one prefix or address range on each line.
      - file: /etc/rhid/chinanet.txt
        # This says which column of `file` holds what, if rhid cannot tell from the headers.
        columns:
          # This column holds the first address of a range. Use it with `end`, in place of `prefix`.
          start: 1
          # This column holds the last address of the range that begins at `start`.
          end: 2
        # Every network in `file` belongs to this region. Use it for a list that has no such column.
        region: north
        # Every network in `file` belongs to this ISP. Use it for a list that has no such column.
        isp: telecom
      # This is a MaxMind database with the City, Country, ISP, ASN or Enterprise layout.
      - mmdb: /etc/rhid/asn.mmdb
    # For each region in `dns.regions`, list what the files call its parts, as in `north: [CN-BJ, CN-HE]`.
    region_labels:
      north: [CN-BJ]
    # For each ISP that the answers name, list what the files call it, as in `telecom: [AS4134]`.
    isp_labels:
      telecom: [AS4134]
  # For each region, list the sites that should serve its clients, the nearest first.
  regions:
    north: [beijing]
  # rhid is the authoritative server of these zones. `rhid config delegation` prints the records for their parent
  # zones. (required)
  zones:
    # This is the zone's domain name, such as `gslb.bank.example`. (required)
    - zone: gslb.bank.example
      # For each name server of the zone, list the addresses at which resolvers reach it. Its name is relative to the
      # zone, unless it ends with a dot. (required)
      nameservers:
        ns1: [203.0.113.53]
      # rhid chooses the addresses of these names for each client, by health and location. (required)
      names:
        # The name is relative to the zone. `@` is the zone itself, and `*.app` stands for the names below `app`.
        # (required)
        - name: ebank
          # Resolvers may cache an answer for this long, so clients can go on trying a failed site for about the same
          # time. (default 30s)
          ttl: 30s
          # A site counts as healthy for this name only while it can serve all these services. A service applies only to
          # the sites that have a node in its `order`.
          services: [atm]
          # A failure of these services does not take a site out of the answers. It only lowers the site's score, for
          # `dns.zones.names.shed.below_score`.
          optional_services: [branch]
          # These criteria choose among the healthy answers, the most important first. With `[isp, region]`, the clients
          # of a failed link stay with their ISP and go to another site. (region, isp, latency; default region,isp)
          prefer: [region, isp]
          # This share of the clients is sent to their second-best site, so that a fault on that path shows before you
          # need it. By default there is none.
          trickle: 1%
          # rhid chooses among these addresses. A name needs them unless it has `backup_of`.
          answers:
            # Clients that get this answer connect to this IPv4 or IPv6 address. (required)
            - address: 203.0.113.10
              # This site serves the address, so its health decides whether the answer is given. (required)
              site: beijing
              # Clients of this ISP prefer the answer. Spell it as the client files do, or as in `dns.clients.isp_labels`.
              isp: telecom
              # rhid avoids the answer while this link, of the site or of its nodes, is down.
              link: core
              # Equally good answers share the client networks in proportion to their weights. An answer with weight 0 is a
              # standby. (default 1)
              weight: 70
          # A response has up to this many addresses, the best first, so that a client can try another by itself. Raise it
          # only if every site may take any client, because resolvers reorder addresses, and each then gets a similar part
          # of the clients. (default 1)
          max_addresses: 1
          # This lets the name send a share of its clients away from a busy link or a weakened site. By default the name
          # never sheds.
          shed:
            # The name sheds clients from an answer while the `load` check of that answer's link fails.
            links: false
            # The name sheds clients from a site while its score is below this, which needs `optional_services`. With 0, the
            # default, the score moves nobody.
            below_score: 75
            # Clients return to a site once its score has reached this. It must be at least `below_score`, and a gap between
            # them keeps clients from going back and forth. (default 100)
            resume_score: 100
        - name: ebank2
          prefer: [region, isp]
          # This makes the name a fallback for another name. Each client gets an address of that name in a different site
          # than its usual one.
          backup_of: ebank
      # These static records are the same for all clients. You may need them to have certificates issued.
      records:
        # The name is relative to the zone, and `@` is the zone itself. It may also be one of the steered names.
        # (required)
        - name: ebank
          # Resolvers may cache these records for this long. (default 5m)
          ttl: 1h
          # Each item is the plain text of one TXT record.
          txt: ["v=spf1 -all"]
          # Each item is a CAA record, which says who may issue certificates, as in `0 issue ca.example`.
          caa: ["0 issue ca.example"]
          # Each item is an MX record with a preference and a host, as in `10 mail.bank.example.`.
          mx: ["0 ."]
        - name: "_acme-challenge.ebank"
          # The name is an alias of this one, and can then have no other record.
          cname: ebank.acme.bank.example.
        - name: "_https._tcp"
          # Each item is an SRV record with a priority, weight, port and host, as in `0 5 443 ebank`.
          srv: ["0 5 443 ebank"]
