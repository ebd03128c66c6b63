# Two sites with two nodes each, whose routers peer directly. The clients and the servers of both sites hang on router-b.
name: workloads
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.conf.all.arp_ignore: 1 # as the package sets these two
      net.ipv4.conf.all.arp_announce: 2
  nodes:
    a1: # A node's second address is for HAProxy's `source` lines.
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec: [ip addr add 10.1.0.11/24 dev eth1, ip addr add 10.1.0.111/24 dev eth1, ip route add default via 10.1.0.1]
    a2:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec: [ip addr add 10.1.0.12/24 dev eth1, ip addr add 10.1.0.112/24 dev eth1, ip route add default via 10.1.0.1]
    b1:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec: [ip addr add 10.2.0.11/24 dev eth1, ip addr add 10.2.0.111/24 dev eth1, ip route add default via 10.2.0.1]
    b2:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec: [ip addr add 10.2.0.12/24 dev eth1, ip addr add 10.2.0.112/24 dev eth1, ip route add default via 10.2.0.1]
    client:
      exec: [ip addr add 10.3.0.2/24 dev eth1, ip route add default via 10.3.0.1]
    servers:
      exec: [ip addr add 10.4.0.2/24 dev eth1, ip route add default via 10.4.0.1, ip route add local 10.9.0.0/16 dev lo]
    router-a:
      sysctls: &router
        net.ipv4.ip_forward: 1
        net.ipv4.conf.all.send_redirects: 0
        net.ipv4.conf.default.send_redirects: 0
      exec:
        - ip link add lan type bridge
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip link set lan up
        - ip addr add 10.1.0.1/24 dev lan
        - ip addr add 10.0.0.1/30 dev eth3
        - ip route add default via 10.0.0.2
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    router-b:
      sysctls: *router
      exec:
        - ip link add lan type bridge
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip link set lan up
        - ip addr add 10.2.0.1/24 dev lan
        - ip addr add 10.0.0.2/30 dev eth3
        - ip addr add 10.3.0.1/24 dev eth4
        - ip addr add 10.4.0.1/24 dev eth5
        - ip route add 10.1.0.0/24 via 10.0.0.1
        - ip route add 10.9.0.0/16 via 10.4.0.2
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
  links:
    - endpoints: [a1:eth1, router-a:eth1]
    - endpoints: [a2:eth1, router-a:eth2]
    - endpoints: [b1:eth1, router-b:eth1]
    - endpoints: [b2:eth1, router-b:eth2]
    - endpoints: [router-a:eth3, router-b:eth3]
    - endpoints: [client:eth1, router-b:eth4]
    - endpoints: [servers:eth1, router-b:eth5]
