# A pair of hosts with a management link, eth2, behind two OSPF routers. The operator is at 10.8.9.5 and fd00:8:9::5.
# OSPF carries these subnets too, but leads to the branch with them, where nobody answers.
# lb-1 has static routes through its management link, and lb-2 has its default routes there.
name: guest
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.ip_forward: 0
      net.ipv4.conf.all.rp_filter: 0
      net.ipv4.conf.default.rp_filter: 0
      net.ipv4.conf.all.arp_ignore: 1 # as the package sets them
      net.ipv4.conf.all.arp_announce: 2
      net.ipv6.conf.all.accept_dad: 0
      net.ipv6.conf.default.accept_dad: 0
  nodes:
    lb-1:
      exec:
        - ip addr add 10.1.0.11/24 dev eth1
        - ip addr add fd00:1::11/64 dev eth1
        - ip addr add 10.7.0.11/24 dev eth2
        - ip addr add fd00:7::11/64 dev eth2
        - ip route add default via 10.1.0.1
        - ip route add default via fd00:1::1
        - ip route add 10.8.0.0/16 via 10.7.0.1
        - ip route add fd00:8::/32 via fd00:7::1
    lb-2:
      exec:
        - ip addr add 10.1.0.12/24 dev eth1
        - ip addr add fd00:1::12/64 dev eth1
        - ip addr add 10.7.0.12/24 dev eth2
        - ip addr add fd00:7::12/64 dev eth2
        - ip route add default via 10.7.0.1 metric 100
        - ip route add default via fd00:7::1
        - ip route add default via 10.1.0.1 metric 200
        - ip route add 10.0.0.0/14 via 10.1.0.1
    operator:
      exec:
        - ip link add management up type bridge mcast_snooping 0
        - ip link set eth1 master management
        - ip link set eth2 master management
        - ip addr add 10.7.0.1/24 dev management
        - ip addr add fd00:7::1/64 dev management
        - ip addr add 10.8.9.5/32 dev lo
        - ip addr add fd00:8:9::5/128 dev lo
    gateway:
      sysctls: {net.ipv4.ip_forward: 1, net.ipv6.conf.all.forwarding: 1}
      exec:
        - ip link add lan up mtu 1500 type bridge mcast_snooping 0
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip link set eth3 master lan
        - ip addr add 10.1.0.1/24 dev lan
        - ip addr add fd00:1::1/64 dev lan
        - ip addr add 10.0.1.1/30 dev wan1
        - sed -i -E 's/^(ospfd|ospf6d|bfdd)=no/\1=yes/' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    router:
      sysctls: {net.ipv4.ip_forward: 1, net.ipv6.conf.all.forwarding: 1}
      exec:
        - ip addr add 10.1.0.2/24 dev lan
        - ip addr add fd00:1::2/64 dev lan
        - ip addr add 10.0.2.1/30 dev wan2
        - sed -i -E 's/^(ospfd|ospf6d|bfdd)=no/\1=yes/' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    branch:
      sysctls: {net.ipv4.ip_forward: 1, net.ipv6.conf.all.forwarding: 1}
      exec:
        - ip addr add 10.0.1.2/30 dev wan1
        - ip addr add 10.0.2.2/30 dev wan2
        - ip addr add 10.3.0.1/24 dev eth1
        - ip addr add fd00:3::1/64 dev eth1
        - ip addr add 10.8.9.1/24 dev eth1
        - ip addr add fd00:8:9::1/64 dev eth1
        - ip addr add 10.7.0.2/28 dev eth1
        - ip addr add 10.6.9.1/24 dev eth1
        - sed -i -E 's/^(ospfd|ospf6d|bfdd)=no/\1=yes/' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    client:
      exec: [ip addr add 10.3.0.2/24 dev eth1, ip route add default via 10.3.0.1]
  links:
    - {endpoints: ["lb-1:eth1", "gateway:eth1"], mtu: 1500}
    - {endpoints: ["lb-2:eth1", "gateway:eth2"], mtu: 1500}
    - {endpoints: ["router:lan", "gateway:eth3"], mtu: 1500}
    - {endpoints: ["lb-1:eth2", "operator:eth1"], mtu: 1500}
    - {endpoints: ["lb-2:eth2", "operator:eth2"], mtu: 1500}
    - {endpoints: ["gateway:wan1", "branch:wan1"], mtu: 1500}
    - {endpoints: ["router:wan2", "branch:wan2"], mtu: 1500}
    - {endpoints: ["client:eth1", "branch:eth1"], mtu: 1500}
