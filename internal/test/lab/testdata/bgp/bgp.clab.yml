# An FRR router (a) between two BIRD routers that announce the same prefix: for
# reading BGP tables and BGP on the wire.
name: bgp
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv6.conf.all.accept_dad: 0
      net.ipv6.conf.default.accept_dad: 0
  nodes:
    a:
      binds: [a.conf:/etc/frr/frr.conf:ro]
      exec:
        - ip addr add 10.0.0.1/24 dev eth1
        - ip addr add fd00::1/64 dev eth1
        - ip addr add 10.0.1.1/24 dev eth2
        - sed -i -e s/bgpd=no/bgpd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    b:
      binds: [b.conf:/etc/bird/bird.conf:ro]
      exec:
        - ip addr add 10.0.0.2/24 dev eth1
        - ip addr add fd00::2/64 dev eth1
        - bird -c /etc/bird/bird.conf -s /run/bird/bird.ctl
    c:
      binds: [c.conf:/etc/bird/bird.conf:ro]
      exec:
        - ip addr add 10.0.1.2/24 dev eth1
        - bird -c /etc/bird/bird.conf -s /run/bird/bird.ctl
  links:
    - endpoints: ["a:eth1", "b:eth1"]
    - endpoints: ["a:eth2", "c:eth1"]
      mtu: 1500
