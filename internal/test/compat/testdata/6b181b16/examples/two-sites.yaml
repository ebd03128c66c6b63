# 200 services on 6 nodes in 2 data centres; every node uses this file. Templates hold
# the shared settings, and ${…} variables the differences. To print a node's
# effective configuration:
#   rhid config show --node lb-sh-1 /etc/rhid/rhid.yaml
cluster: {name: branches, key_file: /var/lib/rhid/gossip.keys}
bgp: {asn: 65010}
allow: [10.255.0.0/16]

sites:
  - name: beijing
    vars: {haproxy: /run/haproxy-rhid.sock}
    routers: [{name: tor-bj-1, address: 10.1.0.1, asn: 65000}, {name: tor-bj-2, address: 10.1.0.2, asn: 65000}]
  - name: shanghai
    vars: {haproxy: /var/lib/haproxy/rhid.sock}
    routers: [{name: tor-sh-1, address: 10.2.0.1, asn: 65000}, {name: tor-sh-2, address: 10.2.0.2, asn: 65000}]

nodes:
  - {name: lb-bj-1, site: beijing, address: 10.1.0.11, capacity: 80}
  - {name: lb-bj-2, site: beijing, address: 10.1.0.12, capacity: 80}
  - {name: lb-bj-3, site: beijing, address: 10.1.0.13, capacity: 80, vars: {haproxy: /run/haproxy-new/rhid.sock}}
  - {name: lb-sh-1, site: shanghai, address: 10.2.0.11, capacity: 80}
  - {name: lb-sh-2, site: shanghai, address: 10.2.0.12, capacity: 80}
  - {name: lb-sh-3, site: shanghai, address: 10.2.0.13, capacity: 80}

defaults: # apply to every service
  failback: {delay: 5m}

templates: # apply to the services that reference them
  atm:
    name: atm-${n}
    vips: ["10.255.1.${n}/32"]
    ports: [9100]
    priority: 10
    check: {type: haproxy, socket: "${haproxy}", backend: "atm-${n}"}
  counter:
    name: counter-${n}
    vips: ["10.255.2.${n}/32"]
    ports: [443]
    check: {type: haproxy, socket: "${haproxy}", backend: "counter-${n}"}

