#!/bin/sh
# After installation or upgrade, .deb and .rpm. Neither starts nor restarts
# rhid: a restart withdraws every VIP of the host, and when that may happen is
# for people to say. `make install` ships this script as lib/rhid/setup.
set -e

if command -v systemd-sysusers >/dev/null; then
	systemd-sysusers rhid.conf
elif ! getent passwd rhid >/dev/null; then
	groupadd --system --force rhid
	useradd --system --gid rhid --home-dir /var/lib/rhid --no-create-home --shell /usr/sbin/nologin rhid
	useradd --system --user-group --home-dir / --no-create-home --shell /usr/sbin/nologin rhid-check
fi
getent passwd rhid-dns >/dev/null ||
	useradd --system --user-group --home-dir / --no-create-home --shell /usr/sbin/nologin rhid-dns

# The configuration names files with passwords.
install -d -o root -g rhid -m 0750 /etc/rhid
# For the gossip keys, which must be there before systemd would make it.
install -d -o rhid -g rhid -m 0750 /var/lib/rhid
# The history of rollouts, which the daemon must not be able to change.
install -d -o root -g root -m 0700 /var/lib/rhid-rollout

# `make install` cannot write to /etc, so it leaves this file here. The packages install it themselves.
needrestart=/etc/needrestart/conf.d/rhid.conf
if [ -e /usr/lib/rhid/needrestart.conf ] && [ ! -e $needrestart ]; then
	install -D -m 0644 /usr/lib/rhid/needrestart.conf $needrestart
fi

# Up to 0.3 this script linked a drop-in that no longer exists. Anything else there is the operator's.
dropin=/etc/systemd/system/rhid.service.d/before-253.conf
case $(readlink "$dropin") in
*/lib/rhid/before-253.conf)
	rm "$dropin"
	rmdir --ignore-fail-on-non-empty "${dropin%/*}"
	;;
esac

# Up to 0.11 the package set its sysctls at boot. A host that runs with them keeps that, because it may have a unit of its own, or
# VIPs before rhid starts. Elsewhere the unit sets them when rhid goes live.
sysctls=/etc/sysctl.d/60-rhid.conf
arp_is() {
	[ "$(cat "/proc/sys/net/ipv4/conf/all/$1" 2>/dev/null)" = "$2" ]
}
if [ -e /etc/rhid/rhid.yaml ] && arp_is arp_ignore 1 && arp_is arp_announce 2 && [ ! -e $sysctls ] && [ ! -L $sysctls ]; then
	[ -d /etc/sysctl.d ] || install -d /etc/sysctl.d
	ln -s /usr/lib/rhid/sysctl.conf $sysctls
fi

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	if systemctl is-active --quiet rhid.service; then
		echo 'rhid: the running daemon is still the old one; when every node has the package, run "rhid rollout --restart"'
	fi
	if systemctl is-active --quiet rhid-dns.service; then
		echo 'rhid: run "systemctl restart rhid-dns" too, while rhid is running'
	fi
fi
