# Two sites and three resolvers. Each resolver reaches each site through a wire of its own, which the test delays.
name: latency
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    privileged: false
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.ip_unprivileged_port_start: 53
  nodes:
    bj:
      binds: &site-binds
        - ../../../../../bin/rhid:/usr/bin/rhid:ro
        - rhid.yaml:/etc/rhid/rhid.yaml:ro
        - clients.csv:/etc/rhid/clients.csv:ro
        - ../../../../../lab/containerlab/gslb/gossip.keys:/etc/rhid/gossip.keys.lab:ro
      exec:
        - ip addr add 10.0.0.1/30 dev eth1
        - ip addr add 10.1.1.1/30 dev eth2
        - ip addr add 10.1.2.1/30 dev eth3
        - ip addr add 203.0.113.53/32 dev lo
        - ip addr add 203.0.113.11/32 dev lo
        - ip route add 100.66.0.0/24 via 10.1.1.2
        - ip route add 100.98.0.0/24 via 10.1.2.2
        - ip addr add 10.1.3.1/30 dev eth4
        - ip route add 100.66.1.0/24 via 10.1.3.2
        - install -m 600 /etc/rhid/gossip.keys.lab /etc/rhid/gossip.keys
    sh:
      binds: *site-binds
      exec:
        - ip addr add 10.0.0.2/30 dev eth1
        - ip addr add 10.2.1.1/30 dev eth2
        - ip addr add 10.2.2.1/30 dev eth3
        - ip addr add 198.51.100.53/32 dev lo
        - ip addr add 198.51.100.11/32 dev lo
        - ip route add 100.66.0.0/24 via 10.2.1.2
        - ip route add 100.98.0.0/24 via 10.2.2.2
        - ip addr add 10.2.3.1/30 dev eth4
        - ip route add 100.66.1.0/24 via 10.2.3.2
        - install -m 600 /etc/rhid/gossip.keys.lab /etc/rhid/gossip.keys
    # The resolvers have routes only to the name servers and to the configured source addresses.
    unbound:
      binds: [unbound.conf:/etc/unbound/lab.conf:ro]
      exec:
        - ip addr add 10.1.1.2/30 dev eth1 noprefixroute
        - ip addr add 10.2.1.2/30 dev eth2 noprefixroute
        - ip addr add 100.66.0.53/32 dev lo
        - ip route add 203.0.113.0/24 via 10.1.1.1 dev eth1 onlink src 100.66.0.53
        - ip route add 198.51.100.0/24 via 10.2.1.1 dev eth2 onlink src 100.66.0.53
    bind:
      binds: [named.conf:/etc/bind/lab.conf:ro]
      exec:
        - ip addr add 10.1.2.2/30 dev eth1 noprefixroute
        - ip addr add 10.2.2.2/30 dev eth2 noprefixroute
        - ip addr add 100.98.0.53/32 dev lo
        - ip route add 203.0.113.0/24 via 10.1.2.1 dev eth1 onlink src 100.98.0.53
        - ip route add 198.51.100.0/24 via 10.2.2.1 dev eth2 onlink src 100.98.0.53
    pdns:
      binds: [recursor.conf:/etc/powerdns/recursor.conf:ro]
      exec:
        - ip addr add 10.1.3.2/30 dev eth1 noprefixroute
        - ip addr add 10.2.3.2/30 dev eth2 noprefixroute
        - ip addr add 100.66.1.53/32 dev lo
        - ip route add 203.0.113.0/24 via 10.1.3.1 dev eth1 onlink src 100.66.1.53
        - ip route add 198.51.100.0/24 via 10.2.3.1 dev eth2 onlink src 100.66.1.53
    pdns-bj: {}
    pdns-sh: {}
    unbound-bj: {}
    unbound-sh: {}
    bind-bj: {}
    bind-sh: {}
  links:
    - endpoints: ["bj:eth1", "sh:eth1"]
    - endpoints: ["bj:eth2", "unbound-bj:eth1"]
    - endpoints: ["unbound-bj:eth2", "unbound:eth1"]
    - endpoints: ["sh:eth2", "unbound-sh:eth1"]
    - endpoints: ["unbound-sh:eth2", "unbound:eth2"]
    - endpoints: ["bj:eth3", "bind-bj:eth1"]
    - endpoints: ["bind-bj:eth2", "bind:eth1"]
    - endpoints: ["sh:eth3", "bind-sh:eth1"]
    - endpoints: ["bind-sh:eth2", "bind:eth2"]
    - endpoints: ["bj:eth4", "pdns-bj:eth1"]
    - endpoints: ["pdns-bj:eth2", "pdns:eth1"]
    - endpoints: ["sh:eth4", "pdns-sh:eth1"]
    - endpoints: ["pdns-sh:eth2", "pdns:eth2"]
