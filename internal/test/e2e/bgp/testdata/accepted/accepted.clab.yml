# Two hosts, four routers and a client behind each of them: what a router does not
# take, seen by BMP, by what it sends back, and not at all. rhid is started by the test.
name: accepted
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
    sysctls:
      net.ipv4.conf.all.rp_filter: 0
      net.ipv4.conf.default.rp_filter: 0
  nodes:
    lb1:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.9.9.1/24 dev eth9
        - ip addr add 10.1.1.1/30 dev eth1
        - ip addr add 10.1.1.5/30 dev eth1
        - ip route add 10.100.1.0/30 via 10.1.1.2
        - ip addr add 10.2.1.1/30 dev eth2
        - ip addr add 10.2.1.5/30 dev eth2
        - ip route add 10.100.2.0/30 via 10.2.1.2
        - ip addr add 10.3.1.1/30 dev eth3
        - ip route add 10.100.3.0/30 via 10.3.1.2
        - ip addr add 10.4.1.1/30 dev eth4
        - ip route add 10.100.4.0/30 via 10.4.1.2
    lb2:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.9.9.2/24 dev eth9
        - ip addr add 10.1.2.1/30 dev eth1
        - ip addr add 10.1.2.5/30 dev eth1
        - ip route add 10.100.1.0/30 via 10.1.2.2
        - ip addr add 10.2.2.1/30 dev eth2
        - ip addr add 10.2.2.5/30 dev eth2
        - ip route add 10.100.2.0/30 via 10.2.2.2
        - ip addr add 10.3.2.1/30 dev eth3
        - ip route add 10.100.3.0/30 via 10.3.2.2
        - ip addr add 10.4.2.1/30 dev eth4
        - ip route add 10.100.4.0/30 via 10.4.2.2
    frr-bmp:
      sysctls: {net.ipv4.ip_forward: 1}
      binds: ["frr-bmp.conf:/etc/frr/frr.conf:ro"]
      exec:
        - ip addr add 10.1.1.2/30 dev eth1
        - ip addr add 10.1.1.6/30 dev eth1
        - ip addr add 10.1.2.2/30 dev eth2
        - ip addr add 10.1.2.6/30 dev eth2
        - ip addr add 10.100.1.1/30 dev eth3
        - sed -i -e s/bgpd=no/bgpd=yes/ -e 's/^bgpd_options="/&-M bmp /' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    frr-back:
      sysctls: {net.ipv4.ip_forward: 1}
      binds: ["frr-back.conf:/etc/frr/frr.conf:ro"]
      exec:
        - ip addr add 10.2.1.2/30 dev eth1
        - ip addr add 10.2.1.6/30 dev eth1
        - ip addr add 10.2.2.2/30 dev eth2
        - ip addr add 10.2.2.6/30 dev eth2
        - ip addr add 10.100.2.1/30 dev eth3
        - sed -i -e s/bgpd=no/bgpd=yes/ -e 's/^bgpd_options="/&-M bmp /' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    frr-mute:
      sysctls: {net.ipv4.ip_forward: 1}
      binds: ["frr-mute.conf:/etc/frr/frr.conf:ro"]
      exec:
        - ip addr add 10.3.1.2/30 dev eth1
        - ip addr add 10.3.2.2/30 dev eth2
        - ip addr add 10.100.3.1/30 dev eth3
        - sed -i -e s/bgpd=no/bgpd=yes/ -e 's/^bgpd_options="/&-M bmp /' /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    bird:
      sysctls: {net.ipv4.ip_forward: 1}
      binds: ["bird.conf:/etc/bird/bird.conf:ro"]
      exec:
        - ip addr add 10.4.1.2/30 dev eth1
        - ip addr add 10.4.2.2/30 dev eth2
        - ip addr add 10.100.4.1/30 dev eth3
        - bird -c /etc/bird/bird.conf -s /run/bird/bird.ctl
    client:
      exec:
        - ip addr add 10.100.1.2/30 dev eth1
        - ip route add 10.255.1.0/24 via 10.100.1.1
        - ip addr add 10.100.2.2/30 dev eth2
        - ip route add 10.255.2.0/24 via 10.100.2.1
        - ip addr add 10.100.3.2/30 dev eth3
        - ip route add 10.255.3.0/24 via 10.100.3.1
        - ip addr add 10.100.4.2/30 dev eth4
        - ip route add 10.255.4.0/24 via 10.100.4.1
  links:
    - endpoints: [lb1:eth9, lb2:eth9]
    - endpoints: [lb1:eth1, frr-bmp:eth1]
    - endpoints: [lb2:eth1, frr-bmp:eth2]
    - endpoints: [client:eth1, frr-bmp:eth3]
    - endpoints: [lb1:eth2, frr-back:eth1]
    - endpoints: [lb2:eth2, frr-back:eth2]
    - endpoints: [client:eth2, frr-back:eth3]
    - endpoints: [lb1:eth3, frr-mute:eth1]
    - endpoints: [lb2:eth3, frr-mute:eth2]
    - endpoints: [client:eth3, frr-mute:eth3]
    - endpoints: [lb1:eth4, bird:eth1]
    - endpoints: [lb2:eth4, bird:eth2]
    - endpoints: [client:eth4, bird:eth3]
