#!/bin/sh
# network.sh ROLE SETTING...: set a machine up as the bank had it before rhid came.
#
# A setting is DEVICE=ADDRESS, gateway=ADDRESS, or management=GATEWAY for the static route of the management link.
# A router also takes asn=NUMBER, and in a data centre area=ID, vrrp=ADDRESS, servers_vrrp=ADDRESS and priority=NUMBER.
# Its WAN lines are the devices with an address in 10.0.0.0/16. They have BFD, and all other timers are the defaults.
set -eu
. /lab/files/limits.sh
variant=$(cat /lab/generated/variant)
role=$1
shift
asn='' area='' vrrp='' servers_vrrp='' priority=''

# list_lines prints the device and the address of each WAN line.
list_lines() { ip -4 -o address show to 10.0.0.0/16 | awk '{ sub("/.*", "", $4); print $2, $4 }'; }

# other_end ADDRESS prints the other address of a /30.
other_end() { echo "${1%.*}.$((${1##*.} % 2 == 1 ? ${1##*.} + 1 : ${1##*.} - 1))"; }

print_ospf() {
	list_lines | while read -r device _; do
		case $device in
		far*) cost=15 ;; # between a branch and the other site's data centre
		*) cost=10 ;;
		esac
		printf '%s\n' "interface $device" " ip ospf network point-to-point" " ip ospf cost $cost" " ip ospf bfd" " no ip ospf passive" exit
	done
	printf '%s\n' "interface lan" " ip ospf cost 10" exit
	printf '%s\n' "router ospf" " ospf router-id $id" " passive-interface default" " network 10.0.0.0/16 area 0"
	ip -4 route show proto kernel | awk -v area="${area:-0}" '$1 !~ /^10\.0\./ && $3 != "eth0" { print " network", $1, "area", area }'
	echo exit
}

print_bgp() {
	# A branch prefers the nearer site. BGP compares the origin after the AS path, so this only breaks ties.
	# A weight or a local preference would override the prepends, by which rhid ranks its nodes.
	[ -n "$vrrp" ] || printf '%s\n' "route-map far-site permit 10" " set origin incomplete" exit
	printf '%s\n' 'bgp as-path access-list own permit ^$' "router bgp $asn" " bgp router-id $id" " no bgp ebgp-requires-policy"
	list_lines | while read -r device address; do
		peer=$(other_end "$address")
		if [ "$device" = pair ]; then
			printf ' %s\n' "neighbor $peer remote-as internal" "neighbor $peer next-hop-self"
		else
			printf ' %s\n' "neighbor $peer remote-as external"
		fi
		printf ' %s\n' "neighbor $peer bfd"
		[ -n "$vrrp" ] || printf ' %s\n' "neighbor $peer filter-list own out" # A branch is no transit path.
		case $device in
		far[0-9]) printf ' %s\n' "neighbor $peer route-map far-site in" ;; # a branch's lines to the other site
		esac
	done
	printf '%s\n' " address-family ipv4 unicast" "  redistribute connected" " exit-address-family" exit
}

# This VRRP is the worst that rhid has to cope with: it tracks no route, and preempts without a delay.
print_vrrp() {
	cat <<END
vrrp_instance gateway {
  interface lan
  virtual_router_id 1
  priority $priority
  virtual_ipaddress {
    $vrrp/24
    $servers_vrrp/24 dev servers
  }
}
END
}

start_router() {
	id=$(ip -4 -o address show dev lan | awk '{ sub("/.*", "", $4); print $4 }')
	{
		echo "log file /var/log/frr/frr.log"
		"print_$variant"
	} >/etc/frr/frr.conf
	sed -i -E "s/^(${variant}d|bfdd)=no/\1=yes/" /etc/frr/daemons
	/usr/lib/frr/frrinit.sh start >/var/log/frr-start.log 2>&1
	if [ -n "$vrrp" ]; then
		print_vrrp >/etc/keepalived/keepalived.conf
		keepalived --vrrp
	fi
}

# containerlab's default route leads out of the lab, through a network of its own.
ip route flush exact 0.0.0.0/0
if [ "$role" = switch ]; then
	ip link add lan up type bridge mcast_snooping 0
	for port in $(ip -br link | sed -n 's/^\(port[0-9]*\).*/\1/p'); do
		ip link set "$port" master lan
	done
fi
for setting; do
	value=${setting#*=}
	case $setting in
	asn=*) asn=$value ;;
	area=*) area=$value ;;
	vrrp=*) vrrp=$value ;;
	servers_vrrp=*) servers_vrrp=$value ;;
	priority=*) priority=$value ;;
	gateway=*) ip route add default via "$value" ;;
	management=*) ip route add 10.8.0.0/16 via "$value" ;;
	*) ip address add "$value" dev "${setting%=*}" ;;
	esac
done
case $role in
router) start_router ;;
switch | host) ;;
*) echo "network.sh: unknown role $role; the roles are router, switch and host" >&2 && exit 2 ;;
esac
