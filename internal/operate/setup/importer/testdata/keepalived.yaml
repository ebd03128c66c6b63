# Imported from keepalived. Use the same file on every node, and read the notes at its end.
# Node 1: keepalived/lb-1/keepalived.conf, keepalived/lb-1/conf.d/atm.conf
# Node 2: keepalived/lb-2/keepalived.conf
# With the checks of web, rhid will not notice a proxy that hangs, is full or has lost its servers,
#   and a drill cannot show that the RTO is met.
# If the proxy is HAProxy, import again with --haproxy-config.

# rhid rollout installs the keys from the files beside this one; rhid import --dir creates them.
cluster: {key_file: /var/lib/rhid/gossip.keys}
bgp: {asn: 65010}
allow: [10.255.0.0/24]    # the routers accept only VIPs within these ranges
sites:
  - name: main
    routers:
      - address: 10.1.0.1
        asn: 65000
        password_file: /etc/rhid/bgp.password
        bfd: {interval: 300ms, multiplier: 3}    # suits virtual machines
nodes:    # a node finds its entry by its host name
  - {name: lb-1, site: main, address: 10.1.0.11}
  - {name: lb-2, site: main, address: 10.1.0.12}

checks:
  haproxy:
    type: process
    name: haproxy
    interval: 2s
    fall: 1
    rise: 1
  web_ok:
    type: http
    address: "self:8080"
    path: /healthz
    expect_status: [200-399]
    interval: 2s
    timeout: 1s
    fall: 3
    rise: 2

services:
  - name: web
    vips: [10.255.0.10/32, 10.255.0.11/32]
    ports: [443]
    order: [lb-1, lb-2]  # by priority: 130, 120
    failback: {delay: 0s}
    damping: {penalty: 0}  # as in keepalived; delete it to hold a flapping node down
    check: haproxy
  - name: atm
    vips: [10.255.0.20/32]
    ports: [9100]
    order: [lb-2, lb-1]  # by priority: 150, 100
    failback: {mode: never}
    damping: {penalty: 0}  # as in keepalived; delete it to hold a flapping node down
    check: web_ok
    all_down: withdraw  # as in keepalived; delete it to keep the last route if the check fails on every node

notify:
  - name: web-notify
    services: [web]
    exec:
      command: [/bin/echo, changed]
      keepalived: true
  - name: web-master
    services: [web]
    exec:
      command: [sh, "-c", "[ \"$3\" = MASTER ] || exit 0; exec /bin/echo 'now master'", sh]
      keepalived: true

# Do this before you go live:
# - notify: runs as the unprivileged user of rhid-exec.service, on a read-only file system; make
#   sure that it works so
#     at keepalived/lb-1/keepalived.conf:47, keepalived/lb-2/keepalived.conf:47
# - notify_master: runs as the unprivileged user of rhid-exec.service, on a read-only file system;
#   make sure that it works so
#     at keepalived/lb-1/keepalived.conf:48, keepalived/lb-2/keepalived.conf:48
# - virtual_server: rhid does not configure IPVS: keep this block in keepalived, or use another load
#   balancer
#     at keepalived/lb-1/conf.d/atm.conf:15, keepalived/lb-2/keepalived.conf:65

# Translated with a difference:
# - 10.255.0.10/24: dev eth0 label eth0:web is dropped: rhid binds VIPs to lo
#     at keepalived/lb-1/keepalived.conf:39, keepalived/lb-2/keepalived.conf:39
# - haproxy: its weight is dropped, so that the service moves as soon as HAProxy exits
#     at keepalived/lb-1/keepalived.conf:45, keepalived/lb-2/keepalived.conf:45

# Not translated:
# - router_id: a node is identified by its name
#     at keepalived/lb-1/keepalived.conf:3, keepalived/lb-2/keepalived.conf:3
# - notification_email: rhid sends no mail; see notify
#     at keepalived/lb-1/keepalived.conf:4-6, keepalived/lb-2/keepalived.conf:4-6
# - enable_script_security: commands run as the user of rhid-exec.service
#     at keepalived/lb-1/keepalived.conf:7, keepalived/lb-2/keepalived.conf:7
# - script_user: commands run as the user of rhid-exec.service
#     at keepalived/lb-1/keepalived.conf:8, keepalived/lb-2/keepalived.conf:8
# - interface: rhid moves the VIP when a node loses its last router; links can track an interface
#     at keepalived/lb-1/keepalived.conf:26, keepalived/lb-1/conf.d/atm.conf:3,
#        keepalived/lb-2/keepalived.conf:26, keepalived/lb-2/keepalived.conf:53
# - virtual_router_id: only for VRRP and ARP, which rhid does not use
#     at keepalived/lb-1/keepalived.conf:27, keepalived/lb-1/conf.d/atm.conf:4,
#        keepalived/lb-2/keepalived.conf:27, keepalived/lb-2/keepalived.conf:54
# - advert_int: cluster.detection sets how fast a failed node is detected
#     at keepalived/lb-1/keepalived.conf:29, keepalived/lb-2/keepalived.conf:29
# - authentication: cluster.key_file authenticates the nodes
#     at keepalived/lb-1/keepalived.conf:30-33, keepalived/lb-2/keepalived.conf:30-33
# - delay_loop: IPVS's servers never moved the VIP; see servers
#     at keepalived/lb-1/conf.d/atm.conf:16, keepalived/lb-2/keepalived.conf:66
# - lb_algo: rhid does not configure IPVS
#     at keepalived/lb-1/conf.d/atm.conf:17, keepalived/lb-2/keepalived.conf:67
# - lb_kind: rhid does not configure IPVS
#     at keepalived/lb-1/conf.d/atm.conf:18, keepalived/lb-2/keepalived.conf:68
# - real_server: IPVS's servers never moved the VIP; see servers
#     at keepalived/lb-1/conf.d/atm.conf:20-24, keepalived/lb-1/conf.d/atm.conf:25-29,
#        keepalived/lb-2/keepalived.conf:70-74, keepalived/lb-2/keepalived.conf:75-79
