# A POS front end, checked with the UnionPay POS echo test (0820, answered by 0830).
# The layout follows public descriptions of the terminal specification and has not been
# tried on a real POS centre: compare it with a capture from one of your terminals.
bgp:
  asn: 65010

nodes:
  - name: lb-1
    address: 10.1.0.11
    routers: [{address: 10.1.0.1, asn: 65000}]

checks:
  pos-echo:
    type: iso8583
    tpdu: "6000030000"
    message_header_hex: "603100000000"
    encoding: bcd
    bcd_align: left
    mti: "0820"
    code: none # it is in field 60, not in field 70
    omit: ["7", "11"] # only "7" if your POS centre needs a STAN
    formats: {"60": "n...19"}
    fields:
      "41": "00000001" # terminal ID
      "42": "000000000000001" # merchant ID
      "60": "00000001301" # transaction type 00, batch 000001, echo test 301

services:
  - name: pos
    vips: [10.255.0.11/32]
    ports: [9100]
    servers:
      addresses: ["10.9.1.1:9100", "10.9.1.2:9100"]
    check: pos-echo
