# An M+N cluster in two sites whose routers peer directly. Site a has two main nodes and a spare, and site b has a spare,
# the servers and a client. The tests configure them with `rhid init`.
name: sites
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
      exec: [ip addr add 10.1.0.11/24 dev eth1, ip route add default via 10.1.0.1]
    lb-2:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec: [ip addr add 10.1.0.12/24 dev eth1, ip route add default via 10.1.0.1]
    spare-a:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec: [ip addr add 10.1.0.13/24 dev eth1, ip route add default via 10.1.0.1]
    spare-b:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec: [ip addr add 10.2.0.11/24 dev eth1, ip route add default via 10.2.0.1]
    client:
      exec: [ip addr add 10.3.0.2/24 dev eth1, ip route add default via 10.3.0.1]
    servers:
      exec: [ip addr add 10.9.1.1/24 dev eth1, ip route add default via 10.9.1.254]
    router-a:
      sysctls:
        net.ipv4.ip_forward: 1
        net.ipv4.conf.all.send_redirects: 0
        net.ipv4.conf.default.send_redirects: 0
      exec:
        - ip link add lan type bridge
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip link set eth3 master lan
        - ip link set lan up
        - ip addr add 10.1.0.1/24 dev lan
        - ip addr add 10.0.0.1/30 dev eth4
        - ip route add default via 10.0.0.2
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    router-b:
      sysctls:
        net.ipv4.ip_forward: 1
        net.ipv4.conf.all.send_redirects: 0
        net.ipv4.conf.default.send_redirects: 0
      exec:
        - ip addr add 10.2.0.1/24 dev eth1
        - ip addr add 10.3.0.1/24 dev eth2
        - ip addr add 10.9.1.254/24 dev eth3
        - ip addr add 10.0.0.2/30 dev eth4
        - ip route add 10.1.0.0/24 via 10.0.0.1
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
  links:
    - endpoints: [lb-1:eth1, router-a:eth1]
    - endpoints: [lb-2:eth1, router-a:eth2]
    - endpoints: [spare-a:eth1, router-a:eth3]
    - endpoints: [spare-b:eth1, router-b:eth1]
    - endpoints: [client:eth1, router-b:eth2]
    - endpoints: [servers:eth1, router-b:eth3]
    - endpoints: [router-a:eth4, router-b:eth4]
