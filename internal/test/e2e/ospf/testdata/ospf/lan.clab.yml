# One LAN with two FRR routers, a host with FRR and one with BIRD. The test configures OSPF.
name: ospf-lan
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    privileged: false
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv6.conf.all.accept_dad: 0
      net.ipv6.conf.default.accept_dad: 0
  nodes:
    frr:
      binds: ["../../../../../bin/rhid:/usr/bin/rhid:ro"]
      exec:
        - ip addr add 10.1.0.1/24 dev eth1
        - ip addr add fd00:1::1/64 dev eth1
        - sed -i -e s/ospfd=no/ospfd=yes/ -e s/ospf6d=no/ospf6d=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    bird:
      binds: ["../../../../../bin/rhid:/usr/bin/rhid:ro"]
      exec:
        - ip addr add 10.1.0.2/24 dev eth1
        - ip addr add fd00:1::2/64 dev eth1
    r1:
      exec:
        - ip addr add 10.1.0.251/24 dev eth1
        - ip addr add fd00:1::251/64 dev eth1
        - sed -i -e s/ospfd=no/ospfd=yes/ -e s/ospf6d=no/ospf6d=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    r2:
      exec:
        - ip addr add 10.1.0.252/24 dev eth1
        - ip addr add fd00:1::252/64 dev eth1
        - sed -i -e s/ospfd=no/ospfd=yes/ -e s/ospf6d=no/ospf6d=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    switch:
      exec:
        - ip link add br0 type bridge
        - ip link set br0 up
        - ip link set eth1 master br0
        - ip link set eth2 master br0
        - ip link set eth3 master br0
        - ip link set eth4 master br0
  links:
    - endpoints: ["frr:eth1", "switch:eth1"]
    - endpoints: ["bird:eth1", "switch:eth2"]
    - endpoints: ["r1:eth1", "switch:eth3"]
    - endpoints: ["r2:eth1", "switch:eth4"]
