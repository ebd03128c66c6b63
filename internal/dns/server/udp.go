package server

import (
	"net"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/rawsock"
)

const batchSize = 32 // datagrams per system call

// serveUDP is the only reader of its socket.
func (s *server) serveUDP(socket *net.UDPConn) {
	batch, err := rawsock.NewBatch(socket, batchSize, maxUDPSize, unix.CmsgSpace(unix.SizeofInet6Pktinfo))
	if err != nil {
		s.log.Error("cannot receive queries", "error", err)
		return
	}
	r := &responder{server: s, udp: true}
	for received, open := batch.Read(); open; received, open = batch.Read() {
		s.counters.udpQueries.Add(uint64(received)) //nolint:gosec // a count
		now := time.Now()
		for i := range received {
			query := batch.Datagram(i)
			if packet := r.respond(query.Payload, query.From.Addr(), now, batch.ReplyBuffer()); packet != nil {
				batch.Reply(i, packet, replyPacketInfo(query.Control))
			}
		}
		batch.Flush()
	}
}

// replyPacketInfo turns a query's packet info into its reply's: the queried address becomes
// the source, and routing chooses the interface.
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
