#!/bin/sh
# Prepares a host to carry rhid's routes into OSPF. Run it as root on each node, with that node's file:
#     sh prepare-host.sh host-NODE.conf
# It fails if the host then has no adjacency, so configure the routers first. You can run it again.
# After a change to the host's own routes, this updates only the filter that protects them from OSPF's:
#     sh prepare-host.sh --routes
set -eu

say() { printf '%s: %s\n' "$(uname -n)" "$*" >&2; }
fail() { say "$@"; exit 1; }

# setting PATTERN prints what the pattern's group matches first in the host's file.
setting() { sed -En "s/$1.*/\1/p" "$file" | head -n 1; }

# own_routes 4|6 prints the host's routes as the entries of a prefix list, the longest prefix first. The list permits
# the destinations that leave by another link than the uplink. Of two routes to one prefix, the lower metric counts.
own_routes() {
	ip -o "-$1" route show | awk -v family="$1" -v uplink="$uplink" '
		/ proto (ospf|188) | dev (lo|rhid-[^ ]*) |^fe80:/ { next }
		{
			bits = (family == 4) ? 32 : 128
			hasLink = ($1 == "default" || $1 ~ /[.:]/) # A blackhole route, for example, begins with its type.
			prefix = hasLink ? $1 : $2
			if (prefix == "default") prefix = (family == 4) ? "0.0.0.0/0" : "::/0"
			if (prefix !~ /\//) prefix = prefix "/" bits
			size = substr(prefix, index(prefix, "/") + 1) + 0
			action = (hasLink && !index($0, " dev " uplink " ")) ? "permit" : "deny"
			metric = match($0, / metric [0-9]+/) ? substr($0, RSTART + 8, RLENGTH - 8) : 0
			print size, metric, action, prefix, (size < bits) ? "le " bits : ""
		}' | sort -k1,1nr -k2,2n | awk '!seen[$4]++ { print "seq", ++count, $3, $4, $5, $6 }'
}

# filter_routes 4|6 keeps an OSPF route out of the kernel if it would draw traffic from another link to the uplink.
# It lets the VIPs in, because rhid watches their routes.
filter_routes() {
	case $1 in
	4) ip=ip ospf=ospf map=RHID-KERNEL vips=RHID-VIPS ;;
	6) ip=ipv6 ospf=ospf6 map=RHID-KERNEL6 vips=RHID-VIPS6 ;;
	esac
	running=$(vtysh -c 'show running-config')
	if echo "$running" | grep -E "^$ip protocol ($ospf|any) route-map " | grep -qv " $map\$"; then
		say "FRR already has a route-map for OSPF's IPv$1 routes. It stays, so it must protect the routes of the other links."
		return
	fi
	entries=$(own_routes "$1")
	# The name follows from the entries, so that a new list is complete before it replaces the old one.
	list=RHID-OTHER-LINKS$1-$(echo "$entries" | cksum | cut -d ' ' -f 1)
	{
		echo "$entries" | sed -n "s/^seq/$ip prefix-list $list seq/p"
		printf '%s\n' "route-map $map permit 10" " match $ip address prefix-list $vips" exit
		printf '%s\n' "route-map $map deny 20" " match $ip address prefix-list $list" " match interface $uplink" exit
		printf '%s\n' "route-map $map permit 30" exit "$ip protocol $ospf route-map $map"
		echo "$running" | awk -v list="$list" "/^$ip prefix-list RHID-OTHER-LINKS/"' && $3 != list && !seen[$3]++ { print "no", $1, $2, $3 }'
	} | load
	if echo "$entries" | grep -q ' permit [0.:]*/0 '; then
		say "warning: the IPv$1 default route does not leave by $uplink. Nor do the answers to clients, unless the host has a route" \
			"to them through $uplink. If it lacks one, add it, and run: sh $0 --routes"
	fi
}

# FRR saves the present state of forwarding, and would enforce it at each start. Only lines that turn it on are the operator's.
forwarding=$(grep -Esx 'ip(v6)? forwarding' /etc/frr/frr.conf || true)

