# Only the hold-downs are shorter than the defaults. Each response has every address that is in use.
cluster: {name: edges, key_file: /etc/rhid/gossip.keys}
sites: [{name: beijing}, {name: shanghai}]
nodes:
  - {name: bj, site: beijing, address: 10.0.0.1}
  - {name: sh, site: shanghai, address: 10.0.0.2}
services:
  - {name: web, order: [bj, sh], check: {type: tcp}, servers: {addresses: ["self:443"]}, failback: {delay: 2s}}
dns:
  listen: ["self:53", "203.0.113.53:53", "198.51.100.53:53"]
  link_hold_down: 4s
  zones:
    - zone: gslb.bank.example
      nameservers: {ns1: [203.0.113.53], ns2: [198.51.100.53]}
      names:
        - name: ebank
          services: [web]
          max_addresses: 2
          answers:
            - {address: 203.0.113.10, site: beijing}
            - {address: 198.51.100.10, site: shanghai}
            - {address: "2001:db8:1::10", site: beijing}
            - {address: "2001:db8:2::10", site: shanghai}
