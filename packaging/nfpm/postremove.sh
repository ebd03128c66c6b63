#!/bin/sh
# After removal: dpkg says "remove" and "purge", rpm 0. The user stays: files
# with its number may be left.
set -e
case ${1:-} in
remove | purge | 0)
	if [ -d /run/systemd/system ]; then
		systemctl daemon-reload
	fi
	;;
esac
if [ "${1:-}" = purge ]; then
	rm -rf /var/lib/rhid /var/lib/rhid-rollout
fi
