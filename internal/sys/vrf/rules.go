package vrf

import (
	"encoding/binary"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// RulePriorities returns the priorities of the l3mdev rules, which select the table of a packet's VRF. The netlink
// library shows them like rules that discard every packet.
func RulePriorities(family int) (priorities []int) {
	request := nl.NewNetlinkRequest(unix.RTM_GETRULE, unix.NLM_F_DUMP)
	request.AddData(nl.NewIfInfomsg(family))
	rules, _ := request.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWRULE) //nolint:errcheck // a kernel without rules has no VRF
	for _, rule := range rules {
		attributes, _ := nl.ParseRouteAttrAsMap(rule[min(unix.SizeofRtMsg, len(rule)):]) //nolint:errcheck // the kernel's are well-formed
		if _, l3mdev := attributes[unix.FRA_L3MDEV]; l3mdev && len(attributes[unix.FRA_PRIORITY].Value) == 4 {
			priorities = append(priorities, int(binary.NativeEndian.Uint32(attributes[unix.FRA_PRIORITY].Value)))
		}
	}
	return priorities
}
