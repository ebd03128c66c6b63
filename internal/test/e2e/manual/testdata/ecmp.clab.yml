# The machines of "Active/active services" in docs/how-to/bgp.md, and a client.
name: ecmp
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls: # as the package sets them
      net.ipv4.conf.all.arp_ignore: 1
      net.ipv4.conf.all.arp_announce: 2
  nodes:
    lb-1:
      exec: [ip addr add 10.1.0.11/24 dev eth1, ip route add default via 10.1.0.1]
    lb-2:
      exec: [ip addr add 10.1.0.12/24 dev eth1, ip route add default via 10.1.0.1]
    lb-3:
      exec: [ip addr add 10.1.0.13/24 dev eth1, ip route add default via 10.1.0.1]
    client:
      exec: [ip addr add 10.3.0.2/24 dev eth1, ip route add default via 10.3.0.1]
    router:
      sysctls: {net.ipv4.ip_forward: 1}
      exec:
        - ip link add lan type bridge
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip link set eth4 master lan
        - ip link set lan up
        - ip addr add 10.1.0.1/24 dev lan
        - ip addr add 10.3.0.1/24 dev eth3
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
  links:
    - endpoints: [lb-1:eth1, router:eth1]
    - endpoints: [lb-2:eth1, router:eth2]
    - endpoints: [client:eth1, router:eth3]
    - endpoints: [lb-3:eth1, router:eth4]