save() {
	vtysh -c 'write memory' >/dev/null
	grep -qs '^router ospf' /etc/frr/frr.conf || return 0 # Each daemon has a file of its own.
	# FRR saves OSPF ahead of the filter. At its next start, an adjacency could then form before it has read the filter.
	saved=$(awk '/^[^ ]/ && !/^exit/ { isOSPF = /^router ospf/ } isOSPF { last = last $0 "\n"; next } { print } END { printf "%s", last }' \
		/etc/frr/frr.conf)
	printf '%s\n' "$saved" >/etc/frr/frr.conf
	# Without these lines, a reload would turn forwarding on, unless zebra already runs with the drop-in below.
	if grep -qs ' /proc/sys/net ro' "/proc/$(cat /run/frr/zebra.pid)/mountinfo"; then
		sed -Ei '/^(no )?ip(v6)? forwarding$/d' /etc/frr/frr.conf
	fi
	[ -z "$forwarding" ] || echo "$forwarding" | sort -u >>/etc/frr/frr.conf
}

# changes prints the host's file as it must be loaded over the running configuration. FRR refuses a second area or MD5 key for
# the uplink, so another one is removed first. A router ID or an NSSA that FRR has is left out, because repeating it can withdraw the VIPs.
changes() {
	vtysh -c 'show running-config' | awk '
		function number(area,  bytes, count, i, sum) {
			count = split(area, bytes, ".")
			for (i = 1; i <= count; i++) sum = sum * 256 + bytes[i]
			return sprintf("%.0f", sum)
		}
		/^[a-z]/ { section = $1 " " $2 }
		/^ area [0-9.]+ nssa *$/ { once = section " nssa " number($2) }
		/^ ospf6? router-id / { once = section $0 }
		/^ (no )?(ip ospf|ipv6 ospf6) area/ { link = section " " ($1 == "no" ? $2 : $1) }
		/^ no ip ospf message-digest-key / { next }
		/^ ip ospf message-digest-key / { keyID = section " " $4 }
		!isNew {
			if (once) has[once] = 1
			if (keyID) key[keyID] = $0
			if (link) area[link] = number($4)
		}
		isNew {
			if (link in area && $1 != "no" && area[link] != number($4)) print " no", $1, $2, "area"
			delete area[link]
			if (keyID in key && key[keyID] != $0) print " no", $1, $2, $3, $4
			if (!(once in has)) print
		}
		{ once = link = keyID = "" }' - isNew=1 "$(realpath "$file")"
}

# load adds the commands on its standard input to FRR's configuration.
load() (
	commands=$(mktemp)
	trap 'rm "$commands"' EXIT
	cat >"$commands"
	vtysh -f "$commands"
)

# show 4|6 [TOPIC] asks the OSPF daemon of an address family.
show() {
	case $1 in
	4) vtysh -c "show ip ospf ${vrf:+vrf $vrf} ${2-}" ;;
	6) vtysh -c "show ipv6 ospf6 ${vrf:+vrf $vrf} ${2-}" ;;
	esac
}
neighbours() { show "$1" neighbor; }
has_router_id() { show "$1" | grep -E 'Router[ -]ID' | grep -qwF "$id"; }

if [ "$*" = --routes ]; then
	uplink=$(vtysh -c 'show running-config' | sed -n '/^route-map RHID-KERNEL6* deny/,/^[^ ]/s/^ match interface //p' | head -n 1)
	[ -n "$uplink" ] || fail "FRR has no filter to update; run: sh $0 host-NODE.conf"
	for family in $(vtysh -c 'show running-config' | sed -n 's/^router ospf$/4/p; s/^router ospf6$/6/p'); do
		filter_routes "$family"
	done
	save
	exit
fi

is_adjacent() { neighbours "$1" 2>/dev/null | grep 'Full/' | grep -qwF "$uplink"; }

