package server

import (
	"net"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

const batchSize = 16 // datagrams per system call; each read prepares them all

// serveUDP is the only reader of its socket, so a flood of one address occupies about one core.
func (s *server) serveUDP(socket *net.UDPConn) {
	conn := ipv4.NewPacketConn(socket) // its batch calls work for both families
	queries, replies := make([]ipv4.Message, batchSize), make([]ipv4.Message, batchSize)
	for i := range queries {
		queries[i].Buffers = [][]byte{make([]byte, maxUDPSize)}
		queries[i].OOB = make([]byte, unix.CmsgSpace(unix.SizeofInet6Pktinfo))
		replies[i].Buffers = [][]byte{make([]byte, maxUDPSize)}
	}
	r := &responder{server: s, udp: true}
	for {
		received, err := conn.ReadBatch(queries, 0)
		if err != nil {
			if s.retryAfter(err) {
				continue
			}
			return
		}
		s.counters.udpQueries.Add(uint64(received))
		now, ready := time.Now(), 0
		for i := range received {
			query, reply := &queries[i], &replies[ready]
			source, _ := query.Addr.(*net.UDPAddr)
			if packet := r.respond(query.Buffers[0][:query.N], source.AddrPort().Addr(), now, reply.Buffers[0]); packet != nil {
				reply.Buffers[0], reply.Addr, reply.OOB = packet, query.Addr, replyPacketInfo(query.OOB[:query.NN])
				ready++
			}
		}
		for unsent := replies[:ready]; len(unsent) > 0; {
			// Skip a reply that cannot be sent: an unreachable client must not delay the others.
			sent, _ := conn.WriteBatch(unsent, unix.MSG_DONTWAIT)
			unsent = unsent[max(sent, 1):]
		}
	}
}

// replyPacketInfo turns a query's packet info into its reply's: the queried address becomes
// the source, and routing chooses the interface. Sockets bound to one address need it too,
// because WriteBatch gives a message without control data that of an earlier call on any socket.
func replyPacketInfo(control []byte) []byte {
	if len(control) == 0 {
		return nil
	}
	header, info, _, err := unix.ParseOneSocketControlMessage(control)
	if err != nil {
		return nil
	}
	ifindex := 0 // offset in in_pktinfo
	if header.Level == unix.IPPROTO_IPV6 {
		ifindex = net.IPv6len // in6_pktinfo starts with the address
	}
	clear(info[ifindex : ifindex+4])
	return control
}
