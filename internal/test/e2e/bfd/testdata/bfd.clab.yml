# A host with rhid beside an FRR and a BIRD router, each on a link of its own
# and once more behind another router.
name: bfd
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    privileged: false
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv6.conf.all.disable_ipv6: 0
      net.ipv6.conf.default.disable_ipv6: 0
      net.ipv6.conf.all.accept_dad: 0 # addresses are usable at once
      net.ipv6.conf.default.accept_dad: 0
  nodes:
    host:
      sysctls:
        net.ipv4.conf.all.arp_ignore: 1
        net.ipv4.conf.all.arp_announce: 2
      binds: [../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.1.1.1/30 dev eth1
        - ip addr add fd00:1::1/64 dev eth1
        - ip addr add 10.1.2.1/30 dev eth2
        - ip addr add fd00:2::1/64 dev eth2
        - ip addr add 10.1.3.1/30 dev eth3
        - ip addr add fd00:3::1/64 dev eth3
        - ip route add 10.1.4.0/30 via 10.1.3.2
        - ip route add 10.1.5.0/30 via 10.1.3.2
        - ip route add fd00:4::/64 via fd00:3::2
        - ip route add fd00:5::/64 via fd00:3::2
    mid:
      sysctls:
        net.ipv4.ip_forward: 1
        net.ipv6.conf.all.forwarding: 1
      exec:
        - ip addr add 10.1.3.2/30 dev eth1
        - ip addr add fd00:3::2/64 dev eth1
        - ip addr add 10.1.4.1/30 dev eth2
        - ip addr add fd00:4::1/64 dev eth2
        - ip addr add 10.1.5.1/30 dev eth3
        - ip addr add fd00:5::1/64 dev eth3
    frr:
      exec:
        - ip addr add 10.1.1.2/30 dev eth1
        - ip addr add fd00:1::2/64 dev eth1
        - ip addr add 10.1.4.2/30 dev eth2
        - ip addr add fd00:4::2/64 dev eth2
        - ip route add 10.1.3.0/30 via 10.1.4.1
        - ip route add fd00:3::/64 via fd00:4::1
    bird:
      exec:
        - ip addr add 10.1.2.2/30 dev eth1
        - ip addr add fd00:2::2/64 dev eth1
        - ip addr add 10.1.5.2/30 dev eth2
        - ip addr add fd00:5::2/64 dev eth2
        - ip route add 10.1.3.0/30 via 10.1.5.1
        - ip route add fd00:3::/64 via fd00:5::1
  links:
    - endpoints: ["host:eth1", "frr:eth1"]
    - endpoints: ["host:eth2", "bird:eth1"]
    - endpoints: ["host:eth3", "mid:eth1"]
    - endpoints: ["mid:eth2", "frr:eth2"]
    - endpoints: ["mid:eth3", "bird:eth2"]
