cluster: {name: ospf, insecure: true, detection: fast, settle_timeout: 2s, state_dir: /run/rhid}
kernel: {next_hop: tier, tier_devices: [rhid-t0, rhid-t1, rhid-t2]}
nodes:
  - {name: lb1, address: 10.7.0.1}
  - {name: lb2, address: 10.7.0.2}
  - {name: bird, address: 10.7.0.3}
services:
  - name: atm
    vips: [10.255.0.10/32, "fd00:255::10/128"]
    order: [lb1, lb2]
    via: [kernel]
    metric: {base: 10, step: 90}
    failback: {delay: 1s}
    check: {type: interface, device: lo, interval: 200ms}
  - name: pos
    vips: [10.255.0.11/32, "fd00:255::11/128"]
    order: [lb1, bird]
    via: [kernel]
    metric: {base: 10, step: 90}
    failback: {delay: 1s}
    check: {type: interface, device: lo, interval: 200ms}
