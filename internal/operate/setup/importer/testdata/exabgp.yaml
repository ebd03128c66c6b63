# Imported from exabgp. Use the same file on every node, and read the notes at its end.
# Node 1: exabgp/lb-1.conf, exabgp/dns.conf
# Node 2: exabgp/lb-2.conf, exabgp/dns.conf

# rhid rollout installs the keys from the files beside this one; rhid import --dir creates them.
cluster: {key_file: /var/lib/rhid/gossip.keys}
bgp: {asn: 65010}
allow: [10.255.0.0/24]    # the routers accept only VIPs within these ranges
# These sessions stay as they are for the cutover. Afterwards add a password_file, and bfd: {interval: 300ms, multiplier: 3}.
sites:
  - name: main
    routers:
      - address: 10.1.0.1
        asn: 65000
        families: [ipv4]
        hold: 30s
        password_file: /etc/rhid/bgp-10.1.0.1.password
        multihop: 64
      - address: 10.1.0.2
        asn: 65000
        families: [ipv4]
        hold: 30s
        multihop: 64
nodes:    # a node finds its entry by its host name
  - {name: lb-1, site: main, address: 10.1.0.11}
  - {name: lb-2, site: main, address: 10.1.0.12}

checks:
  web:
    type: http
    address: "10.255.0.10:8080"
    path: /healthz
    expect_status: [200-399]
    allow_vip: true
    interval: 2330ms
    timeout: 2320ms
    fall: 3
    rise: 3
  web-patient:
    type: http
    address: "10.255.0.10:8080"
    path: /healthz
    expect_status: [200-399]
    allow_vip: true
    interval: 5s
    timeout: 4990ms
    fall: 1
    rise: 3
  dns:
    type: exec
    command: ["dig +short @127.0.0.1 bank.example | grep -q ."]
    shell: true
    interval: 3s
    timeout: 2s
    fall: 3
    rise: 2
    maintenance_file: /etc/exabgp/dns.disabled

services:
  - name: web
    vips: [10.255.0.10/32]
    ports: [8080]
    order: [lb-1, lb-2]
    announcers: all
    metric: {base: 100, step: 50}
    failback: {delay: 0s}
    damping: {penalty: 0}  # as in exabgp; delete it to hold a flapping node down
    check: {any: [web, web-patient]}
    all_down: withdraw  # as in exabgp; delete it to keep the last route if the check fails on every node
    vip: {bind: always}
    communities: ["65010:100"]
  - name: web-2
    vips: [10.255.0.11/32]
    ports: [8080]
    order: [lb-2, lb-1]
    announcers: all
    metric: {base: 100, step: 50}
    failback: {delay: 0s}
    damping: {penalty: 0}  # as in exabgp; delete it to hold a flapping node down
    check: {any: [web, web-patient]}
    all_down: withdraw  # as in exabgp; delete it to keep the last route if the check fails on every node
    vip: {bind: always}
    communities: ["65010:100"]
  - name: dns
    vips: [10.255.0.128/25]
    ports: [443]
    order: [lb-1, lb-2]
    announcers: all
    metric: {base: 100, step: 0}
    failback: {delay: 0s}
    damping: {penalty: 0}  # as in exabgp; delete it to hold a flapping node down
    check: dns
    all_down: announce  # there is a route even if the check fails on every node
    vip: {bind: always}

# Do this before you go live:
# - --command: runs as the unprivileged user of rhid-exec.service, on a read-only file system; make
#   sure that it works so
#     at exabgp/dns.conf:2
# - md5-password: write the password to /etc/rhid/bgp-10.1.0.1.password, with mode 0600
#     at exabgp/lb-1.conf:28, exabgp/lb-2.conf:28

# Translated with a difference:
# - --cmd: runs as two checks, with timeouts of 2330ms and 5s, and is down when both are; a command
#   that hangs counts as down within 14s
#     at exabgp/lb-1.conf:2, exabgp/lb-2.conf:2

# Not translated:
# - encoder: only for ExaBGP's API
#     at exabgp/lb-1.conf:3, exabgp/lb-1.conf:7, exabgp/lb-2.conf:3, exabgp/lb-2.conf:7
# - --rise: overridden at exabgp/lb-1.conf:6
#     at exabgp/dns.conf:4
# - description: only describes the session
#     at exabgp/lb-1.conf:32, exabgp/lb-2.conf:32
# - --rise: overridden at exabgp/lb-2.conf:6
#     at exabgp/dns.conf:4
