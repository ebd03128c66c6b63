# A load-balancer host with three links: one that will lose packets, one that
# will delay them (wire, a node that only passes frames on), and one that stays
# as it is.
name: links
topology:
  defaults:
    kind: linux
    image: rhid-lab:latest
    cmd: sleep infinity
    privileged: false
    cap-add: [NET_ADMIN, NET_RAW]
    sysctls:
      net.ipv4.ip_forward: 0
      net.ipv6.conf.all.accept_dad: 0
      net.ipv6.conf.default.accept_dad: 0
  nodes:
    lb:
      binds:
        - rhid.yaml:/etc/rhid/rhid.yaml:ro
        - ../../../../../bin/rhid:/usr/bin/rhid:ro
      exec:
        - ip addr add 10.1.1.11/24 dev eth1
        - ip addr add 10.1.2.11/24 dev eth2
        - ip addr add 10.1.3.11/24 dev eth3
        - mkdir -p /run/rhid
    wire: {}
    far:
      exec:
        - ip addr add 10.1.1.1/24 dev eth1
        - ip addr add 10.1.2.1/24 dev eth2
        - ip addr add 10.1.3.1/24 dev eth3
  links:
    - endpoints: ["lb:eth1", "far:eth1"]
    - endpoints: ["lb:eth2", "wire:eth1"]
    - endpoints: ["wire:eth2", "far:eth2"]
    - endpoints: ["lb:eth3", "far:eth3"]
