# A command fails: the lab must not come up, and must leave nothing.
name: bad
topology:
  nodes:
    a:
      kind: linux
      cmd: sleep infinity
      exec: ["false"]
    b:
      kind: linux
  links:
    - endpoints: ["a:eth1", "b:eth1"]
