#!/bin/sh
# After removal: dpkg says "remove" and "purge", rpm 0. The user stays: files
# with its number may be left.
set -e
case ${1:-} in
remove | purge | 0)
	if [ "$(readlink /etc/sysctl.d/60-rhid.conf)" = /usr/lib/rhid/sysctl.conf ]; then
		rm /etc/sysctl.d/60-rhid.conf
	fi
	# The unit has noted the values that it replaced since the last boot.
	if [ -e /run/rhid-sysctls ]; then
		while read -r name value; do
			echo "$value" >"/proc/sys/net/ipv4/conf/all/$name" || true # read-only in a container
		done </run/rhid-sysctls
		rm /run/rhid-sysctls
	fi
	if [ -d /run/systemd/system ]; then
		systemctl daemon-reload
	fi
	;;
esac
if [ "${1:-}" = purge ]; then
	rm -rf /var/lib/rhid /var/lib/rhid-rollout
fi
