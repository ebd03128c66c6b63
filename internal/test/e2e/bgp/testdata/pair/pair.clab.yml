# Two hosts, one FRR router and a client, with IPv4 and IPv6. Gossip has a link of its own.
# The test configures the router and starts rhid.
name: pair
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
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
        - ip addr add 10.1.1.1/30 dev eth1
        - ip addr add fd00:1:1::1/64 dev eth1
        - ip route add default via 10.1.1.2
        - ip route add default via fd00:1:1::2
    lb2:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.9.9.2/24 dev eth9
        - ip addr add 10.1.2.1/30 dev eth1
        - ip addr add fd00:1:2::1/64 dev eth1
        - ip route add default via 10.1.2.2
        - ip route add default via fd00:1:2::2
    client:
      exec:
        - ip addr add 10.1.3.1/30 dev eth1
        - ip addr add fd00:1:3::1/64 dev eth1
        - ip route add default via 10.1.3.2
        - ip route add default via fd00:1:3::2
    router:
      sysctls: {net.ipv4.ip_forward: 1, net.ipv6.conf.all.forwarding: 1}
      exec:
        - ip addr add 10.1.1.2/30 dev eth1
        - ip addr add fd00:1:1::2/64 dev eth1
        - ip addr add 10.1.2.2/30 dev eth2
        - ip addr add fd00:1:2::2/64 dev eth2
        - ip addr add 10.1.3.2/30 dev eth3
        - ip addr add fd00:1:3::2/64 dev eth3
        - sed -i -e s/bgpd=no/bgpd=yes/ -e 's/^bgpd_options="/&-M bmp /' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
  links:
    - endpoints: [lb1:eth9, lb2:eth9]
    - endpoints: [lb1:eth1, router:eth1]
    - endpoints: [lb2:eth1, router:eth2]
    - endpoints: [client:eth1, router:eth3]
