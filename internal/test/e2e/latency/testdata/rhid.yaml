# The latency timers and margins are the defaults.
cluster: {name: latency, key_file: /etc/rhid/gossip.keys}
sites: [{name: beijing}, {name: shanghai}]
nodes:
  - {name: bj, site: beijing, address: 10.0.0.1}
  - {name: sh, site: shanghai, address: 10.0.0.2}
services:
  - {name: web, check: {type: file, path: /run/down, absent: true}, failback: {delay: 1s}}
dns:
  listen: ["0.0.0.0:53"]
  clients: {file: /etc/rhid/clients.csv}
  regions: {north: [beijing, shanghai], south: [shanghai, beijing]}
  latency:
    sources:
      - {site: beijing, addresses: [203.0.113.12, 203.0.113.11]} # the first is another node's
      - {site: shanghai, addresses: [198.51.100.11]}
  zones:
    - zone: gslb.bank.example
      nameservers: {ns1: [203.0.113.53], ns2: [198.51.100.53]}
      names:
        - name: ebank
          ttl: 1s
          services: [web]
          prefer: [latency, region]
          answers:
            - {address: 203.0.113.10, site: beijing}
            - {address: 198.51.100.10, site: shanghai}
