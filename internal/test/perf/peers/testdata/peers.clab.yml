# A client behind a router, and two hosts on one segment, as VRRP requires.
name: peers
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.conf.all.arp_ignore: 1
      net.ipv4.conf.all.arp_announce: 2
      net.ipv4.conf.all.rp_filter: 0
      net.ipv4.conf.default.rp_filter: 0
  nodes:
    client:
      exec:
        - ip addr add 10.98.0.2/24 dev eth1
        - ip route add default via 10.98.0.1
    router:
      sysctls:
        net.ipv4.ip_forward: 1
        net.ipv4.conf.all.send_redirects: 0
        net.ipv4.conf.default.send_redirects: 0
      exec:
        - ip link add br0 up type bridge
        - ip link set eth1 master br0
        - ip link set eth2 master br0
        - ip addr add 10.99.0.1/24 dev br0
        - ip addr add 10.98.0.1/24 dev eth3
    primary:
      binds: [../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.99.0.10/24 dev eth1
        - ip route add default via 10.99.0.1
    standby:
      binds: [../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.99.0.11/24 dev eth1
        - ip route add default via 10.99.0.1
  links:
    - endpoints: ["router:eth1", "primary:eth1"]
    - endpoints: ["router:eth2", "standby:eth1"]
    - endpoints: ["router:eth3", "client:eth1"]
