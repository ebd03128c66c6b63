# Two hosts with a link to each of two FRR routers, which have a link to each other. Gossip has a link of its own.
# The test configures the routers and starts rhid.
name: two-routers
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN]
  nodes:
    lb1:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.9.9.1/24 dev eth9
        - ip addr add 10.1.1.1/30 dev eth1
        - ip addr add 10.2.1.1/30 dev eth2
    lb2:
      binds: [../../../../../bin/rhid:/usr/bin/rhid:ro]
      exec:
        - ip addr add 10.9.9.2/24 dev eth9
        - ip addr add 10.1.2.1/30 dev eth1
        - ip addr add 10.2.2.1/30 dev eth2
    r1:
      exec:
        - ip addr add 10.1.1.2/30 dev eth1
        - ip addr add 10.1.2.2/30 dev eth2
        - ip addr add 10.3.0.1/30 dev eth3
        - sed -i s/bgpd=no/bgpd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
    r2:
      exec:
        - ip addr add 10.2.1.2/30 dev eth1
        - ip addr add 10.2.2.2/30 dev eth2
        - ip addr add 10.3.0.2/30 dev eth3
        - sed -i s/bgpd=no/bgpd=yes/ /etc/frr/daemons
        - /usr/lib/frr/frrinit.sh start
  links:
    - endpoints: [lb1:eth9, lb2:eth9]
    - endpoints: [lb1:eth1, r1:eth1]
    - endpoints: [lb2:eth1, r1:eth2]
    - endpoints: [lb1:eth2, r2:eth1]
    - endpoints: [lb2:eth2, r2:eth2]
    - endpoints: [r1:eth3, r2:eth3]
