cluster: {name: shedding, insecure: true}
sites:
  - name: beijing
    links:
      - name: bj-uplink
        check: {type: interface, device: eth1}
        load: {type: utilisation, address: "203.0.113.1:161", device: eth1, capacity: 2Mbit, average: 6s,
               user: rhid, auth_file: /etc/rhid/snmp.secret, priv_file: /etc/rhid/snmp.secret}
      - name: same-by-v2c
        check: {type: interface, device: eth1}
        load: {type: utilisation, address: "203.0.113.1:161", device: eth1, capacity: 2Mbit, average: 6s,
               community_file: /etc/rhid/snmp.secret}
  - name: shanghai
    links:
      - name: sh-uplink
        check: {type: interface, device: eth1}
        load: {type: utilisation, device: eth1, capacity: 2Mbit, average: 6s}
nodes:
  - {name: bj, site: beijing, address: 10.0.0.1}
  - {name: sh, site: shanghai, address: 10.0.0.2}
services:
  - {name: web, check: {type: tcp, address: "self:80"}, failback: {delay: 1s}}
  - {name: spare-capacity, check: {type: file, path: /run/busy, absent: true}, failback: {delay: 1s}}
dns:
  listen: ["0.0.0.0:53"]
  shed: {every: 12s, step: 15%}
  zones:
    - zone: gslb.bank.example
      nameservers: {ns1: [203.0.113.10], ns2: [198.51.100.10]}
      names:
        - name: ebank
          ttl: 1s
          services: [web]
          optional_services: [spare-capacity]
          shed: {links: true, below_score: 75}
          answers: &answers
            - {address: 203.0.113.10, site: beijing, link: bj-uplink}
            - {address: 198.51.100.10, site: shanghai, link: sh-uplink, weight: 0}
        - {name: both, ttl: 1h, services: [web], max_addresses: 2, answers: *answers}
