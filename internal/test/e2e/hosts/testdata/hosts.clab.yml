# Two nodes, their FRR router and a bystander on one link, and a client behind the router.
# Gossip and the tunnel use a management link. The tests configure the router and start rhid.
name: hosts
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN, IPC_LOCK]
    sysctls:
      net.ipv4.conf.all.arp_ignore: 1
      net.ipv4.conf.all.arp_announce: 2
      net.ipv6.conf.all.accept_dad: 0
      net.ipv6.conf.default.accept_dad: 0
  nodes:
    lb1:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.9.9.1/24 dev eth9
        - ip addr add 10.1.0.1/24 dev eth1
        - ip addr add fd00:1::1/64 dev eth1
        - ip route add default via 10.1.0.254
        - ip route add default via fd00:1::fe
    lb2:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.9.9.2/24 dev eth9
        - ip addr add 10.1.0.2/24 dev eth1
        - ip addr add fd00:1::2/64 dev eth1
        - ip route add default via 10.1.0.254
        - ip route add default via fd00:1::fe
    bystander:
      exec:
        - ip addr add 10.1.0.3/24 dev eth1
        - ip route add default via 10.1.0.254
    client:
      exec:
        - ip addr add 10.2.0.1/24 dev eth1
        - ip addr add fd00:2::1/64 dev eth1
        - ip route add default via 10.2.0.254
        - ip route add default via fd00:2::fe
    router:
      sysctls: {net.ipv4.ip_forward: 1, net.ipv6.conf.all.forwarding: 1}
      exec:
        - ip link add br0 type bridge mcast_snooping 0
        - ip link set eth1 master br0
        - ip link set eth2 master br0
        - ip link set eth3 master br0
        - ip link set br0 up
        - ip addr add 10.1.0.254/24 dev br0
        - ip addr add fd00:1::fe/64 dev br0
        - ip addr add 10.2.0.254/24 dev eth4
        - ip addr add fd00:2::fe/64 dev eth4
        - sed -i s/bgpd=no/bgpd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
  links:
    - endpoints: [lb1:eth9, lb2:eth9]
    - endpoints: [lb1:eth1, router:eth1]
    - endpoints: [lb2:eth1, router:eth2]
    - endpoints: [bystander:eth1, router:eth3]
    - endpoints: [client:eth1, router:eth4]
