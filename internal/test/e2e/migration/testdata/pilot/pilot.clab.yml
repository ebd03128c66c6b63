# The machines of docs/getting-started/pilot.md. The servers are behind the router, and the jump host shares the branch's network.
name: pilot
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.ip_nonlocal_bind: 1
  nodes:
    lb-1:
      exec: [ip addr add 10.1.0.11/24 dev eth1, ip route add default via 10.1.0.1]
    lb-2:
      exec: [ip addr add 10.1.0.12/24 dev eth1, ip route add default via 10.1.0.1]
    app:
      exec: [ip addr add 10.1.0.50/24 dev eth1, ip route add default via 10.1.0.1]
    branch:
      binds: [../../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec: [ip addr add 10.3.0.2/24 dev eth1, ip route add default via 10.3.0.1]
    servers:
      exec: [ip addr add 10.9.1.1/24 dev eth1, ip addr add 10.9.1.2/24 dev eth1, ip route add default via 10.9.1.254]
    switch:
      exec:
        - ip link add br0 type bridge mcast_snooping 0
        - ip link set eth1 master br0
        - ip link set eth2 master br0
        - ip link set eth3 master br0
        - ip link set eth4 master br0
        - ip link set br0 up
    tor:
      sysctls: {net.ipv4.ip_forward: 1}
      exec:
        - ip link add lan type bridge mcast_snooping 0
        - ip link set eth1 master lan
        - ip link set lan up
        - ip addr add 10.1.0.1/24 dev lan
        - ip addr add 10.3.0.1/24 dev eth2
        - ip addr add 10.9.1.254/24 dev eth3
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/ospfd=no/ospfd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
  links:
    - endpoints: [lb-1:eth1, switch:eth1]
    - endpoints: [lb-2:eth1, switch:eth2]
    - endpoints: [app:eth1, switch:eth3]
    - endpoints: [tor:eth1, switch:eth4]
    - endpoints: [branch:eth1, tor:eth2]
    - endpoints: [servers:eth1, tor:eth3]
