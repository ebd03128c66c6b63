# The machines of cluster.md, before anything of rhid is on them. Each branch has a line to each data
# centre, and a fifth line joins the data centres. The test loads wan.conf.tmpl into the four routers.
name: ospf
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    privileged: false
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.conf.all.rp_filter: 0
      net.ipv4.conf.default.rp_filter: 0
      net.ipv4.conf.all.arp_ignore: 1 # as the package sets them, where it may
      net.ipv4.conf.all.arp_announce: 2
      net.ipv6.conf.all.accept_dad: 0
      net.ipv6.conf.default.accept_dad: 0
  nodes:
    client-bj:
      exec:
        - ip addr add 10.3.0.2/24 dev eth1
        - ip addr add fd00:3::2/64 dev eth1
        - ip route add default via 10.3.0.1
        - ip route add default via fd00:3::1
    client-sh:
      exec:
        - ip addr add 10.4.0.2/24 dev eth1
        - ip addr add fd00:4::2/64 dev eth1
        - ip route add default via 10.4.0.1
        - ip route add default via fd00:4::1
    branch-bj:
      sysctls: {net.ipv4.ip_forward: 1, net.ipv6.conf.all.forwarding: 1}
      exec:
        - ip addr add 10.3.0.1/24 dev eth1
        - ip addr add fd00:3::1/64 dev eth1
        - ip addr add 10.0.1.2/30 dev eth2
        - ip addr add 10.0.4.2/30 dev eth3
        - sed -i -E 's/^(ospfd|ospf6d|bfdd)=no/\1=yes/' /etc/frr/daemons
        - sed -i -E 's/^(bgpd|bfdd)=no/\1=yes/' /etc/frr/daemons
        - sed -i 's/^zebra_options=./&--v6-rr-semantics /' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    branch-sh:
      sysctls: {net.ipv4.ip_forward: 1, net.ipv6.conf.all.forwarding: 1}
      exec:
        - ip addr add 10.4.0.1/24 dev eth1
        - ip addr add fd00:4::1/64 dev eth1
        - ip addr add 10.0.2.2/30 dev eth2
        - ip addr add 10.0.3.2/30 dev eth3
        - sed -i -E 's/^(ospfd|ospf6d|bfdd)=no/\1=yes/' /etc/frr/daemons
        - sed -i -E 's/^(bgpd|bfdd)=no/\1=yes/' /etc/frr/daemons
        - sed -i 's/^zebra_options=./&--v6-rr-semantics /' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    tor-bj:
      sysctls: {net.ipv4.ip_forward: 1, net.ipv6.conf.all.forwarding: 1}
      exec:
        - ip link add lan up mtu 1500 type bridge mcast_snooping 0
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip addr add 10.1.0.1/24 dev lan
        - ip addr add fd00:1::1/64 dev lan
        - ip addr add 10.0.0.1/30 dev eth5
        - ip addr add 10.0.1.1/30 dev eth6
        - ip addr add 10.0.3.1/30 dev eth7
        - sed -i -E 's/^(ospfd|ospf6d|bfdd)=no/\1=yes/' /etc/frr/daemons
        - sed -i -E 's/^(bgpd|bfdd)=no/\1=yes/' /etc/frr/daemons
        - sed -i 's/^zebra_options=./&--v6-rr-semantics /' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    tor-sh:
      sysctls: {net.ipv4.ip_forward: 1, net.ipv6.conf.all.forwarding: 1}
      exec:
        - ip link add lan up mtu 1500 type bridge mcast_snooping 0
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip addr add 10.2.0.1/24 dev lan
        - ip addr add fd00:2::1/64 dev lan
        - ip addr add 10.0.0.2/30 dev eth5
        - ip addr add 10.0.2.1/30 dev eth6
        - ip addr add 10.0.4.1/30 dev eth7
        - sed -i -E 's/^(ospfd|ospf6d|bfdd)=no/\1=yes/' /etc/frr/daemons
        - sed -i -E 's/^(bgpd|bfdd)=no/\1=yes/' /etc/frr/daemons
        - sed -i 's/^zebra_options=./&--v6-rr-semantics /' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    lb-bj-1:
      exec:
        - ip addr add 10.1.0.11/24 dev eth1
        - ip addr add fd00:1::11/64 dev eth1
        - ip route add default via 10.1.0.1
        - ip route add default via fd00:1::1
    lb-bj-2:
      exec:
        - ip addr add 10.1.0.12/24 dev eth1
        - ip addr add fd00:1::12/64 dev eth1
        - ip route add default via 10.1.0.1
        - ip route add default via fd00:1::1
    lb-sh-1:
      exec:
        - ip addr add 10.2.0.11/24 dev eth1
        - ip addr add fd00:2::11/64 dev eth1
        - ip route add default via 10.2.0.1
        - ip route add default via fd00:2::1
    lb-sh-2:
      exec:
        - ip addr add 10.2.0.12/24 dev eth1
        - ip addr add fd00:2::12/64 dev eth1
        - ip route add default via 10.2.0.1
        - ip route add default via fd00:2::1
  links:
    - {endpoints: ["client-bj:eth1", "branch-bj:eth1"], mtu: 1500}
    - {endpoints: ["client-sh:eth1", "branch-sh:eth1"], mtu: 1500}
    - {endpoints: ["tor-bj:eth5", "tor-sh:eth5"], mtu: 1500}
    - {endpoints: ["branch-bj:eth2", "tor-bj:eth6"], mtu: 1500}
    - {endpoints: ["branch-sh:eth2", "tor-sh:eth6"], mtu: 1500}
    - {endpoints: ["branch-sh:eth3", "tor-bj:eth7"], mtu: 1500}
    - {endpoints: ["branch-bj:eth3", "tor-sh:eth7"], mtu: 1500}
    - {endpoints: ["lb-bj-1:eth1", "tor-bj:eth1"], mtu: 1500}
    - {endpoints: ["lb-bj-2:eth1", "tor-bj:eth2"], mtu: 1500}
    - {endpoints: ["lb-sh-1:eth1", "tor-sh:eth1"], mtu: 1500}
    - {endpoints: ["lb-sh-2:eth1", "tor-sh:eth2"], mtu: 1500}
