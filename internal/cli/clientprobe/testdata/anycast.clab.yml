# A branch and two hosts with the same VIPs. The test sets the branch's routes.
name: anycast
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    privileged: false
    cap-add: [NET_ADMIN]
    sysctls:
      net.ipv6.conf.all.accept_dad: 0
      net.ipv6.conf.default.accept_dad: 0
  nodes:
    branch:
      exec:
        - ip addr add 10.0.1.1/24 dev eth1
        - ip addr add fd00:1::1/64 dev eth1
        - ip addr add 10.0.2.1/24 dev eth2
        - ip addr add fd00:2::1/64 dev eth2
    lb1:
      exec:
        - ip addr add 10.0.1.2/24 dev eth1
        - ip addr add fd00:1::2/64 dev eth1
        - ip addr add 10.255.0.10/32 dev lo
        - ip addr add fd00:ff::10/128 dev lo
        - ip route add default via 10.0.1.1
        - ip route add default via fd00:1::1
    lb2:
      exec:
        - ip addr add 10.0.2.2/24 dev eth1
        - ip addr add fd00:2::2/64 dev eth1
        - ip addr add 10.255.0.10/32 dev lo
        - ip addr add fd00:ff::10/128 dev lo
        - ip route add default via 10.0.2.1
        - ip route add default via fd00:2::1
  links:
    - endpoints: ["branch:eth1", "lb1:eth1"]
    - endpoints: ["branch:eth2", "lb2:eth1"]