services: [
  {template: atm, vars: {n: 1}}, {template: atm, vars: {n: 2}}, {template: atm, vars: {n: 3}},
  {template: atm, vars: {n: 4}}, {template: atm, vars: {n: 5}}, {template: atm, vars: {n: 6}},
  {template: atm, vars: {n: 7}}, {template: atm, vars: {n: 8}}, {template: atm, vars: {n: 9}},
  {template: atm, vars: {n: 10}}, {template: atm, vars: {n: 11}}, {template: atm, vars: {n: 12}},
  {template: atm, vars: {n: 13}}, {template: atm, vars: {n: 14}}, {template: atm, vars: {n: 15}},
  {template: atm, vars: {n: 16}}, {template: atm, vars: {n: 17}}, {template: atm, vars: {n: 18}},
  {template: atm, vars: {n: 19}}, {template: atm, vars: {n: 20}}, {template: atm, vars: {n: 21}},
  {template: atm, vars: {n: 22}}, {template: atm, vars: {n: 23}}, {template: atm, vars: {n: 24}},
  {template: atm, vars: {n: 25}}, {template: atm, vars: {n: 26}}, {template: atm, vars: {n: 27}},
  {template: atm, vars: {n: 28}}, {template: atm, vars: {n: 29}}, {template: atm, vars: {n: 30}},
  {template: atm, vars: {n: 31}}, {template: atm, vars: {n: 32}}, {template: atm, vars: {n: 33}},
  {template: atm, vars: {n: 34}}, {template: atm, vars: {n: 35}}, {template: atm, vars: {n: 36}},
  {template: atm, vars: {n: 37}}, {template: atm, vars: {n: 38}}, {template: atm, vars: {n: 39}},
  {template: atm, vars: {n: 40}}, {template: atm, vars: {n: 41}}, {template: atm, vars: {n: 42}},
  {template: atm, vars: {n: 43}}, {template: atm, vars: {n: 44}}, {template: atm, vars: {n: 45}},
  {template: atm, vars: {n: 46}}, {template: atm, vars: {n: 47}}, {template: atm, vars: {n: 48}},
  {template: atm, vars: {n: 49}}, {template: atm, vars: {n: 50}}, {template: atm, vars: {n: 51}},
  {template: atm, vars: {n: 52}}, {template: atm, vars: {n: 53}}, {template: atm, vars: {n: 54}},
  {template: atm, vars: {n: 55}}, {template: atm, vars: {n: 56}}, {template: atm, vars: {n: 57}},
  {template: atm, vars: {n: 58}}, {template: atm, vars: {n: 59}}, {template: atm, vars: {n: 60}},
  {template: atm, vars: {n: 61}}, {template: atm, vars: {n: 62}}, {template: atm, vars: {n: 63}},
  {template: atm, vars: {n: 64}}, {template: atm, vars: {n: 65}}, {template: atm, vars: {n: 66}},
  {template: atm, vars: {n: 67}}, {template: atm, vars: {n: 68}}, {template: atm, vars: {n: 69}},
  {template: atm, vars: {n: 70}}, {template: atm, vars: {n: 71}}, {template: atm, vars: {n: 72}},
  {template: atm, vars: {n: 73}}, {template: atm, vars: {n: 74}}, {template: atm, vars: {n: 75}},
  {template: atm, vars: {n: 76}}, {template: atm, vars: {n: 77}}, {template: atm, vars: {n: 78}},
  {template: atm, vars: {n: 79}}, {template: atm, vars: {n: 80}}, {template: atm, vars: {n: 81}},
  {template: atm, vars: {n: 82}}, {template: atm, vars: {n: 83}}, {template: atm, vars: {n: 84}},
  {template: atm, vars: {n: 85}}, {template: atm, vars: {n: 86}}, {template: atm, vars: {n: 87}},
  {template: atm, vars: {n: 88}}, {template: atm, vars: {n: 89}}, {template: atm, vars: {n: 90}},
  {template: atm, vars: {n: 91}}, {template: atm, vars: {n: 92}}, {template: atm, vars: {n: 93}},
  {template: atm, vars: {n: 94}}, {template: atm, vars: {n: 95}}, {template: atm, vars: {n: 96}},
  {template: atm, vars: {n: 97}}, {template: atm, vars: {n: 98}}, {template: atm, vars: {n: 99}},
  {template: atm, vars: {n: 100}},
  {template: counter, vars: {n: 1}}, {template: counter, vars: {n: 2}}, {template: counter, vars: {n: 3}},
  {template: counter, vars: {n: 4}}, {template: counter, vars: {n: 5}}, {template: counter, vars: {n: 6}},
  {template: counter, vars: {n: 7}}, {template: counter, vars: {n: 8}}, {template: counter, vars: {n: 9}},
  {template: counter, vars: {n: 10}}, {template: counter, vars: {n: 11}}, {template: counter, vars: {n: 12}},
  {template: counter, vars: {n: 13}}, {template: counter, vars: {n: 14}}, {template: counter, vars: {n: 15}},
  {template: counter, vars: {n: 16}}, {template: counter, vars: {n: 17}}, {template: counter, vars: {n: 18}},
  {template: counter, vars: {n: 19}}, {template: counter, vars: {n: 20}}, {template: counter, vars: {n: 21}},
  {template: counter, vars: {n: 22}}, {template: counter, vars: {n: 23}}, {template: counter, vars: {n: 24}},
  {template: counter, vars: {n: 25}}, {template: counter, vars: {n: 26}}, {template: counter, vars: {n: 27}},
  {template: counter, vars: {n: 28}}, {template: counter, vars: {n: 29}}, {template: counter, vars: {n: 30}},
  {template: counter, vars: {n: 31}}, {template: counter, vars: {n: 32}}, {template: counter, vars: {n: 33}},
  {template: counter, vars: {n: 34}}, {template: counter, vars: {n: 35}}, {template: counter, vars: {n: 36}},
  {template: counter, vars: {n: 37}}, {template: counter, vars: {n: 38}}, {template: counter, vars: {n: 39}},
  {template: counter, vars: {n: 40}}, {template: counter, vars: {n: 41}}, {template: counter, vars: {n: 42}},
  {template: counter, vars: {n: 43}}, {template: counter, vars: {n: 44}}, {template: counter, vars: {n: 45}},
  {template: counter, vars: {n: 46}}, {template: counter, vars: {n: 47}}, {template: counter, vars: {n: 48}},
  {template: counter, vars: {n: 49}}, {template: counter, vars: {n: 50}}, {template: counter, vars: {n: 51}},
  {template: counter, vars: {n: 52}}, {template: counter, vars: {n: 53}}, {template: counter, vars: {n: 54}},
  {template: counter, vars: {n: 55}}, {template: counter, vars: {n: 56}}, {template: counter, vars: {n: 57}},
  {template: counter, vars: {n: 58}}, {template: counter, vars: {n: 59}}, {template: counter, vars: {n: 60}},
  {template: counter, vars: {n: 61}}, {template: counter, vars: {n: 62}}, {template: counter, vars: {n: 63}},
  {template: counter, vars: {n: 64}}, {template: counter, vars: {n: 65}}, {template: counter, vars: {n: 66}},
  {template: counter, vars: {n: 67}}, {template: counter, vars: {n: 68}}, {template: counter, vars: {n: 69}},
  {template: counter, vars: {n: 70}}, {template: counter, vars: {n: 71}}, {template: counter, vars: {n: 72}},
  {template: counter, vars: {n: 73}}, {template: counter, vars: {n: 74}}, {template: counter, vars: {n: 75}},
  {template: counter, vars: {n: 76}}, {template: counter, vars: {n: 77}}, {template: counter, vars: {n: 78}},
  {template: counter, vars: {n: 79}}, {template: counter, vars: {n: 80}}, {template: counter, vars: {n: 81}},
  {template: counter, vars: {n: 82}}, {template: counter, vars: {n: 83}}, {template: counter, vars: {n: 84}},
  {template: counter, vars: {n: 85}}, {template: counter, vars: {n: 86}}, {template: counter, vars: {n: 87}},
  {template: counter, vars: {n: 88}}, {template: counter, vars: {n: 89}}, {template: counter, vars: {n: 90}},
  {template: counter, vars: {n: 91}}, {template: counter, vars: {n: 92}}, {template: counter, vars: {n: 93}},
  {template: counter, vars: {n: 94}}, {template: counter, vars: {n: 95}}, {template: counter, vars: {n: 96}},
  {template: counter, vars: {n: 97}}, {template: counter, vars: {n: 98}}, {template: counter, vars: {n: 99}},
  {template: counter, vars: {n: 100}},
]
