# What is in the .deb and the .rpm; used by packaging/build.sh, which sets the
# variables. Paths are relative to the top of the tree.
name: rhid
arch: ${ARCH}
platform: linux
version: ${PKG_VERSION}
version_schema: none
section: net
priority: optional
maintainer: ${RHID_MAINTAINER}
description: |
  Route health injection daemon
  Runs on load-balancer hosts, checks their services and announces or
  withdraws the anycast addresses of those services, over BGP or as kernel
  routes that FRR or BIRD export into OSPF.
license: Apache-2.0
suggests:
  - frr
  - bird2

scripts:
  postinstall: packaging/nfpm/postinstall.sh
  preremove: packaging/nfpm/preremove.sh
  postremove: packaging/nfpm/postremove.sh

overrides:
  deb:
    depends: [passwd] # for useradd and groupadd
  rpm:
    # These are the programs that the scripts and the units run. They are named by path, because their packages have
    # different names in each distribution. The scripts use systemd only if it is there.
    depends:
      - /bin/sh
      - /usr/bin/cat
      - /usr/bin/getent
      - /usr/bin/install
      - /usr/bin/ln
      - /usr/bin/readlink
      - /usr/bin/rm
      - /usr/bin/rmdir
      - /usr/bin/touch
      - /usr/sbin/groupadd
      - /usr/sbin/nologin # the shell of rhid's users
      - /usr/sbin/useradd
    scripts:
      preinstall: packaging/nfpm/preinstall.sh

rpm:
  buildhost: localhost # the default, this host's name, would differ between builds
  group: System Environment/Daemons
  summary: Route health injection daemon

# This list comes last, because build.sh appends the manual to it for the .rpm.
contents:
  - {src: "${BIN}/${ARCH}/rhid", expand: true, dst: /usr/bin/rhid, file_info: {mode: 0755}}
  - {src: packaging/rhid-push-files, dst: /usr/bin/rhid-push-files, file_info: {mode: 0755}}
  - {src: packaging/systemd/rhid.service, dst: /usr/lib/systemd/system/rhid.service, file_info: {mode: 0644}}
  - {src: packaging/systemd/rhid-exec.service, dst: /usr/lib/systemd/system/rhid-exec.service, file_info: {mode: 0644}}
  - {src: packaging/systemd/rhid-dns.service, dst: /usr/lib/systemd/system/rhid-dns.service, file_info: {mode: 0644}}
  - {src: packaging/systemd/rhid-exec.socket, dst: /usr/lib/systemd/system/rhid-exec.socket, file_info: {mode: 0644}}
  - {src: packaging/systemd/rhid-drill.service, dst: /usr/lib/systemd/system/rhid-drill.service, file_info: {mode: 0644}}
  - {src: packaging/systemd/rhid-drill.timer, dst: /usr/lib/systemd/system/rhid-drill.timer, file_info: {mode: 0644}}
  # SELinux labels the files in /usr/libexec as programs, and those in /usr/lib as libraries.
  - {src: packaging/systemd/start-pre, dst: /usr/libexec/rhid/start-pre, file_info: {mode: 0755}}
  - {src: packaging/systemd/stop-post, dst: /usr/libexec/rhid/stop-post, file_info: {mode: 0755}}
  - {src: packaging/systemd/exec-user.conf, dst: /usr/lib/rhid/exec-user.conf, file_info: {mode: 0644}}
  - {src: packaging/systemd/sysusers.conf, dst: /usr/lib/sysusers.d/rhid.conf, file_info: {mode: 0644}}
  - {src: packaging/sysctl/60-rhid.conf, dst: /usr/lib/rhid/sysctl.conf, file_info: {mode: 0644}}
  - {src: packaging/needrestart/rhid.conf, dst: /etc/needrestart/conf.d/rhid.conf, type: config|noreplace, file_info: {mode: 0644}}

  # /etc/rhid/rhid.yaml itself is nobody's but the operator's.
  - {dst: /etc/rhid, type: dir, packager: deb, file_info: {mode: 0750}}
  - {dst: /etc/rhid, type: dir, packager: rpm, file_info: {mode: 0750, group: rhid}}
  - {src: packaging/examples/one-node.yaml, dst: /etc/rhid/rhid.yaml.example, type: config, file_info: {mode: 0644}}

  - {src: "${STAGE}/completion.bash", expand: true, dst: /usr/share/bash-completion/completions/rhid, file_info: {mode: 0644}}
  - {src: "${STAGE}/completion.fish", expand: true, dst: /usr/share/fish/vendor_completions.d/rhid.fish, file_info: {mode: 0644}}
  - {src: "${STAGE}/completion.zsh", expand: true, dst: /usr/share/zsh/vendor-completions/_rhid, packager: deb, file_info: {mode: 0644}}
  - {src: "${STAGE}/completion.zsh", expand: true, dst: /usr/share/zsh/site-functions/_rhid, packager: rpm, file_info: {mode: 0644}}

  - {src: "${STAGE}/rhid.8.gz", expand: true, dst: /usr/share/man/man8/rhid.8.gz, packager: deb, file_info: {mode: 0644}}
  - {src: "${STAGE}/rhid.8.gz", expand: true, dst: /usr/share/man/man8/rhid.8.gz, packager: rpm, type: doc, file_info: {mode: 0644}}
  - src: ${STAGE}/rhid-push-files.8.gz
    expand: true
    dst: /usr/share/man/man8/rhid-push-files.8.gz
    packager: deb
    file_info: {mode: 0644}
  - src: ${STAGE}/rhid-push-files.8.gz
    expand: true
    dst: /usr/share/man/man8/rhid-push-files.8.gz
    packager: rpm
    type: doc
    file_info: {mode: 0644}

  - {src: "${STAGE}/manual", expand: true, dst: /usr/share/doc/rhid, packager: deb, type: tree}
  - {src: "${STAGE}/changelog.gz", expand: true, dst: /usr/share/doc/rhid/changelog.gz, packager: deb, file_info: {mode: 0644}}
  - {src: packaging/nfpm/copyright, dst: /usr/share/doc/rhid/copyright, packager: deb, file_info: {mode: 0644}}
  - {src: packaging/nfpm/lintian-overrides, dst: /usr/share/lintian/overrides/rhid, packager: deb, file_info: {mode: 0644}}

  - {dst: /usr/lib/rhid, type: dir, packager: rpm, file_info: {mode: 0755}}
  - {dst: /usr/libexec/rhid, type: dir, packager: rpm, file_info: {mode: 0755}}
  - {dst: /usr/share/licenses/rhid, type: dir, packager: rpm, file_info: {mode: 0755}}
  - {src: LICENSE, dst: /usr/share/licenses/rhid/LICENSE, packager: rpm, type: license, file_info: {mode: 0644}}
  - src: ${BIN}/${ARCH}/THIRD_PARTY_NOTICES
    expand: true
    dst: /usr/share/licenses/rhid/THIRD_PARTY_NOTICES
    packager: rpm
    type: license
    file_info: {mode: 0644}
