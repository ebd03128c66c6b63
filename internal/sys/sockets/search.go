package sockets

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// procNet is the /proc/net of the calling thread's network namespace, which the netlink sockets use too.
const procNet = "/proc/thread-self/net/"

// Visit is given the two ends of a connection, and returns false to end the search.
type Visit func(server, client netip.Addr) bool

// SearchEstablished visits the established TCP sockets.
func SearchEstablished(visit Visit) error {
	return searchSockets(unix.IPPROTO_TCP, Socket{State: Established}, func(s Socket) bool { return visit(s.Local.Addr(), s.Remote.Addr()) })
}

// SearchTCP visits the TCP sockets that are in one of the states, until visit returns false. Unless port is 0, it visits
// only the sockets with that local port.
func SearchTCP(states States, port uint16, visit func(Socket) bool) error {
	wanted := Socket{State: states, extensions: 1 << (netlink.INET_DIAG_INFO - 1)}
	binary.BigEndian.PutUint16(wanted.id[:], port)
	return searchSockets(unix.IPPROTO_TCP, wanted, visit)
}

// searchSockets visits the sockets that match wanted. It always asks for both families, because the IPv4 clients of a
// dual-stack listener have IPv6 sockets.
func searchSockets(protocol byte, wanted Socket, visit func(Socket) bool) error {
	request := func(family byte) *nl.NetlinkRequest {
		wanted.family = family
		return newRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP, protocol, wanted)
	}
	err := search(unix.NETLINK_INET_DIAG, func(message []byte) bool {
		s, ok := parse(message)
		return !ok || visit(s)
	}, request(unix.AF_INET), request(unix.AF_INET6))
	if err != nil {
		return fmt.Errorf("listing sockets: %w", err)
	}
	return nil
}

// SearchDNAT visits conntrack's established TCP connections whose destination is translated, with their original addresses.
// A kernel that cannot filter its table also yields every other entry, without addresses. It needs CAP_NET_ADMIN.
func SearchDNAT(visit Visit) error {
	count, err := os.ReadFile("/proc/sys/net/netfilter/nf_conntrack_count")
	if errors.Is(err, fs.ErrNotExist) || string(count) == "0\n" { // a request would load the module
		return nil
	}
	const statusMask, destinationNAT, established = 26, 1 << 5, 3 // CTA_STATUS_MASK, IPS_DST_NAT, TCP_CONNTRACK_ESTABLISHED
	request := netfilterRequest(unix.NFNL_SUBSYS_CTNETLINK, nl.IPCTNL_MSG_CT_GET)
	request.AddData(nl.NewRtAttr(nl.CTA_STATUS, nl.BEUint32Attr(destinationNAT)))
	request.AddData(nl.NewRtAttr(statusMask, nl.BEUint32Attr(destinationNAT)))
	err = search(unix.NETLINK_NETFILTER, func(message []byte) bool {
		entry := message[min(nl.SizeofNfgenmsg, len(message)):]
		status := Attribute(entry, nl.CTA_STATUS)
		state := Attribute(entry, nl.CTA_PROTOINFO, nl.CTA_PROTOINFO_TCP, nl.CTA_PROTOINFO_TCP_STATE)
		if len(status) != 4 || status[3]&destinationNAT == 0 || !slices.Equal(state, []byte{established}) {
			return visit(netip.Addr{}, netip.Addr{})
		}
		ip := Attribute(entry, nl.CTA_TUPLE_ORIG, nl.CTA_TUPLE_IP)
		server, _ := netip.AddrFromSlice(slices.Concat(Attribute(ip, nl.CTA_IP_V4_DST), Attribute(ip, nl.CTA_IP_V6_DST)))
		client, _ := netip.AddrFromSlice(slices.Concat(Attribute(ip, nl.CTA_IP_V4_SRC), Attribute(ip, nl.CTA_IP_V6_SRC)))
		return visit(server, client)
	}, request)
	if err != nil {
		return fmt.Errorf("listing conntrack entries: %w", err)
	}
	return nil
}

// VirtualService is a service of IPVS.
type VirtualService struct {
	Address netip.Addr // zero if a firewall mark selects its packets
	Port    uint16     // 0 for all
	UDP     bool
	Direct  bool // a real server answers the clients itself: direct routing or tunnelling

	active, inactive int // These are the kernel's counters of its connections, summed over the real servers.
}

