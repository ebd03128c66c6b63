nodes:
  - name: lb
    address: 10.1.1.11
    links:
      - {name: lossy, check: {type: icmp}, addresses: [10.1.1.1], effect: down}
      - {name: slow, check: {type: icmp}, addresses: [10.1.2.1], max_delay: 100ms}
      - {name: clean, check: {type: icmp}, addresses: [10.1.3.1], max_delay: 100ms}
services:
  - name: atm
    vips: [10.255.0.10/32]
    via: [kernel]
    failback: {delay: 1s}
    check: {type: interface, device: eth3}
