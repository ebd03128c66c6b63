# This file sets nothing about OSPF, so its texts have the defaults.
nodes: [{name: lb1, address: 10.1.0.11}]
services:
  - {name: web, via: [kernel], vips: [10.255.0.10/32, "fd00:255::10/128"], check: {type: interface, device: lo}}
