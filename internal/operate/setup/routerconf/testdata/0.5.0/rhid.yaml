# Release 0.5.0 printed the other files here from this one: rhid config router rhid.yaml --for VENDOR
cluster: {insecure: true}
bgp: {asn: 65010, hold: 30s}
nodes:
  - {name: lb3, address: 10.1.0.3, routers: [{name: tor, asn: 65000, address: 10.1.0.254, next_hop6: "fd00::3", multihop: 2}]}
  - {name: lb1, address: 10.1.0.1, routers: [{name: tor, asn: 65000, address: 10.1.0.254, next_hop6: "fd00::1", ttl_security: true, bfd: {}}]}
  - {name: lb2, address: 10.1.0.2, routers: [{name: tor, asn: 65000, address: 10.1.0.254, next_hop6: "fd00::2"}]}
services:
  - {name: a, vips: [10.255.0.30/32, 10.255.0.20/32, "fd00:255::20/128"], check: {type: interface, device: lo}}
  - {name: b, vips: [10.255.0.10/32, "fd00:255::10/128"], check: {type: interface, device: lo}}
