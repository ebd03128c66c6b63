# Every kind of secret. The test makes each file under /tmp/secrets; each secret has SECRET in it.
cluster: {name: secrets, key_file: /tmp/gossip.key}
control:
  report: {listen: "127.0.0.1:9151", token_file: /tmp/secrets/report}
web:
  listen: "127.0.0.1:9152"
  tls: {cert_file: /tmp/cert.pem, key_file: /tmp/key.pem}
  viewer: {token_file: /tmp/secrets/viewer}
  operator: {token_file: /tmp/secrets/operator}
bgp: {asn: 65010}
nodes:
  - name: lb1
    address: 10.9.9.1
    routers: [{name: r4, address: 10.1.0.254, asn: 65000, password_file: /tmp/secrets/bgp}]
notify:
  - {name: hook, events: [daemon], webhook: {url: "http://bot:SECRET-login@127.0.0.1:9/SECRET-path?key=SECRET-query", token_file: /tmp/secrets/bearer}}
  - {name: bot, events: [daemon], webhook: {url: "http://127.0.0.1:9/bot", format: dingtalk, secret_file: /tmp/secrets/signing}}
  - {name: script, events: [daemon], exec: {command: [/bin/ls, SECRET-hook-argument]}}
  - {name: v2, events: [daemon], snmp: {server: "127.0.0.1:162", community_file: /tmp/secrets/community}}
  - {name: v3, events: [daemon], snmp: {server: "127.0.0.1:162", user: rhid, auth_file: /tmp/secrets/auth, priv_file: /tmp/secrets/priv}}
# Port 7 sends back what it gets, so that results and the journal may quote it.
services:
  - {name: a, vips: [10.255.0.1/32], check: {type: exec, command: [/bin/ls, SECRET-argument]}}
  - {name: b, vips: [10.255.0.2/32], check: {type: exec, shell: true, command: ["echo $TOKEN; exit 1"], env: {TOKEN: SECRET-environment}}}
  - {name: c, vips: [10.255.0.3/32], check: {type: tcp, address: "127.0.0.1:7", send: "LOGIN SECRET-tcp\r\n", expect: welcome}}
  - {name: d, vips: [10.255.0.4/32], check: {type: tcp, address: "127.0.0.1:7", send_hex: 5345435245542d6865780a, expect: welcome}}
  - {name: e, vips: [10.255.0.5/32], check: {type: udp, address: "127.0.0.1:7", send: SECRET-udp, expect: welcome}}
  - {name: f, vips: [10.255.0.6/32], check: {type: http, address: "127.0.0.1:7", path: "/?token=SECRET-get", headers: {X-Key: SECRET-header}}}
  - {name: g, vips: [10.255.0.7/32], check: {type: haproxy, address: "127.0.0.1:7", backend: b, user: u, password: SECRET-haproxy}}
  - {name: h, vips: [10.255.0.8/32], check: {type: radius, address: "127.0.0.1:7", secret: SECRET-radius, user: u, password: SECRET-user}}
  - {name: i, vips: [10.255.0.9/32], check: {type: radius, address: "127.0.0.1:7", secret_file: /tmp/secrets/radius, request: status}}
  - {name: j, vips: [10.255.0.10/32], check: {type: ftp, tls: none, address: "127.0.0.1:7", user: u, password_file: /tmp/secrets/ftp}}
  - {name: k, vips: [10.255.0.11/32], check: {type: ldap, tls: none, address: "127.0.0.1:7", bind_dn: cn=u, password: SECRET-ldap}}
  - {name: l, vips: [10.255.0.12/32], check: {type: postgres, tls: false, address: "127.0.0.1:7", user: u, password: SECRET-sql, query: "select 'SECRET-row'"}}
  - {name: m, vips: [10.255.0.13/32], check: {type: iso8583, address: "127.0.0.1:7", fields: {"48": SECRET-field}}}
  - {name: quote, vips: [10.255.0.14/32], check: {type: exec, shell: true, command: ["iconv -f UTF-16 /tmp/secrets/bearer; exit 2"]}}