// VirtualServices lists the services of IPVS, if the kernel has it.
func VirtualServices() (services []VirtualService, err error) {
	err = readProc("ip_vs", func(r io.Reader) (err error) {
		services, err = parseVirtualServices(r)
		return err
	})
	return services, err
}

// VirtualServicesOf returns the services at the addresses of a VIP. If there are none, it returns the services that a
// firewall mark selects, because they may take the VIP's packets.
func VirtualServicesOf(vip netip.Prefix, all []VirtualService) []VirtualService {
	var named, marked []VirtualService
	for _, service := range all {
		if vip.Contains(service.Address) {
			named = append(named, service)
		} else if !service.Address.IsValid() {
			marked = append(marked, service)
		}
	}
	if named == nil {
		return marked
	}
	return named
}

func parseVirtualServices(r io.Reader) (services []VirtualService, err error) {
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		switch f := strings.Fields(lines.Text()); {
		case len(f) < 3:
		case f[0] == "FWM":
			services = append(services, VirtualService{})
		case f[0] == "TCP" || f[0] == "UDP":
			colon := strings.LastIndex(f[1], ":")
			port, _ := strconv.ParseUint(f[1][colon+1:], 16, 16) //nolint:errcheck // the kernel's are well-formed
			services = append(services, VirtualService{Address: ipvsAddress(f[1][:max(colon, 0)]), Port: uint16(port), UDP: f[0] == "UDP"})
		case f[0] == "->" && len(services) > 0 && len(f) > 5:
			services[len(services)-1].addServer(f[2], f[4], f[5])
		}
	}
	return services, lines.Err()
}

// addServer takes three columns of a real server's line.
func (s *VirtualService) addServer(method, active, inactive string) {
	number := func(text string) int {
		n, _ := strconv.Atoi(text) //nolint:errcheck // the kernel's are well-formed
		return max(n, 0)
	}
	s.Direct = s.Direct || method == "Route" || method == "Tunnel"
	s.active += number(active)
	s.inactive += number(inactive)
}

// ipvsAddress reads IPv4 in hexadecimal, or IPv6 with optional brackets.
func ipvsAddress(text string) netip.Addr {
	b, _ := hex.DecodeString(text)
	if len(text) == 8 && len(b) == 4 {
		return netip.AddrFrom4([4]byte(b))
	}
	address, _ := netip.ParseAddr(strings.Trim(text, "[]"))
	return address
}

// readProc passes a file of procNet to read. A missing file counts as an empty table, because its kernel module is not loaded.
func readProc(name string, read func(io.Reader) error) error {
	file, err := os.Open(procNet + name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close()
	return read(file)
}

// MayRedirect reports whether the firewall has a DNAT, redirect or TPROXY rule, or whether that cannot be ruled out.
func MayRedirect() bool {
	if legacyMayRedirect() {
		return true
	}
	const maxRules = 20_000
	found := false
	rules := 0
	err := search(unix.NETLINK_NETFILTER, func(message []byte) bool {
		rules++
		for _, expression := range Attributes(Attribute(message[min(nl.SizeofNfgenmsg, len(message)):], unix.NFTA_RULE_EXPRESSIONS)) {
			found = found || redirects(expression)
		}
		found = found || rules > maxRules
		return !found
	}, netfilterRequest(unix.NFNL_SUBSYS_NFTABLES, unix.NFT_MSG_GETRULE))
	withoutNftables := errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EPROTONOSUPPORT)
	return found || (err != nil && !withoutNftables)
}

func redirects(expression []byte) bool {
	data := Attribute(expression, unix.NFTA_EXPR_DATA)
	switch unix.ByteSliceToString(Attribute(expression, unix.NFTA_EXPR_NAME)) {
	case "redir", "tproxy":
		return true
	case "nat":
		return slices.Equal(Attribute(data, unix.NFTA_NAT_TYPE), nl.BEUint32Attr(unix.NFT_NAT_DNAT))
	case "target": // iptables-nft
		return slices.Contains([]string{"DNAT", "REDIRECT", "TPROXY", "NETMAP"}, unix.ByteSliceToString(Attribute(data, unix.NFTA_TARGET_NAME)))
	}
	return false
}

