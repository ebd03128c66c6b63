cluster: {name: interop, key_file: /tmp/gossip.keys, detection: lan}
nodes:
  - {name: a, address: 10.7.0.1}
  - {name: b, address: 10.7.0.2}
services:
  - name: atm
    vips: [10.255.0.10/32, "fd00:255::10/128"]
    order: [a, b]
    via: [kernel]
    check: {type: tcp, address: "self:9100"}
    failback: {delay: 1s}
  - name: pos
    vips: [10.255.0.11/32, "fd00:255::11/128"]
    order: [a, b]
    announcers: 2
    via: [kernel]
    check: {type: tcp, address: "self:9100"}
    failback: {delay: 1s}
