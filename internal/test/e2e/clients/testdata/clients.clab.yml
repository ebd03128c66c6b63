# Two load balancers behind one router, their servers, and a client. The tests configure them with `rhid init`.
name: clients
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.conf.all.arp_ignore: 1 # as the package sets these two
      net.ipv4.conf.all.arp_announce: 2
      net.ipv6.conf.default.accept_dad: 0
  nodes:
    lb-1:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.1.0.11/24 dev eth1
        - ip addr add fd00:1::11/64 dev eth1
        - ip route add default via 10.1.0.1
        - ip route add default via fd00:1::1
    lb-2:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.1.0.12/24 dev eth1
        - ip addr add fd00:1::12/64 dev eth1
        - ip route add default via 10.1.0.1
        - ip route add default via fd00:1::1
    client:
      exec: [ip addr add 10.3.0.2/24 dev eth1, ip route add default via 10.3.0.1]
    servers:
      exec: [ip addr add 10.9.1.1/24 dev eth1, ip route add default via 10.9.1.254]
    router:
      sysctls:
        net.ipv4.ip_forward: 1
        net.ipv6.conf.all.forwarding: 1
        net.ipv4.conf.all.send_redirects: 0
        net.ipv4.conf.default.send_redirects: 0
        # Hash addresses, protocol and ports. Policy 1 would use the sending socket's hash, which crosses
        # a veth pair and changes with each retransmission.
        net.ipv4.fib_multipath_hash_policy: 3
        net.ipv4.fib_multipath_hash_fields: 55
      exec:
        - ip link add lan type bridge
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip link set lan up
        - ip addr add 10.1.0.1/24 dev lan
        - ip addr add fd00:1::1/64 dev lan
        - ip addr add 10.3.0.1/24 dev eth3
        - ip addr add 10.9.1.254/24 dev eth4
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
  links:
    - endpoints: [lb-1:eth1, router:eth1]
    - endpoints: [lb-2:eth1, router:eth2]
    - endpoints: [client:eth1, router:eth3]
    - endpoints: [servers:eth1, router:eth4]
