package sockets

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/kerneltable"
)

// Visit is given the two ends of a connection, and returns false to end the search.
type Visit = func(server, client netip.Addr) bool

// SearchEstablished visits the established TCP sockets.
func SearchEstablished(visit Visit) error {
	return searchSockets(unix.IPPROTO_TCP, Socket{State: Established}, func(s Socket) bool { return visit(s.Local.Addr(), s.Remote.Addr()) })
}

// SearchTCP visits the TCP sockets that are in one of the states, until visit returns false. Unless port is 0, it visits
// only the sockets with that local port.
func SearchTCP(states States, port uint16, visit func(Socket) bool) error {
	wanted := Socket{State: states, extensions: withTCPInfo}
	binary.BigEndian.PutUint16(wanted.id[:], port)
	return searchSockets(unix.IPPROTO_TCP, wanted, visit)
}

// searchSockets visits the sockets that match wanted. It always asks for both families, because the IPv4 clients of a
// dual-stack listener have IPv6 sockets.
func searchSockets(protocol byte, wanted Socket, visit func(Socket) bool) error {
	err := dumpSockets(protocol, wanted, func(message []byte) bool {
		s, ok := parse(message)
		return !ok || visit(s)
	})
	if err != nil {
		return fmt.Errorf("listing sockets: %w", err)
	}
	return nil
}

// dumpSockets asks for TCP connections in one request if it can. For each request the kernel walks its whole table of
// connections, which takes milliseconds even if the table is empty. Listeners and UDP sockets have small tables.
func dumpSockets(protocol byte, wanted Socket, visit func(message []byte) bool) error {
	if protocol == unix.IPPROTO_TCP && wanted.State != Listening {
		err := kerneltable.Dump(unix.NETLINK_INET_DIAG, visit, newRequestForAllFamilies(wanted))
		if isRejected := errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.EINVAL); !isRejected {
			return err
		}
	}
	request := func(family byte) *nl.NetlinkRequest {
		wanted.family = family
		return newRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP, protocol, wanted)
	}
	return kerneltable.Dump(unix.NETLINK_INET_DIAG, visit, request(unix.AF_INET), request(unix.AF_INET6))
}

// newRequestForAllFamilies returns a dump request for TCP in the older form, struct inet_diag_req. Only that form covers
// IPv4 and IPv6 together. The answers are the same as for the newer form.
func newRequestForAllFamilies(wanted Socket) *nl.NetlinkRequest {
	const getSocketsMessage = 18 // TCPDIAG_GETSOCK
	body := append([]byte{unix.AF_UNSPEC, 0, 0, wanted.extensions}, wanted.id[:]...)
	body = binary.NativeEndian.AppendUint32(body, uint32(wanted.State))
	body = binary.NativeEndian.AppendUint32(body, 0) // idiag_dbs is unused.
	request := nl.NewNetlinkRequest(getSocketsMessage, unix.NLM_F_DUMP)
	request.AddRawData(body)
	return request
}