// legacyMayRedirect reports whether iptables-legacy has a table that can redirect packets. Only root may list the
// tables, so for other users it looks at the loaded modules.
func legacyMayRedirect() bool {
	loaded := func(module string) bool {
		_, err := os.Stat("/sys/module/" + module)
		return err == nil
	}
	for _, family := range []string{"ip", "ip6"} {
		names, err := os.ReadFile(procNet + family + "_tables_names")
		for _, table := range []struct{ name, module string }{{"nat", family + "table_nat"}, {"mangle", "xt_TPROXY"}} {
			listed := slices.Contains(strings.Fields(string(names)), table.name)
			if listed || (errors.Is(err, fs.ErrPermission) && loaded(table.module)) {
				return true
			}
		}
	}
	return false
}

func netfilterRequest(subsystem, message int) *nl.NetlinkRequest {
	request := nl.NewNetlinkRequest(subsystem<<8|message, unix.NLM_F_DUMP)
	request.AddData(&nl.Nfgenmsg{NfgenFamily: unix.AF_UNSPEC})
	return request
}

// search sends netlink dump requests and streams the replies until visit returns false. The library's ExecuteIter would
// read the remainder of a dump, however large. It returns ErrCutShort once it has used up its time or its entries.
func search(protocol int, visit func([]byte) bool, requests ...*nl.NetlinkRequest) error {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	buffer := make([]byte, 32<<10) // the largest part of a dump
	left := newBudget(maxDumpEntries, maxDumpTime)
	for _, request := range requests {
		if _, err := unix.Write(fd, request.Serialize()); err != nil {
			return err
		}
		if complete, err := readDump(fd, buffer, left, visit); err != nil || !complete {
			return err
		}
	}
	return nil
}

// readDump visits the messages of one dump, and reports whether it reached the end. It never waits, because each read
// makes the kernel queue the next part.
func readDump(fd int, buffer []byte, left *budget, visit func([]byte) bool) (complete bool, err error) {
	for {
		n, _, err := unix.Recvfrom(fd, buffer, unix.MSG_DONTWAIT)
		if err != nil {
			return false, err
		}
		for rest := buffer[:n]; len(rest) >= unix.NLMSG_HDRLEN; {
			length := min(max(int(binary.NativeEndian.Uint32(rest)), unix.NLMSG_HDRLEN), len(rest))
			kind := binary.NativeEndian.Uint16(rest[4:])
			body := rest[unix.NLMSG_HDRLEN:length]
			if kind == unix.NLMSG_DONE || kind == unix.NLMSG_ERROR {
				return true, netlinkError(body)
			}
			if !left.spend() {
				return false, ErrCutShort
			}
			if !visit(body) {
				return false, nil
			}
			rest = rest[min((length+3)&^3, len(rest)):]
		}
	}
}

func netlinkError(body []byte) error {
	if len(body) < 4 || binary.NativeEndian.Uint32(body) == 0 {
		return nil
	}
	return unix.Errno(-binary.NativeEndian.Uint32(body))
}

// Attribute returns the value at a path of nested netlink attributes, or nil.
func Attribute(b []byte, path ...uint16) []byte {
	if len(path) == 0 {
		return b
	}
	for kind, value := range Attributes(b) {
		if kind == path[0] {
			return Attribute(value, path[1:]...)
		}
	}
	return nil
}

// Attributes yields the types and values of a list of netlink attributes, stopping at a truncated one.
// Unlike the library, it does not panic if the final padding is missing.
func Attributes(list []byte) iter.Seq2[uint16, []byte] {
	return func(yield func(uint16, []byte) bool) {
		for head, value := range Records(list, unix.SizeofRtAttr) {
			if !yield(binary.NativeEndian.Uint16(head[2:])&nl.NLA_TYPE_MASK, value) {
				return
			}
		}
	}
}

// Records splits list into headers of size bytes and their payloads. Each header starts with the record's total length.
func Records(list []byte, size int) iter.Seq2[[]byte, []byte] {
	return func(yield func(head, value []byte) bool) {
		for len(list) >= size {
			n := int(binary.NativeEndian.Uint16(list))
			if n < size || n > len(list) || !yield(list[:size], list[size:n]) {
				return
			}
			list = list[min(len(list), (n+unix.RTA_ALIGNTO-1)&^(unix.RTA_ALIGNTO-1)):]
		}
	}
}
