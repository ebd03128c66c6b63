# The same file on all four nodes. Timers are short and damping is off, for experiments.
cluster: {name: gslb, key_file: /etc/rhid/gossip.keys}
bgp: {asn: 65010, hold: 9s}
sites:
  - name: beijing
    vars: {server_net: 10.1.9}
    links:
      - {name: bj-telecom, check: gateway, addresses: [10.1.101.1], window: 4, max_loss: 50}
      - {name: bj-unicom, check: gateway, addresses: [10.1.102.1], window: 4, max_loss: 50}
  - name: shanghai
    vars: {server_net: 10.2.9}
    links:
      - {name: sh-telecom, check: gateway, addresses: [10.2.101.1], window: 4, max_loss: 50}
      - {name: sh-unicom, check: gateway, addresses: [10.2.102.1], window: 4, max_loss: 50}
nodes:
  - {name: bj1, site: beijing, address: 10.1.1.1, routers: [{address: 10.1.1.2, asn: 65001, families: [ipv4]}]}
  - {name: bj2, site: beijing, address: 10.1.2.1, routers: [{address: 10.1.2.2, asn: 65001, families: [ipv4]}]}
  - {name: sh1, site: shanghai, address: 10.2.1.1, routers: [{address: 10.2.1.2, asn: 65001, families: [ipv4]}]}
  - {name: sh2, site: shanghai, address: 10.2.2.1, routers: [{address: 10.2.2.2, asn: 65001, families: [ipv4]}]}
checks:
  gateway: {type: icmp, interval: 500ms}
  tcp: {type: tcp, interval: 500ms}
  haproxy: {type: http, address: "127.0.0.1:8404", path: /healthz, dependency: local}
  nameserver: {type: dns, address: "self:53", query: _health.gslb.bank.example, record: TXT, dependency: local}
  # Production would use a check of type load.
  not-busy: {type: file, path: /run/busy, absent: true, interval: 500ms}
overload: not-busy
defaults: {order: [bj1, bj2, sh1, sh2], failback: {delay: 10s}, damping: {penalty: 0}}
services:
  # Within a site, BGP moves the public addresses between the two nodes.
  - {name: front-bj, vips: [203.0.113.10/32, 203.0.113.138/32], ports: [80], order: [bj1, bj2], check: haproxy}
  - {name: front-sh, vips: [198.51.100.10/32, 198.51.100.138/32], ports: [80], order: [sh1, sh2], check: haproxy}
  - {name: ns1, vips: [203.0.113.53/32], order: [bj1, bj2], announcers: 2, check: nameserver}
  - {name: ns2, vips: [198.51.100.153/32], order: [sh1, sh2], announcers: 2, check: nameserver}
  # Between the sites, DNS moves the clients. These services need no VIPs.
  - name: web
    servers: {addresses: ["${server_net}.1:8080", "${server_net}.2:8080"]}
    check: tcp
  - name: app
    servers: {addresses: ["${server_net}.1:8081"]}
    check: tcp
    failback: {mode: manual}
  - {name: search, servers: {addresses: ["${server_net}.1:8082"]}, check: tcp}
  - {name: pay, check: haproxy}
  - {name: ledger, servers: {addresses: ["${server_net}.1:8083"]}, check: tcp}
groups:
  - {name: payments, services: [pay, ledger], colocate: site, sites: [beijing, shanghai]}
dns:
  listen: ["self:53", "203.0.113.53:53", "198.51.100.153:53"]
  clients: {file: /etc/rhid/clients.csv}
  regions: {north: [beijing, shanghai], south: [shanghai, beijing]}
  link_hold_down: 10s
  shed: {step: 20%, every: 10s, max: 60%}
  rate_limit: {exempt: [10.0.0.0/8, 192.0.2.53/32]}
  zones:
    - zone: gslb.bank.example
      nameservers: {ns1: [203.0.113.53], ns2: [198.51.100.153]}
      names:
        - name: ebank
          ttl: &ttl 5s
          services: [front-bj, front-sh, web, app]
          optional_services: [search]
          answers: &answers
            - {address: 203.0.113.10, site: beijing, isp: telecom, link: bj-telecom, weight: 40}
            - {address: 203.0.113.138, site: beijing, isp: unicom, link: bj-unicom, weight: 30}
            - {address: 198.51.100.10, site: shanghai, isp: telecom, link: sh-telecom, weight: 20}
            - {address: 198.51.100.138, site: shanghai, isp: unicom, link: sh-unicom, weight: 10}
        - {name: ebank2, ttl: *ttl, backup_of: ebank}
        - {name: mobile, ttl: *ttl, services: [front-bj, front-sh, web], prefer: [isp, region], answers: *answers}
        - {name: portal, ttl: *ttl, services: [front-bj, front-sh, web], trickle: 10%, answers: *answers}
        - {name: pay, ttl: *ttl, services: [pay], optional_services: [ledger], answers: *answers}
