#!/bin/sh
# Prepares a host to carry rhid's routes into OSPF. Install rhid on each node, and run this as root with that node's file:
#     sh prepare-host.sh host-NODE.conf
# To see what it does, run rhid prepare-host --help, or add --print.
if ! rhid prepare-host --help 2>/dev/null | grep -q -e --routes; then
	echo "$(uname -n): install or upgrade rhid on this host first" >&2
	exit 1
fi
exec rhid prepare-host "$@"
