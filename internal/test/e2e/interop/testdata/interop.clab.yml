# Two rhid nodes and a branch around one router. Gossip has its own link.
name: interop
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    privileged: false
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    binds: ["../../../../bin/rhid:/usr/bin/rhid:ro"]
    sysctls:
      net.ipv4.ip_forward: 1
      net.ipv4.conf.all.arp_ignore: 1
      net.ipv4.conf.all.arp_announce: 2
      net.ipv4.conf.all.rp_filter: 0
      net.ipv4.conf.default.rp_filter: 0
      net.ipv6.conf.all.accept_dad: 0
      net.ipv6.conf.default.accept_dad: 0
      net.ipv6.conf.all.forwarding: 1
  nodes:
    a:
      exec:
        - ip addr add 10.1.1.1/30 dev eth1
        - ip addr add fd00:1:1::1/64 dev eth1
        - ip addr add 10.7.0.1/24 dev eth2
        - ip route add default via 10.1.1.2
        - ip route add default via fd00:1:1::2
    b:
      exec:
        - ip addr add 10.1.2.1/30 dev eth1
        - ip addr add fd00:1:2::1/64 dev eth1
        - ip addr add 10.7.0.2/24 dev eth2
        - ip route add default via 10.1.2.2
        - ip route add default via fd00:1:2::2
    router:
      exec:
        - ip addr add 10.1.1.2/30 dev eth1
        - ip addr add fd00:1:1::2/64 dev eth1
        - ip addr add 10.1.2.2/30 dev eth2
        - ip addr add fd00:1:2::2/64 dev eth2
        - ip addr add 10.2.0.1/30 dev eth3
        - ip addr add fd00:2::1/64 dev eth3
    branch:
      exec:
        - ip addr add 10.2.0.2/30 dev eth1
        - ip addr add fd00:2::2/64 dev eth1
        - ip route add default via 10.2.0.1
        - ip route add default via fd00:2::1
  links:
    - endpoints: ["a:eth1", "router:eth1"]
    - endpoints: ["b:eth1", "router:eth2"]
    - endpoints: ["branch:eth1", "router:eth3"]
    - endpoints: ["a:eth2", "b:eth2"]
