# rhid on all four hosts: the same file everywhere, each finds itself by its host
# name. The nodes' addresses are those of the gossip network; BGP goes over the
# links to the cores.
cluster:
  name: two-dc
  key_file: /etc/rhid/gossip.keys
  detection: fast
bgp:
  asn: 65010               # one for all, so that routers compare MED
  hold: 3s
sites: [{name: a}, {name: b}]
nodes:
  - name: a1
    site: a
    address: 10.7.0.11
    routers: [{name: core-a, address: 10.1.1.2, asn: 65001, ttl_security: true, password_file: /etc/rhid/bgp.pw, families: [ipv4]}]
  - name: a2
    site: a
    address: 10.7.0.12
    routers: [{name: core-a, address: 10.1.2.2, asn: 65001, ttl_security: true, password_file: /etc/rhid/bgp.pw, families: [ipv4]}]
  - name: b1
    site: b
    address: 10.7.0.21
    routers: [{name: core-b, address: 10.2.1.2, asn: 65002, ttl_security: true, password_file: /etc/rhid/bgp.pw, families: [ipv4]}]
  - name: b2
    site: b
    address: 10.7.0.22
    routers: [{name: core-b, address: 10.2.2.2, asn: 65002, ttl_security: true, password_file: /etc/rhid/bgp.pw, families: [ipv4]}]
checks:
  # Without this check, a node whose HAProxy has died would keep its VIPs.
  haproxy: {type: http, address: "127.0.0.1:8404", path: /healthz, dependency: local}
  tcp: {type: tcp, interval: 500ms, timeout: 400ms, fall: 2, rise: 2}
services:
  - name: atm
    vips: [10.255.0.10/32]
    ports: [9101]
    order: [a1, a2, b1, b2]
    announcers: 1
    servers: {addresses: ["10.9.1.1:9101", "10.9.2.1:9101"], min_healthy: 1}
    check: {all: [haproxy, tcp]}
    failback: {mode: auto, delay: 10s}
  - name: pos
    vips: [10.255.0.20/32]
    ports: [9102]
    order: [a2, a1, b2, b1]
    announcers: 1
    servers: {addresses: ["10.9.1.1:9102", "10.9.2.1:9102"], min_healthy: 1}
    check: {all: [haproxy, tcp]}
    failback: {mode: auto, delay: 10s}
  - name: counter
    vips: [10.255.0.30/32]
    ports: [9103]
    order: [b1, b2, a1, a2]
    announcers: 1
    servers: {addresses: ["10.9.1.1:9103", "10.9.2.1:9103"], min_healthy: 1}
    check: {all: [haproxy, tcp]}
    failback: {mode: auto, delay: 10s}
  - name: esign
    vips: [10.255.0.40/32]
    ports: [9104]
    order: [b2, b1, a2, a1]
    announcers: 1
    servers: {addresses: ["10.9.1.1:9104", "10.9.2.1:9104"], min_healthy: 1}
    check: {all: [haproxy, tcp]}
    failback: {mode: auto, delay: 10s}
