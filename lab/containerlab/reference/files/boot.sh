#!/bin/sh
# boot.sh ROLE [DEVICE=ADDRESS]... [gateway=ADDRESS]: give a machine of the lab its addresses, and start its programs.
# The containers have no systemd, so this does the work of the units, and of the prepare-host.sh that rhid init writes.
set -eu
files=/lab/files
generated=/lab/generated
variant=$(cat $generated/variant)
name=$(uname -n)

set_addresses() {
	# containerlab's default route leads out of the lab, through its management network.
	ip route flush exact 0.0.0.0/0
	for setting; do
		device=${setting%=*}
		address=${setting#*=}
		if [ "$device" = lan ]; then
			ip link add lan up type bridge mcast_snooping 0
			ip link set eth1 master lan
			ip link set eth2 master lan
		fi
		if [ "$device" = gateway ]; then
			ip route add default via "$address"
		else
			ip address add "$address" dev "$device"
		fi
	done
}

# start_frr FILE... starts FRR with BFD and the variant's protocol, and loads the files that exist.
start_frr() {
	sed -i -E "s/^(${variant}d|bfdd)=no/\1=yes/" /etc/frr/daemons
	/usr/lib/frr/frrinit.sh start >/var/log/frr-start.log 2>&1
	# FRR must not be configured while it still reads its saved configuration.
	while vtysh -d watchfrr -c 'show watchfrr' | grep -q 'restart running'; do
		sleep 1
	done
	for file; do
		[ ! -e "$file" ] || vtysh -f "$file"
	done
	vtysh -c 'write memory' >/dev/null
}

# start_daemon PROGRAM ARGUMENT... runs a program in the background, with its log in /var/log.
start_daemon() {
	setsid --fork "$@" </dev/null >>"/var/log/$1.log" 2>&1
}

start_node() {
	install -m 644 "$files/$variant/nftables.conf" /etc/
	nft -f /etc/nftables.conf
	if [ "$variant" = ospf ]; then
		start_frr "$generated/host-$name.conf"
	fi

	# HAProxy's socket belongs to the user that rhid's package creates.
	getent passwd rhid >/dev/null || useradd --system rhid
	install -m 644 $generated/haproxy.cfg /etc/haproxy/
	haproxy -D -f /etc/haproxy/haproxy.cfg

	install -D -m 644 -t /etc/rhid $generated/rhid.yaml $generated/web.crt
	install -m 600 -t /etc/rhid "$generated/$variant.password" $generated/web.key $generated/viewer.token
	install -d -m 750 /var/lib/rhid
	install -m 600 -t /var/lib/rhid $generated/gossip.keys
	start_daemon rhid run
}

start_monitor() {
	start_daemon prometheus-alertmanager --config.file=$generated/alertmanager.yml --cluster.listen-address=
	start_daemon prometheus --config.file=$files/prometheus.yml
}

role=$1
shift
set_addresses "$@"
case $role in
node) start_node ;;
router) start_frr "$files/$variant/$name.conf" "$generated/router-$name.conf" ;;
server) haproxy -D -f $files/server.cfg ;;
monitor) start_monitor ;;
client) ;;
*) echo "boot.sh: unknown role $role; the roles are node, router, server, monitor and client" >&2 && exit 2 ;;
esac
