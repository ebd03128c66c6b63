# rhid on one load-balancer host: an HTTPS service and a TCP service, announced
# to one router over BGP. Change addresses and AS numbers, then:
#   rhid config check /etc/rhid/rhid.yaml
bgp:
  asn: 65010

nodes:
  - name: lb-1 # the host name, or the value of "rhid run --node"
    address: 10.1.0.11
    routers:
      - address: 10.1.0.1
        asn: 65000
        # password_file: /etc/rhid/bgp.pw
        # ttl_security: true

checks:
  web:
    type: https
    path: /healthz
    skip_verify: true

services:
  - name: web
    vips: [10.255.0.10/32]
    ports: [443]
    servers:
      addresses: ["10.9.1.1:443", "10.9.1.2:443"]
      min_healthy: 1
    check: web # also check this host's load balancer: see docs/how-to/load-balancers.md

  - name: pos
    vips: [10.255.0.11/32]
    ports: [9100]
    servers:
      addresses: ["10.9.1.1:9100", "10.9.1.2:9100"]
      min_healthy: 50%
    check: {type: tcp, interval: 1s, timeout: 500ms, fall: 3, rise: 2}
