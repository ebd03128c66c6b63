# Two dual-stack sites whose routers peer directly. The client and the servers hang on router-b. Every link has an MTU of 1500.
name: terminals
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.conf.all.arp_ignore: 1 # as the package sets these two
      net.ipv4.conf.all.arp_announce: 2
  nodes:
    a1:
      exec:
        - ip addr add 10.1.0.11/24 dev eth1
        - ip addr add fd00:1::11/64 dev eth1 nodad
        - ip route add default via 10.1.0.1
        - ip route add default via fd00:1::1
    a2:
      exec:
        - ip addr add 10.1.0.12/24 dev eth1
        - ip addr add fd00:1::12/64 dev eth1 nodad
        - ip route add default via 10.1.0.1
        - ip route add default via fd00:1::1
    b1:
      exec:
        - ip addr add 10.2.0.11/24 dev eth1
        - ip addr add fd00:2::11/64 dev eth1 nodad
        - ip route add default via 10.2.0.1
        - ip route add default via fd00:2::1
    client:
      exec:
        - ip addr add 10.3.0.2/24 dev eth1
        - ip addr add fd00:3::2/64 dev eth1 nodad
        - ip route add default via 10.3.0.1
        - ip route add default via fd00:3::1
    servers:
      exec: [ip addr add 10.4.0.2/24 dev eth1, ip route add default via 10.4.0.1]
    router-a:
      sysctls: &router
        net.ipv4.ip_forward: 1
        net.ipv6.conf.all.forwarding: 1
        net.ipv4.conf.all.send_redirects: 0
        net.ipv4.conf.default.send_redirects: 0
      exec:
        - ip link add lan type bridge
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip link set lan up
        - ip addr add 10.1.0.1/24 dev lan
        - ip addr add fd00:1::1/64 dev lan nodad
        - ip addr add 10.0.0.1/30 dev wan
        - ip addr add fd00::1/64 dev wan nodad
        - ip route add default via 10.0.0.2
        - ip route add default via fd00::2
    router-b:
      sysctls: *router
      exec:
        - ip link add lan type bridge
        - ip link set eth1 master lan
        - ip link set lan up
        - ip addr add 10.2.0.1/24 dev lan
        - ip addr add fd00:2::1/64 dev lan nodad
        - ip addr add 10.0.0.2/30 dev wan
        - ip addr add fd00::2/64 dev wan nodad
        - ip addr add 10.3.0.1/24 dev eth2
        - ip addr add fd00:3::1/64 dev eth2 nodad
        - ip addr add 10.4.0.1/24 dev eth3
        - ip route add 10.1.0.0/24 via 10.0.0.1
        - ip route add fd00:1::/64 via fd00::1
  links:
    - {endpoints: ["a1:eth1", "router-a:eth1"], mtu: 1500}
    - {endpoints: ["a2:eth1", "router-a:eth2"], mtu: 1500}
    - {endpoints: ["b1:eth1", "router-b:eth1"], mtu: 1500}
    - {endpoints: ["router-a:wan", "router-b:wan"], mtu: 1500}
    - {endpoints: ["client:eth1", "router-b:eth2"], mtu: 1500}
    - {endpoints: ["servers:eth1", "router-b:eth3"], mtu: 1500}
