# The machines of docs/getting-started/start.md, before anything of rhid is on them: two data
# centres with a router (FRR) and load balancers (HAProxy on port 8080) each, and a
# client of the first. The routers know each other and nothing of rhid.
name: start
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
      net.ipv4.conf.all.arp_ignore: 1 # as the package sets them, where it may
      net.ipv4.conf.all.arp_announce: 2
  nodes:
    client:
      exec: [ip addr add 10.3.0.2/24 dev eth1, ip route add default via 10.3.0.1]
    tor-bj:
      binds: [tor-bj.conf:/etc/frr/initial.conf:ro]
      exec:
        - cp /etc/frr/initial.conf /etc/frr/frr.conf # which "write memory" replaces
        - ip link add lan type bridge
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip link set lan up
        - ip addr add 10.1.0.1/24 dev lan
        - ip addr add 10.3.0.1/24 dev eth3
        - ip addr add 10.0.0.1/30 dev eth4
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    tor-sh:
      binds: [tor-sh.conf:/etc/frr/frr.conf:ro]
      exec:
        - ip addr add 10.2.0.1/24 dev eth1
        - ip addr add 10.0.0.2/30 dev eth2
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    lb-bj-1:
      binds: [haproxy.cfg:/etc/haproxy/haproxy.cfg:ro]
      exec: [ip addr add 10.1.0.11/24 dev eth1, ip route add default via 10.1.0.1, haproxy -D -f /etc/haproxy/haproxy.cfg]
    lb-bj-2:
      binds: [haproxy.cfg:/etc/haproxy/haproxy.cfg:ro]
      exec: [ip addr add 10.1.0.12/24 dev eth1, ip route add default via 10.1.0.1, haproxy -D -f /etc/haproxy/haproxy.cfg]
    lb-sh-1:
      binds: [haproxy.cfg:/etc/haproxy/haproxy.cfg:ro]
      exec: [ip addr add 10.2.0.11/24 dev eth1, ip route add default via 10.2.0.1, haproxy -D -f /etc/haproxy/haproxy.cfg]
  links:
    - endpoints: ["lb-bj-1:eth1", "tor-bj:eth1"]
    - endpoints: ["lb-bj-2:eth1", "tor-bj:eth2"]
    - endpoints: ["client:eth1", "tor-bj:eth3"]
    - endpoints: ["tor-bj:eth4", "tor-sh:eth2"]
    - endpoints: ["lb-sh-1:eth1", "tor-sh:eth1"]
