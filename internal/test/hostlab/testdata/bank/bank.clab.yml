# The machines of docs/getting-started/two-data-centres.md, before anything of rhid is on them.
# A branch has a line to each data centre, and a third line joins the data centres.
name: bank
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
    monitor: # of the production page
      exec: [ip addr add 10.5.0.2/24 dev eth1, ip route add default via 10.5.0.1]
    branch:
      binds: [branch.conf:/etc/frr/frr.conf:ro]
      exec:
        - ip addr add 10.3.0.1/24 dev eth1
        - ip addr add 10.0.1.2/30 dev eth2
        - ip addr add 10.0.2.2/30 dev eth3
        - ip addr add 10.5.0.1/24 dev eth4
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    tor-bj:
      binds: [tor-bj.conf:/etc/frr/initial.conf:ro]
      exec:
        - cp /etc/frr/initial.conf /etc/frr/frr.conf
        - ip link add lan up type bridge
        - ip link set eth1 master lan
        - ip link set eth2 master lan
        - ip link set eth3 master lan
        - ip link set eth4 master lan
        - ip addr add 10.1.0.1/24 dev lan
        - ip addr add 10.0.0.1/30 dev eth5
        - ip addr add 10.0.1.1/30 dev eth6
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    tor-sh:
      binds: [tor-sh.conf:/etc/frr/initial.conf:ro]
      exec:
        - cp /etc/frr/initial.conf /etc/frr/frr.conf
        - ip link add lan up type bridge
        - ip link set eth1 master lan
        - ip addr add 10.2.0.1/24 dev lan
        - ip addr add 10.0.0.2/30 dev eth5
        - ip addr add 10.0.2.1/30 dev eth6
        - sed -i -e s/bgpd=no/bgpd=yes/ -e s/bfdd=no/bfdd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    lb-bj-1:
      exec: [ip addr add 10.1.0.11/24 dev eth1, ip route add default via 10.1.0.1]
    lb-bj-2:
      exec: [ip addr add 10.1.0.12/24 dev eth1, ip route add default via 10.1.0.1]
    lb-bj-3:
      exec: [ip addr add 10.1.0.13/24 dev eth1, ip route add default via 10.1.0.1]
    lb-bj-4:
      exec: [ip addr add 10.1.0.14/24 dev eth1, ip route add default via 10.1.0.1]
    lb-sh-1:
      exec: [ip addr add 10.2.0.11/24 dev eth1, ip route add default via 10.2.0.1]
  links:
    - endpoints: ["client:eth1", "branch:eth1"]
    - endpoints: ["monitor:eth1", "branch:eth4"]
    - endpoints: ["branch:eth2", "tor-bj:eth6"]
    - endpoints: ["branch:eth3", "tor-sh:eth6"]
    - endpoints: ["tor-bj:eth5", "tor-sh:eth5"]
    - endpoints: ["lb-bj-1:eth1", "tor-bj:eth1"]
    - endpoints: ["lb-bj-2:eth1", "tor-bj:eth2"]
    - endpoints: ["lb-bj-3:eth1", "tor-bj:eth3"]
    - endpoints: ["lb-bj-4:eth1", "tor-bj:eth4"]
    - endpoints: ["lb-sh-1:eth1", "tor-sh:eth1"]
