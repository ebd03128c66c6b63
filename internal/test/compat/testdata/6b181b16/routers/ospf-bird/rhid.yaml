# The same file is on every node. Apply a change with: rhid rollout rhid.yaml
# All keys: /usr/share/doc/rhid/docs/reference/keys.md
cluster: {key_file: /var/lib/rhid/gossip.keys}
# If you change kernel or allow, print the hosts' and routers' configurations again (docs/how-to/ospf.md).
kernel:
  readback: {from: [bird]}    # a route counts only when OSPF has it
  ospf:    # the link between the hosts and their routers; a site or a node may have an ospf key of its own
    area: "0"
    area_type: normal
    network: broadcast
    interface: eth1
    router_interface: lan
    router_vendor: frr
    dead_interval: 4s    # the hello interval is a quarter of it
    bfd: {interval: 300ms, multiplier: 3}    # suits virtual machines
    password_file: /etc/rhid/ospf.password
    ospf6_key: false    # hosts and routers may have no OSPFv3 authentication in common
allow: [10.255.0.0/24]    # the hosts export only VIPs within these ranges
sites:
  - name: main
nodes:    # a node finds its entry by its host name
  - {name: lb1, site: main, address: 10.1.0.11}
  - {name: lb2, site: main, address: 10.1.0.12}
services:
  - name: web
    vips: [10.255.0.10/32]
    via: [kernel]    # a kernel route, which the routing daemon carries into OSPF
    ports: [8080]    # probed through the network, as a client would
    order: [lb1, lb2]    # the first healthy node is active
    # Each check opens a TCP connection, which may reach a server behind a proxy.
    # MySQL and SSH block a host for that. For HAProxy, use rhid init --haproxy.
    check: {type: tcp, address: "self:8080"}
    # To keep established connections through planned moves, with Linux 5.10 (docs/how-to/connections.md):
    # keep_connections: true

# For Prometheus and the status page (docs/how-to/monitoring.md; alerts: docs/how-to/notifications.md):
# web: {listen: "127.0.0.1:9152"}
