cluster: {name: interop, key_file: /tmp/gossip.keys, detection: lan}
bgp: {asn: 65010}
nodes:
  - name: a
    address: 10.7.0.1
    routers:
      - {name: tor4, address: 10.1.1.2, source: 10.1.1.1, asn: 65001, families: [ipv4]}
      - {name: tor6, address: "fd00:1:1::2", source: "fd00:1:1::1", asn: 65001, families: [ipv6]}
  - name: b
    address: 10.7.0.2
    routers:
      - {name: tor4, address: 10.1.2.2, source: 10.1.2.1, asn: 65001, families: [ipv4]}
      - {name: tor6, address: "fd00:1:2::2", source: "fd00:1:2::1", asn: 65001, families: [ipv6]}
services:
  - name: atm
    vips: [10.255.0.10/32, "fd00:255::10/128"]
    order: [a, b]
    check: {type: tcp, address: "self:9100"}
    failback: {delay: 1s}
