#!/bin/sh
# Prepares a host to carry rhid's routes into OSPF. Run it as root on each node, with that node's file:
#     sh prepare-host.sh host-NODE.conf
# It fails if the host then has no adjacency, so configure the routers first. You can run it again.
set -eu

say() { printf '%s: %s\n' "$(uname -n)" "$*" >&2; }
fail() { say "$@"; exit 1; }

# setting PATTERN prints what the pattern's group matches first in the host's file.
setting() { sed -En "s/$1.*/\1/p" "$file" | head -n 1; }

neighbours() { birdc show ospf neighbors "rhid_o$1"; }

is_adjacent() { neighbours "$1" 2>/dev/null | grep 'Full/' | grep -qwF "$uplink"; }

if [ $# -ne 1 ] || [ ! -f "$1" ]; then
	echo "usage: sh $0 host-NODE.conf" >&2
	exit 2
fi
file=$1
families=$(sed -En 's/^protocol ospf v[23] rhid_o([46]) .*/\1/p' "$file")
id=$(setting '^router id ([0-9.]+)')
uplink=$(setting '^[^#]*interface "([^"]+)"')
dead=$(setting '^[^#]* dead ([0-9]+)')
if [ -z "$families" ] || [ -z "$id" ] || [ -z "$uplink" ] || [ -z "$dead" ]; then
	fail "$file is not a host's file for bird; print one with: rhid config router rhid.yaml --via kernel --side host --node NODE --secrets"
fi
ip link show dev "$uplink" >/dev/null 2>&1 ||
	fail "this host has no interface $uplink; state its uplink as ospf.interface in rhid.yaml, and print $file again"

# An adjacency that exists now outlives a wrong file by the dead interval, so it proves nothing until then.
stale=0
for family in $families; do
	if is_adjacent "$family"; then stale=$((dead + 1)); fi
done

# The file becomes BIRD's whole configuration. The earlier one stays beside it, as bird.conf.~1~.
# BIRD takes a new router ID at once, and changes neither the kernel's routes nor its sysctls.
bird -p -c "$file"
config=/etc/bird/bird.conf
[ -d /etc/bird ] || config=/etc/bird.conf
install --backup=numbered -g bird -m 640 "$file" $config
systemctl --quiet enable bird
systemctl reload-or-restart bird

mkdir -p /etc/systemd/system/rhid.service.d
cat >/etc/systemd/system/rhid.service.d/ospf.conf <<'END'
[Service]
# rhid reads its routes back from the routing daemon's socket.
SupplementaryGroups=bird
END
systemctl daemon-reload

# Wait for the adjacencies. A router that has just started lets one dead interval pass before it forms any.
limit=$((2 * dead + 15))
sleep $stale
waited=$stale
for family in $families; do
	until is_adjacent "$family"; do
		if [ $waited -ge $limit ]; then
			say "no OSPF adjacency for IPv$family on $uplink after $waited s. The host is prepared, but cannot announce a VIP. Its neighbours:"
			neighbours "$family" >&2 || true
			cat >&2 <<END
If no router is listed, compare $file with the router's interface on this LAN, and correct the end that is wrong:
  - The interface must run OSPF, and must not be passive. Loading the router's file sees to both.
  - The area, the area type (normal or NSSA), the network type, the timers, the key and the subnet must be the same.
  - $uplink must be up, and the firewalls must admit IP protocol 89.
A router in Init does not hear this host. One in ExStart or Exchange may have another MTU, or this host's router ID, $id.
Then run this script again. With rhid's file on this host, rhid doctor --config rhid.yaml says more.
END
			exit 1
		fi
		sleep 1
		waited=$((waited + 1))
	done
done
echo "$(uname -n) has an OSPF adjacency on $uplink, with the router ID $id."
