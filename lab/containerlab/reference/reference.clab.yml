# Four services on four nodes in two data centres, with two branches. See README.md.
# network.sh builds the bank's network, and boot.sh adds rhid to it.
# Run prepare.sh first: it chooses between OSPF and BGP, and writes the files in bin/reference.
name: reference
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    privileged: false
    cap-add: [NET_ADMIN, NET_RAW, SYS_ADMIN, IPC_LOCK]
    sysctls:
      net.ipv4.conf.all.rp_filter: 0
      net.ipv4.conf.default.rp_filter: 0
    binds:
      - files:/lab/files:ro
      - ../../../bin/reference:/lab/generated:ro
  nodes:
    lb-bj-1:
      sysctls: &host
        net.ipv4.ip_forward: 0
        net.ipv4.conf.all.arp_ignore: 1 # as the package sets them
        net.ipv4.conf.all.arp_announce: 2
      binds: &rhid
        - ../../../bin/rhid:/usr/bin/rhid:ro
      exec:
        - sh /lab/files/network.sh host eth1=10.1.0.11/24 gateway=10.1.0.1 eth2=10.8.0.11/24 management=10.8.0.1
        - sh /lab/files/boot.sh node
    lb-bj-2:
      sysctls: *host
      binds: *rhid
      exec:
        - sh /lab/files/network.sh host eth1=10.1.0.12/24 gateway=10.1.0.1 eth2=10.8.0.12/24 management=10.8.0.1
        - sh /lab/files/boot.sh node
    lb-bj-3: # a spare host, which is no node yet
      sysctls: *host
      binds: *rhid
      exec:
        - sh /lab/files/network.sh host eth1=10.1.0.13/24 gateway=10.1.0.1 eth2=10.8.0.13/24 management=10.8.0.1
    lb-sh-1:
      sysctls: *host
      binds: *rhid
      exec:
        - sh /lab/files/network.sh host eth1=10.2.0.11/24 gateway=10.2.0.1 eth2=10.8.0.21/24 management=10.8.0.1
        - sh /lab/files/boot.sh node
    lb-sh-2:
      sysctls: *host
      binds: *rhid
      exec:
        - sh /lab/files/network.sh host eth1=10.2.0.12/24 gateway=10.2.0.1 eth2=10.8.0.22/24 management=10.8.0.1
        - sh /lab/files/boot.sh node
    tor-bj:
      sysctls: &router
        net.ipv4.ip_forward: 1
        net.ipv4.fib_multipath_hash_policy: 1 # One client's connections use both routers of a site.
        net.ipv4.conf.all.send_redirects: 0 # A redirect would pin a client to one node.
        net.ipv4.conf.default.send_redirects: 0
      exec:
        - >-
          sh /lab/files/network.sh router asn=65000 area=10 lan=10.1.0.2/24 vrrp=10.1.0.1 priority=200
          servers=10.9.1.252/24 servers_vrrp=10.9.1.254
          pair=10.0.10.1/30 sites=10.0.0.1/30 near=10.0.1.1/30 far=10.0.3.1/30
        - sh /lab/files/boot.sh router
    tor-bj2:
      sysctls: *router
      exec:
        - >-
          sh /lab/files/network.sh router asn=65000 area=10 lan=10.1.0.3/24 vrrp=10.1.0.1 priority=100
          servers=10.9.1.253/24 servers_vrrp=10.9.1.254
          pair=10.0.10.2/30 sites=10.0.0.5/30 near=10.0.1.5/30 far=10.0.3.5/30
        - sh /lab/files/boot.sh router
    tor-sh:
      sysctls: *router
      exec:
        - >-
          sh /lab/files/network.sh router asn=65100 area=20 lan=10.2.0.2/24 vrrp=10.2.0.1 priority=200
          servers=10.9.2.252/24 servers_vrrp=10.9.2.254
          pair=10.0.20.1/30 sites=10.0.0.2/30 near=10.0.2.1/30 far=10.0.4.1/30
        - sh /lab/files/boot.sh router
    tor-sh2:
      sysctls: *router
      exec:
        - >-
          sh /lab/files/network.sh router asn=65100 area=20 lan=10.2.0.3/24 vrrp=10.2.0.1 priority=100
          servers=10.9.2.253/24 servers_vrrp=10.9.2.254
          pair=10.0.20.2/30 sites=10.0.0.6/30 near=10.0.2.5/30 far=10.0.4.5/30
        - sh /lab/files/boot.sh router
    branch-bj:
      sysctls: *router
      exec:
        - >-
          sh /lab/files/network.sh router asn=65200 lan=10.3.0.1/24 monitor=10.5.0.1/24
          near1=10.0.1.2/30 near2=10.0.1.6/30 far1=10.0.4.2/30 far2=10.0.4.6/30
    branch-sh:
      sysctls: *router
      exec:
        - >-
          sh /lab/files/network.sh router asn=65300 lan=10.4.0.1/24
          near1=10.0.2.2/30 near2=10.0.2.6/30 far1=10.0.3.2/30 far2=10.0.3.6/30
    switch-bj:
      exec: [sh /lab/files/network.sh switch]
    switch-sh:
      exec: [sh /lab/files/network.sh switch]
    management:
      exec: [sh /lab/files/network.sh switch lan=10.8.0.1/24]
    srv-bj: # a site's servers, and the switch of their subnet
      exec:
        - >-
          sh /lab/files/network.sh switch lan=10.9.1.1/24 lan=10.9.1.2/24 lan=10.9.1.3/24 lan=10.9.1.4/24 lan=10.9.1.11/24
          gateway=10.9.1.254
        - sh /lab/files/boot.sh server
    srv-sh:
      exec:
        - sh /lab/files/network.sh switch lan=10.9.2.1/24 lan=10.9.2.2/24 lan=10.9.2.3/24 lan=10.9.2.4/24 gateway=10.9.2.254
        - sh /lab/files/boot.sh server
    monitor:
      exec:
        - sh /lab/files/network.sh host eth1=10.5.0.2/24 gateway=10.5.0.1
        - sh /lab/files/boot.sh monitor
    client-bj:
      binds: *rhid
      exec: [sh /lab/files/network.sh host eth1=10.3.0.2/24 gateway=10.3.0.1]
    client-sh:
      binds: *rhid
      exec: [sh /lab/files/network.sh host eth1=10.4.0.2/24 gateway=10.4.0.1]
  links:
    # Each data centre's LAN.
    - {endpoints: ["lb-bj-1:eth1", "switch-bj:port1"], mtu: 1500}
    - {endpoints: ["lb-bj-2:eth1", "switch-bj:port2"], mtu: 1500}
    - {endpoints: ["lb-bj-3:eth1", "switch-bj:port3"], mtu: 1500}
    - {endpoints: ["tor-bj:lan", "switch-bj:port8"], mtu: 1500}
    - {endpoints: ["tor-bj2:lan", "switch-bj:port9"], mtu: 1500}
    - {endpoints: ["lb-sh-1:eth1", "switch-sh:port1"], mtu: 1500}
    - {endpoints: ["lb-sh-2:eth1", "switch-sh:port2"], mtu: 1500}
    - {endpoints: ["tor-sh:lan", "switch-sh:port8"], mtu: 1500}
    - {endpoints: ["tor-sh2:lan", "switch-sh:port9"], mtu: 1500}
    # The management network.
    - {endpoints: ["lb-bj-1:eth2", "management:port1"], mtu: 1500}
    - {endpoints: ["lb-bj-2:eth2", "management:port2"], mtu: 1500}
    - {endpoints: ["lb-bj-3:eth2", "management:port3"], mtu: 1500}
    - {endpoints: ["lb-sh-1:eth2", "management:port4"], mtu: 1500}
    - {endpoints: ["lb-sh-2:eth2", "management:port5"], mtu: 1500}
    # Each site's servers are on a subnet of their own, behind the site's routers.
    - {endpoints: ["tor-bj:servers", "srv-bj:port8"], mtu: 1500}
    - {endpoints: ["tor-bj2:servers", "srv-bj:port9"], mtu: 1500}
    - {endpoints: ["tor-sh:servers", "srv-sh:port8"], mtu: 1500}
    - {endpoints: ["tor-sh2:servers", "srv-sh:port9"], mtu: 1500}
    # The WAN. Each router of a data centre has a line to its partner, to the other site, and to each branch.
    - {endpoints: ["tor-bj:pair", "tor-bj2:pair"], mtu: 1500}
    - {endpoints: ["tor-sh:pair", "tor-sh2:pair"], mtu: 1500}
    - {endpoints: ["tor-bj:sites", "tor-sh:sites"], mtu: 1500}
    - {endpoints: ["tor-bj2:sites", "tor-sh2:sites"], mtu: 1500}
    - {endpoints: ["branch-bj:near1", "tor-bj:near"], mtu: 1500}
    - {endpoints: ["branch-bj:near2", "tor-bj2:near"], mtu: 1500}
    - {endpoints: ["branch-bj:far1", "tor-sh:far"], mtu: 1500}
    - {endpoints: ["branch-bj:far2", "tor-sh2:far"], mtu: 1500}
    - {endpoints: ["branch-sh:near1", "tor-sh:near"], mtu: 1500}
    - {endpoints: ["branch-sh:near2", "tor-sh2:near"], mtu: 1500}
    - {endpoints: ["branch-sh:far1", "tor-bj:far"], mtu: 1500}
    - {endpoints: ["branch-sh:far2", "tor-bj2:far"], mtu: 1500}
    # The branches.
    - {endpoints: ["client-bj:eth1", "branch-bj:lan"], mtu: 1500}
    - {endpoints: ["client-sh:eth1", "branch-sh:lan"], mtu: 1500}
    - {endpoints: ["monitor:eth1", "branch-bj:monitor"], mtu: 1500}
