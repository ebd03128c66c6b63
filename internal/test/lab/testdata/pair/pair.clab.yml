# Two nodes and a link: enough for the bench's own tests.
name: pair
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    privileged: false
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.ip_forward: 1
      net.ipv6.conf.all.accept_dad: 0
      net.ipv6.conf.default.accept_dad: 0
  nodes:
    a:
      binds: [a.conf:/etc/frr/frr.conf:ro]
      env: {SIDE: left}
      exec:
        - ip addr add 10.0.0.1/24 dev eth1
        - ip addr add fd00::1/64 dev eth1
        - sed -i -e s/bgpd=no/bgpd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    b:
      exec:
        - ip addr add 10.0.0.2/24 dev eth1
        - ip addr add fd00::2/64 dev eth1
        - sh -c 'echo "$HOSTNAME" >/tmp/name'
  links:
    - endpoints: ["a:eth1", "b:eth1"]
