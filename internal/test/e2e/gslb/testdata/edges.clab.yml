# Two sites for DNS steering alone. Each has one node behind an edge router, and a private line carries the gossip.
name: edges
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.ip_forward: 1
      net.ipv6.conf.all.forwarding: 1
      net.ipv4.ip_unprivileged_port_start: 53
  nodes:
    bj:
      binds: &site-binds
        - ../../../../../bin/rhid:/usr/bin/rhid:ro
        - edges.yaml:/etc/rhid/rhid.yaml:ro
      exec:
        - ip addr add 10.0.0.1/30 dev eth9
        - ip addr add 203.0.113.10/24 dev eth1
        - ip addr add 203.0.113.53/24 dev eth1
        - ip addr add 2001:db8:1::10/64 dev eth1 nodad
        - ip route replace default via 203.0.113.1
        - ip -6 route replace default via 2001:db8:1::1
    sh:
      binds: *site-binds
      exec:
        - ip addr add 10.0.0.2/30 dev eth9
        - ip addr add 198.51.100.10/24 dev eth1
        - ip addr add 198.51.100.53/24 dev eth1
        - ip addr add 2001:db8:2::10/64 dev eth1 nodad
        - ip route replace default via 198.51.100.1
        - ip -6 route replace default via 2001:db8:2::1
    edge-bj:
      exec:
        - ip addr add 203.0.113.1/24 dev eth1
        - ip addr add 2001:db8:1::1/64 dev eth1 nodad
        - ip addr add 100.64.1.2/30 dev eth2
        - ip addr add 2001:db8:f:1::2/64 dev eth2 nodad
        - ip route replace default via 100.64.1.1
        - ip -6 route replace default via 2001:db8:f:1::1
    edge-sh:
      exec:
        - ip addr add 198.51.100.1/24 dev eth1
        - ip addr add 2001:db8:2::1/64 dev eth1 nodad
        - ip addr add 100.64.2.2/30 dev eth2
        - ip addr add 2001:db8:f:2::2/64 dev eth2 nodad
        - ip route replace default via 100.64.2.1
        - ip -6 route replace default via 2001:db8:f:2::1
    internet:
      exec:
        - ip addr add 100.64.1.1/30 dev eth1
        - ip addr add 2001:db8:f:1::1/64 dev eth1 nodad
        - ip addr add 100.64.2.1/30 dev eth2
        - ip addr add 2001:db8:f:2::1/64 dev eth2 nodad
        - ip route add 203.0.113.0/24 via 100.64.1.2
        - ip route add 198.51.100.0/24 via 100.64.2.2
        - ip -6 route add 2001:db8:1::/48 via 2001:db8:f:1::2
        - ip -6 route add 2001:db8:2::/48 via 2001:db8:f:2::2
        - ip route replace unreachable default # nothing leaves the lab
  links:
    - endpoints: [bj:eth9, sh:eth9]
    - endpoints: [bj:eth1, edge-bj:eth1]
    - endpoints: [sh:eth1, edge-sh:eth1]
    - endpoints: [edge-bj:eth2, internet:eth1]
    - endpoints: [edge-sh:eth2, internet:eth2]
