#!/bin/sh
# Before removal: dpkg says "remove", rpm 0. At an upgrade rhid runs on.
set -e
case ${1:-} in
remove | 0)
	if [ -d /run/systemd/system ]; then
		systemctl --no-reload disable --now rhid-drill.timer rhid.service rhid-exec.socket rhid-exec.service rhid-dns.service
	fi
	# A stop leaves the tunnel and VIPs of kept connections for the next start.
	if [ -e /sys/class/net/rhid-forward ]; then
		/usr/bin/rhid cleanup || true
	fi
	;;
esac
