# Two load-balancer hosts that announce over OSPF alone: rhid's kernel routes go
# by FRR on each host to a router in the middle (core, FRR), and on to a branch
# (BIRD), whose network is what the hosts learn besides. Gossip has a link of its
# own. bird is a third host, with BIRD in the place of FRR.
name: ospf
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    privileged: false
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.ip_forward: 1
      net.ipv4.conf.all.rp_filter: 0
      net.ipv4.conf.default.rp_filter: 0
      net.ipv6.conf.all.accept_dad: 0
      net.ipv6.conf.default.accept_dad: 0
      net.ipv6.conf.all.forwarding: 1
      net.ipv6.conf.default.forwarding: 1
      net.ipv4.conf.all.arp_ignore: 1
      net.ipv4.conf.all.arp_announce: 2
  nodes:
    lb1:
      binds:
        - ../../../../../bin/rhid:/usr/bin/rhid:ro
        - rhid.yaml:/etc/rhid/rhid.yaml:ro
        - host.conf:/etc/frr/frr.conf:ro
      exec:
        - ip addr add 10.1.1.1/30 dev eth1
        - ip addr add fd00:1:1::1/64 dev eth1
        - ip addr add 10.7.0.1/24 dev eth2
        - ip link add rhid-t0 type bridge
        - ip link set rhid-t0 up
        - ip link add rhid-t1 type bridge
        - ip link set rhid-t1 up
        - ip link add rhid-t2 type bridge
        - ip link set rhid-t2 up
        - sed -i -e s/ospfd=no/ospfd=yes/ -e s/ospf6d=no/ospf6d=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
        - mkdir -p /run/rhid
    lb2:
      binds:
        - ../../../../../bin/rhid:/usr/bin/rhid:ro
        - rhid.yaml:/etc/rhid/rhid.yaml:ro
        - host.conf:/etc/frr/frr.conf:ro
      exec:
        - ip addr add 10.1.2.1/30 dev eth1
        - ip addr add fd00:1:2::1/64 dev eth1
        - ip addr add 10.7.0.2/24 dev eth2
        - ip link add rhid-t0 type bridge
        - ip link set rhid-t0 up
        - ip link add rhid-t1 type bridge
        - ip link set rhid-t1 up
        - ip link add rhid-t2 type bridge
        - ip link set rhid-t2 up
        - sed -i -e s/ospfd=no/ospfd=yes/ -e s/ospf6d=no/ospf6d=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
        - mkdir -p /run/rhid
    bird:
      binds:
        - ../../../../../bin/rhid:/usr/bin/rhid:ro
        - rhid.yaml:/etc/rhid/rhid.yaml:ro
        - bird.conf:/etc/bird/bird.conf:ro
      exec:
        - ip addr add 10.1.3.1/30 dev eth1
        - ip addr add fd00:1:3::1/64 dev eth1
        - ip addr add 10.7.0.3/24 dev eth2
        - ip link add rhid-t0 type bridge
        - ip link set rhid-t0 up
        - ip link add rhid-t1 type bridge
        - ip link set rhid-t1 up
        - ip link add rhid-t2 type bridge
        - ip link set rhid-t2 up
        - bird -c /etc/bird/bird.conf -s /run/bird/bird.ctl
        - mkdir -p /run/rhid
    mgmt:
      exec:
        - ip link add br0 type bridge
        - ip link set br0 up
        - ip link set eth1 master br0
        - ip link set eth2 master br0
        - ip link set eth3 master br0
    core:
      binds: [router.conf:/etc/frr/frr.conf:ro]
      exec:
        - ip addr add 10.1.1.2/30 dev eth1
        - ip addr add fd00:1:1::2/64 dev eth1
        - ip addr add fd00:1:2::2/64 dev eth2
        - ip addr add fd00:1:3::2/64 dev eth3
        - ip addr add fd00:2::1/64 dev eth4
        - ip addr add 10.1.2.2/30 dev eth2
        - ip addr add 10.1.3.2/30 dev eth3
        - ip addr add 10.2.0.1/30 dev eth4
        - sed -i -e s/ospfd=no/ospfd=yes/ -e s/ospf6d=no/ospf6d=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    branch:
      binds: [branch.conf:/etc/bird/bird.conf:ro]
      exec:
        - ip addr add 10.2.0.2/30 dev eth1
        - ip addr add fd00:2::2/64 dev eth1
        - ip addr add 10.3.0.1/24 dev lo
        - ip addr add fd00:3::1/64 dev lo
        - bird -c /etc/bird/bird.conf -s /run/bird/bird.ctl
  links:
    - endpoints: ["lb1:eth1", "core:eth1"]
    - endpoints: ["lb2:eth1", "core:eth2"]
    - endpoints: ["bird:eth1", "core:eth3"]
    - endpoints: ["core:eth4", "branch:eth1"]
    - endpoints: ["lb1:eth2", "mgmt:eth1"]
    - endpoints: ["lb2:eth2", "mgmt:eth2"]
    - endpoints: ["bird:eth2", "mgmt:eth3"]
