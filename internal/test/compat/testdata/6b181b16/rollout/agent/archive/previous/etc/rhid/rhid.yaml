cluster:
  name: compat
  port: 19946
  key_file: /etc/rhid/gossip.keys
  state_dir: /etc/rhid/state
  detection: lan
  settle_timeout: 1s
  convergence_time: 1s # loopback has no path probes to prove a handover
  path_probes: false
control: {socket: /etc/rhid/control.sock}
bgp: {asn: 65010, port: -1}
vip: {bind: never}
stop: {drain_time: 100ms}
sites: [{name: main}]
nodes:
  - {name: n1, site: main, address: 127.146.219.1, routers: [{name: core, address: 127.146.219.100, asn: 65000, port: 19179, source: 127.146.219.1, multihop: 2}]}
  - {name: n2, site: main, address: 127.146.219.2, routers: [{name: core, address: 127.146.219.100, asn: 65000, port: 19179, source: 127.146.219.2, multihop: 2}]}
  - {name: n3, site: main, address: 127.146.219.3, routers: [{name: core, address: 127.146.219.100, asn: 65000, port: 19179, source: 127.146.219.3, multihop: 2}]}
services:
  - name: atm
    vips: [203.0.113.201/32]
    order: [n1, n2, n3, ]
    announcers: 1
    check: {type: file, path: /etc/rhid/gossip.keys, interval: 500ms, timeout: 450ms, rise: 1}
    failback: {delay: 2s}
journal: {max_age: 1000h}
