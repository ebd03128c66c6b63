# Two sites with one uplink each. The node at their other end is their router, the resolver and the clients.
name: shedding
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.ip_unprivileged_port_start: 53
  nodes:
    bj:
      binds: &site-binds
        - ../../../../../bin/rhid:/usr/bin/rhid:ro
        - rhid.yaml:/etc/rhid/rhid.yaml:ro
      exec: [ip addr add 10.0.0.1/30 dev eth9, ip addr add 203.0.113.10/24 dev eth1]
    sh:
      binds: *site-binds
      exec: [ip addr add 10.0.0.2/30 dev eth9, ip addr add 198.51.100.10/24 dev eth1]
    internet:
      exec: [ip addr add 203.0.113.1/24 dev eth1, ip addr add 198.51.100.1/24 dev eth2]
  links:
    - endpoints: [bj:eth9, sh:eth9]
    - endpoints: [bj:eth1, internet:eth1]
    - endpoints: [sh:eth1, internet:eth2]
