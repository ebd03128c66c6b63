package sockets

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// IsTranslatedUDP reports whether conntrack has a UDP flow whose destination it translates. Conntrack keeps a flow only
// if its first datagram has passed the firewall. This looks up one entry, and reads no table. It needs CAP_NET_ADMIN.
func IsTranslatedUDP(server, client netip.AddrPort) (bool, error) {
	count, err := os.ReadFile("/proc/sys/net/netfilter/nf_conntrack_count")
	if errors.Is(err, fs.ErrNotExist) || string(count) == "0\n" { // A request would load the module.
		return false, nil
	}
	family := uint8(unix.AF_INET6)
	sourceType, destinationType := nl.CTA_IP_V6_SRC, nl.CTA_IP_V6_DST
	if server.Addr().Is4() {
		family = unix.AF_INET
		sourceType, destinationType = nl.CTA_IP_V4_SRC, nl.CTA_IP_V4_DST
	}
	tuple := nl.NewRtAttr(unix.NLA_F_NESTED|nl.CTA_TUPLE_ORIG, nil)
	addresses := tuple.AddRtAttr(unix.NLA_F_NESTED|nl.CTA_TUPLE_IP, nil)
	addresses.AddRtAttr(sourceType, client.Addr().AsSlice())
	addresses.AddRtAttr(destinationType, server.Addr().AsSlice())
	ports := tuple.AddRtAttr(unix.NLA_F_NESTED|nl.CTA_TUPLE_PROTO, nil)
	ports.AddRtAttr(nl.CTA_PROTO_NUM, []byte{unix.IPPROTO_UDP})
	ports.AddRtAttr(nl.CTA_PROTO_SRC_PORT, nl.BEUint16Attr(client.Port()))
	ports.AddRtAttr(nl.CTA_PROTO_DST_PORT, nl.BEUint16Attr(server.Port()))

	request := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_CTNETLINK<<8|nl.IPCTNL_MSG_CT_GET, unix.NLM_F_ACK)
	request.AddData(&nl.Nfgenmsg{NfgenFamily: family})
	request.AddData(tuple)
	messages, err := request.Execute(unix.NETLINK_NETFILTER, 0)
	switch {
	case errors.Is(err, unix.ENOENT):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("looking up a conntrack entry: %w", err)
	case len(messages) == 0 || len(messages[0]) < nl.SizeofNfgenmsg:
		return false, nil
	}
	const destinationNAT = 1 << 5 // IPS_DST_NAT
	status := Attribute(messages[0][nl.SizeofNfgenmsg:], nl.CTA_STATUS)
	return len(status) == 4 && status[3]&destinationNAT != 0, nil
}
