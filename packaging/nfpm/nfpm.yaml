# What is in the .deb and the .rpm; used by packaging/build.sh, which sets the
# variables. Paths are relative to the top of the tree.
name: rhid
arch: ${ARCH}
platform: linux
version: ${PKG_VERSION}
version_schema: none
section: net
priority: optional
maintainer: rhid maintainers <rhid@localhost>
description: |
  Route health injection daemon
  Runs on load-balancer hosts, checks their services and announces or
  withdraws the anycast addresses of those services, over BGP or as kernel
  routes that FRR or BIRD export into OSPF.
license: Apache-2.0
suggests:
  - frr
  - bird2

contents:
  - {src: "${BIN}/${ARCH}/rhid", expand: true, dst: /usr/bin/rhid, file_info: {mode: 0755}}
  - {src: packaging/systemd/rhid.service, dst: /usr/lib/systemd/system/rhid.service, file_info: {mode: 0644}}
  - {src: packaging/systemd/rhid-exec.service, dst: /usr/lib/systemd/system/rhid-exec.service, file_info: {mode: 0644}}
  - {src: packaging/systemd/rhid-dns.service, dst: /usr/lib/systemd/system/rhid-dns.service, file_info: {mode: 0644}}
  - {src: packaging/systemd/rhid-exec.socket, dst: /usr/lib/systemd/system/rhid-exec.socket, file_info: {mode: 0644}}
  - {src: packaging/systemd/stop-post, dst: /usr/lib/rhid/stop-post, file_info: {mode: 0755}}
  - {src: packaging/systemd/exec-user.conf, dst: /usr/lib/rhid/exec-user.conf, file_info: {mode: 0644}}
  - {src: packaging/systemd/sysusers.conf, dst: /usr/lib/sysusers.d/rhid.conf, file_info: {mode: 0644}}
  - {src: packaging/sysctl/60-rhid.conf, dst: /usr/lib/sysctl.d/60-rhid.conf, file_info: {mode: 0644}}
  - {src: packaging/needrestart/rhid.conf, dst: /etc/needrestart/conf.d/rhid.conf, type: config|noreplace, file_info: {mode: 0644}}

  # /etc/rhid/rhid.yaml itself is nobody's but the operator's.
  - {dst: /etc/rhid, type: dir, packager: deb, file_info: {mode: 0750}}
  - {dst: /etc/rhid, type: dir, packager: rpm, file_info: {mode: 0750, group: rhid}}
  - {src: packaging/examples/one-node.yaml, dst: /etc/rhid/rhid.yaml.example, type: config, file_info: {mode: 0644}}
  - {src: "packaging/examples/*.yaml", dst: /usr/share/doc/rhid/examples/, file_info: {mode: 0644}}
  - {src: "${STAGE}/ansible", expand: true, dst: /usr/share/doc/rhid/packaging/ansible, type: tree}
  - {src: "${STAGE}/monitoring", expand: true, dst: /usr/share/doc/rhid/packaging/monitoring, type: tree}

  - {src: "${STAGE}/completion.bash", expand: true, dst: /usr/share/bash-completion/completions/rhid, file_info: {mode: 0644}}
  - {src: "${STAGE}/completion.fish", expand: true, dst: /usr/share/fish/vendor_completions.d/rhid.fish, file_info: {mode: 0644}}
  - {src: "${STAGE}/completion.zsh", expand: true, dst: /usr/share/zsh/vendor-completions/_rhid, packager: deb, file_info: {mode: 0644}}
  - {src: "${STAGE}/completion.zsh", expand: true, dst: /usr/share/zsh/site-functions/_rhid, packager: rpm, file_info: {mode: 0644}}

  - {src: "${STAGE}/rhid.8.gz", expand: true, dst: /usr/share/man/man8/rhid.8.gz, file_info: {mode: 0644}}

  # As in the tree, so that the links of the manual lead somewhere.
  - {src: README.md, dst: /usr/share/doc/rhid/README.md, file_info: {mode: 0644}}
  - {src: README.zh.md, dst: /usr/share/doc/rhid/README.zh.md, file_info: {mode: 0644}}
  - {src: CHANGELOG.md, dst: /usr/share/doc/rhid/CHANGELOG.md, file_info: {mode: 0644}}
  - {src: CONTRIBUTING.md, dst: /usr/share/doc/rhid/CONTRIBUTING.md, file_info: {mode: 0644}}
  - {src: SECURITY.md, dst: /usr/share/doc/rhid/SECURITY.md, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/doc/rhid/LICENSE, file_info: {mode: 0644}}
  - {src: "${BIN}/${ARCH}/THIRD_PARTY_NOTICES", expand: true, dst: /usr/share/doc/rhid/THIRD_PARTY_NOTICES, file_info: {mode: 0644}}
  - {src: "${STAGE}/docs", expand: true, dst: /usr/share/doc/rhid/docs, type: tree}
  - {src: "${STAGE}/maintainers", expand: true, dst: /usr/share/doc/rhid/maintainers, type: tree}
  - {src: "${STAGE}/lab", expand: true, dst: /usr/share/doc/rhid/lab, type: tree}
  - {src: LICENSE, dst: /usr/share/doc/rhid/copyright, packager: deb, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/licenses/rhid/LICENSE, packager: rpm, type: license, file_info: {mode: 0644}}
  - src: ${BIN}/${ARCH}/THIRD_PARTY_NOTICES
    expand: true
    dst: /usr/share/licenses/rhid/THIRD_PARTY_NOTICES
    packager: rpm
    type: license
    file_info: {mode: 0644}

scripts:
  postinstall: packaging/nfpm/postinstall.sh
  preremove: packaging/nfpm/preremove.sh
  postremove: packaging/nfpm/postremove.sh

overrides:
  rpm:
    scripts:
      preinstall: packaging/nfpm/preinstall.sh

rpm:
  buildhost: localhost # the default, this host's name, would differ between builds
  group: System Environment/Daemons
  summary: Route health injection daemon