if [ $# -ne 1 ] || [ ! -f "$1" ]; then
	echo "usage: sh $0 host-NODE.conf" >&2
	exit 2
fi
file=$1
families=$(sed -En 's/^router ospf( vrf .*)?$/4/p; s/^router ospf6( vrf .*)?$/6/p' "$file" | sort -u)
id=$(setting '^ .*ospf6? router-id ([0-9.]+)')
uplink=$(setting '^interface ([^ ]+)')
dead=$(setting '^ ip.* dead-interval ([0-9]+)')
vrf=$(setting '^router ospf6? vrf ([^ ]+)')
if [ -z "$families" ] || [ -z "$id" ] || [ -z "$uplink" ] || [ -z "$dead" ]; then
	fail "$file is not a host's file for frr; print one with: rhid config router rhid.yaml --via kernel --side host --node NODE --secrets"
fi
ip link show dev "$uplink" >/dev/null 2>&1 ||
	fail "this host has no interface $uplink; state its uplink as ospf.interface in rhid.yaml, and print $file again"

# An adjacency that exists now outlives a wrong file by the dead interval, so it proves nothing until then.
stale=0
for family in $families; do
	if is_adjacent "$family"; then stale=$((dead + 1)); fi
done

# FRR may not change the host's sysctls, unless the operator has told it to turn forwarding on.
if [ -z "$forwarding" ]; then
	mkdir -p /etc/systemd/system/frr.service.d
	printf '%s\n' '[Service]' '# FRR would otherwise turn forwarding on or off when it starts or reloads.' 'ReadOnlyPaths=/proc/sys/net' \
		>/etc/systemd/system/frr.service.d/rhid.conf
	systemctl daemon-reload
fi

# A clone must not start with the router ID of its original.
[ ! -f /etc/frr/frr.conf ] || sed -Ei "/^router ospf6?${vrf:+ vrf $vrf}\$/,/^[^ ]/s/^( ospf6? router-id) .*/\1 $id/" /etc/frr/frr.conf

# Start FRR with the daemons that OSPF needs. A running FRR restarts only if it lacks one.
start=start
for daemon in ospfd bfdd; do
	if grep -q "^$daemon=no" /etc/frr/daemons; then
		sed -i "s/^$daemon=no/$daemon=yes/" /etc/frr/daemons
		start=restart
	fi
done
systemctl --quiet enable frr
systemctl $start frr

# FRR reads its saved configuration in the background, and must not be configured before it has finished.
while vtysh -d watchfrr -c 'show watchfrr' | grep -q 'restart running'; do
	sleep 1
done

# The filter comes before the first adjacency. A host's file asks for it if rhid.yaml states the link.
# In a VRF, OSPF's routes have a table of their own.
if grep -q '^! prepare-host.sh: filter-routes' "$file" && [ -z "$vrf" ]; then
	for family in $families; do
		filter_routes "$family"
	done
fi

# Add the file to FRR's configuration, and save that.
changes | load
save

# FRR keeps an earlier router ID until its OSPF process is cleared.
for family in $families; do
	has_router_id "$family" && continue
	say "OSPF for IPv$family has another router ID, as on a cloned host. It now restarts with $id."
	case $family in
	4) vtysh -c 'clear ip ospf process' || true ;;
	6) vtysh -c 'clear ipv6 ospf6 process' || true ;;
	esac
	has_router_id "$family" || fail "FRR does not take the router ID $id; run systemctl restart frr, and then this script again"
done

mkdir -p /etc/systemd/system/rhid.service.d
cat >/etc/systemd/system/rhid.service.d/ospf.conf <<'END'
[Service]
# rhid reads its routes back from the routing daemon's socket.
SupplementaryGroups=frrvty
# If FRR has created the sockets' directory itself, that group may not enter it.
ExecStartPre=-+/bin/chmod o+x /run/frr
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
To end an NSSA on this host, print its file with rhid config router --current.
Then run this script again. With rhid's file on this host, rhid doctor --config rhid.yaml says more.
END
			exit 1
		fi
		sleep 1
		waited=$((waited + 1))
	done
done
echo "$(uname -n) has an OSPF adjacency on $uplink, with the router ID $id."
