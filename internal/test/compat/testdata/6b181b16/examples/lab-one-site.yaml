# rhid on lb1: atm goes out by BGP, counter by kernel routes that FRR and BIRD
# carry into OSPF.
cluster:
  name: one-site
bgp:
  asn: 65010
  hold: 3s
kernel:
  next_hop: tier          # FRR before 9.0 reads the cost from the next hop
  tiers: [10, 100, 200]
  tier_devices: [rhid-t0, rhid-t1, rhid-t2] # and for IPv6 from the device
  readback: {from: [frr, bird]} # a route counts once both have it in their OSPF database
sites:
  - name: beijing
    routers:
      - {name: tor-frr, address: 10.1.1.2, asn: 65001, ttl_security: true, password_file: /etc/rhid/bgp.pw, families: [ipv4]}
      - {name: tor-frr-6, address: "fd00:1:1::2", asn: 65001, ttl_security: true, password_file: /etc/rhid/bgp.pw, families: [ipv6]}
      - {name: tor-bird, address: 10.1.2.2, asn: 65002, ttl_security: true, password_file: /etc/rhid/bgp.pw, families: [ipv4]}
      - {name: tor-bird-6, address: "fd00:1:2::2", asn: 65002, ttl_security: true, password_file: /etc/rhid/bgp.pw, families: [ipv6]}
nodes:
  - {name: lb1, site: beijing, address: 10.1.0.11}
checks:
  tcp-connect: {type: tcp, interval: 500ms, timeout: 400ms, fall: 2, rise: 2}
  http-root: {type: http, path: /, interval: 500ms, timeout: 400ms, fall: 2, rise: 2}
services:
  - name: atm
    vips: [10.255.0.10/32, "fd00:255::10/128"]
    via: [bgp]
    servers: {addresses: ["10.9.1.1:9100", "10.9.1.2:9100"], min_healthy: 1}
    check: tcp-connect
    metric: {base: 100, step: 100}
  - name: counter
    vips: [10.255.0.20/32, "fd00:255::20/128"]
    via: [kernel]
    servers: {addresses: ["10.9.1.1:9200", "10.9.1.2:9200"], min_healthy: 1}
    check: http-root
    metric: {base: 10, step: 90}
