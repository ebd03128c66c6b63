# Imported from anycast-healthchecker. Use the same file on every node, and read the notes at its
#   end.
# Node 1: anycast/anycast-healthchecker.conf, anycast/anycast-healthchecker.d/dns.conf
# Node 2: anycast/anycast-healthchecker.conf, anycast/anycast-healthchecker.d/dns.conf

# rhid rollout installs the keys from the files beside this one; rhid import --dir creates them.
cluster: {key_file: /var/lib/rhid/gossip.keys}
bgp: {asn: 65010}
allow: [10.255.0.0/24, "fd00:255::/64"]    # the routers accept only VIPs within these ranges
# These sessions stay as they are for the cutover. Afterwards add a password_file, and bfd: {interval: 300ms, multiplier: 3}.
sites:
  - name: main
    routers:
      - address: 10.1.0.1
        asn: 65000
        families: [ipv4]
      - address: "fd00:1::1"
        asn: 65000
nodes:    # a node finds its entry by its host name
  - {name: lb-1, site: main, address: 10.1.0.11}
  - {name: lb-2, site: main, address: 10.1.0.12}

checks:
  www.bank.example:
    type: http
    address: "10.255.0.10:80"
    path: /healthz
    expect_status: [200-399]
    allow_vip: true
    interval: 5s
    timeout: 2s
    fall: 3
    rise: 2
  dns:
    type: exec
    command: [/usr/local/bin/check-dns, "--name", "bank example", "--loss", "5%"]
    interval: 10s
    timeout: 1500ms
    fall: 3
    rise: 2

services:
  - name: www.bank.example
    vips: [10.255.0.10/32]
    ports: [80]
    order: [lb-1, lb-2]
    announcers: all
    metric: {step: 0}
    failback: {delay: 0s}
    damping: {penalty: 0}  # as in anycast-healthchecker; delete it to hold a flapping node down
    check: www.bank.example
    all_down: withdraw  # as in anycast-healthchecker; delete it to keep the last route if the check fails on every node
    vip: {bind: always}
  - name: dns
    vips: ["fd00:255::53/128"]
    ports: [443]
    order: [lb-1, lb-2]
    announcers: all
    metric: {step: 0}
    failback: {delay: 0s}
    damping: {penalty: 0}  # as in anycast-healthchecker; delete it to hold a flapping node down
    check: dns
    all_down: withdraw  # as in anycast-healthchecker; delete it to keep the last route if the check fails on every node
    vip: {bind: always}

# Do this before you go live:
# - check_cmd: runs as the unprivileged user of rhid-exec.service, on a read-only file system; make
#   sure that it works so
#     at anycast/anycast-healthchecker.d/dns.conf:2

# Not translated:
# - [daemon]: configures anycast_healthchecker and BIRD; rhid speaks BGP itself. If BIRD's filters
#   rank the nodes, set order and metric.step
#     at anycast/anycast-healthchecker.conf:1-3
# - [old.bank.example]: is disabled and withdrawn; check_disabled is true by default
#     at anycast/anycast-healthchecker.conf:10-14
# - interface: rhid binds the VIP to lo itself
#     at anycast/anycast-healthchecker.conf:17
