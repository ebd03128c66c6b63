package conntrack

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// These come from linux/netfilter/nfnetlink_conntrack.h and nf_conntrack_tcp.h.
const (
	attrTupleReply = 2
	attrProtoInfo  = 4
	attrTimeout    = 7

	attrProtoICMPID   = 4 // The type and the code have the next two numbers.
	attrProtoICMPv6ID = 7 // So they have here.

	attrProtoInfoTCP     = 1
	attrTCPState         = 1
	attrTCPFlagsOriginal = 4
	attrTCPFlagsReply    = 5

	tcpStateClose = 8    // In this state, a SYN-ACK and a reset are valid any number of times.
	tcpBeLiberal  = 0x08 // Sequence numbers are not checked.
)

const (
	echoRequest4, echoReply4 = 8, 0
	echoRequest6, echoReply6 = 128, 129

	// An entry is renewed at its flow's first packet in each period, and outlasts the period by the time that an answer may take.
	renewalPeriod = 8 * time.Second
	entrySeconds  = 10
	// firstPeriod is short and doubles, because a host that has just started tracks no connection yet.
	firstPeriod = 100 * time.Millisecond
)

// Replies tells connection tracking about the packets that leave through a packet socket, which it does not see.
// It would otherwise call their answers invalid, and the ICMP errors about them too. Firewalls log such packets, and
// tools like fail2ban then ban the VIP or the router that has sent them.
//
// An entry admits only what the host would admit after sending the packet through an ordinary socket.
// The zero value is ready to use, and safe for concurrent use. It needs CAP_NET_ADMIN.
type Replies struct {
	mu        sync.Mutex
	conn      *netlink.Conn
	period    time.Duration
	periodEnd time.Time
	renewed   map[tuple]bool // the flows that have had a packet in this period; nil while no entries are made
	previous  map[tuple]bool // the same for the period before
}

// tuple is one direction of a flow of any protocol.
type tuple struct {
	Flow

	protocol byte
}

// Expect makes or renews the entry for a flow. Call it before each packet. For an echo request, both ports are its identifier.
//
// It reports no error, because the caller reads the answers before the firewall does, and so works without the entry.
func (r *Replies) Expect(protocol byte, flow Flow) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := time.Now(); now.After(r.periodEnd) {
		r.beginPeriod(now)
	}
	t := tuple{Flow: flow, protocol: protocol}
	if r.renewed == nil || r.renewed[t] {
		return
	}
	r.renewed[t] = true
	if err := r.renewOrCreate(t); err != nil {
		r.renewed = nil // The table is full, or a module is missing, which makes each request slow.
	}
}

// renewOrCreate begins with the request that is likely to succeed. An entry that the kernel has made keeps its state.
func (r *Replies) renewOrCreate(t tuple) error {
	if r.previous[t] {
		if err := r.execute(t, 0, t.encodeRenewal); !errors.Is(err, unix.ENOENT) {
			return err
		}
	}
	err := r.execute(t, netlink.Create|netlink.Excl, t.encodeEntry)
	if errors.Is(err, unix.EEXIST) {
		err = r.execute(t, 0, t.encodeRenewal)
	}
	if errors.Is(err, unix.ENOENT) { // It has just expired.
		return nil
	}
	return err
}

func (r *Replies) beginPeriod(now time.Time) {
	r.period = min(max(2*r.period, firstPeriod), renewalPeriod)
	r.periodEnd = now.Add(r.period)
	r.previous = r.renewed
	r.renewed = nil
	if isEmpty() {
		return
	}
	if r.conn == nil {
		conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
		if err != nil {
			return
		}
		r.conn = conn
	}
	r.renewed = map[tuple]bool{}
}

func (r *Replies) execute(t tuple, flags netlink.HeaderFlags, encode func(*netlink.AttributeEncoder)) error {
	request, err := entryRequest(t.From.Addr(), flags, encode)
	if err != nil {
		return err
	}
	if err := r.conn.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	_, err = r.conn.Execute(request)
	return err
}

// Close releases the socket. The entries expire by themselves.
func (r *Replies) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.conn != nil {
		r.conn.Close()
	}
}

// entryRequest returns a request that changes or creates an entry of the address's family.
func entryRequest(address netip.Addr, flags netlink.HeaderFlags, encode func(*netlink.AttributeEncoder)) (netlink.Message, error) {
	var family byte = unix.AF_INET6
	if address.Is4() {
		family = unix.AF_INET
	}
	entry := netlink.NewAttributeEncoder()
	entry.ByteOrder = binary.BigEndian
	encode(entry)
	attributes, err := entry.Encode()
	return netlink.Message{
		Header: netlink.Header{Type: messageNew, Flags: netlink.Request | netlink.Acknowledge | flags},
		Data:   append([]byte{family, unix.NFNETLINK_V0, 0, 0}, attributes...),
	}, err
}

func (t tuple) encodeRenewal(entry *netlink.AttributeEncoder) {
	t.encode(entry, attrTupleOriginal)
	entry.Uint32(attrTimeout, entrySeconds)
}

func (t tuple) encodeEntry(entry *netlink.AttributeEncoder) {
	t.encodeRenewal(entry)
	reply := tuple{From: t.To, To: t.From, protocol: t.protocol}
	reply.encode(entry, attrTupleReply)
	if t.protocol != unix.IPPROTO_TCP {
		return
	}
	entry.Uint32(attrStatus, statusConfirmed|statusSeenReply) // A reset would delete an entry that has seen no reply.
	entry.Nested(attrProtoInfo, func(info *netlink.AttributeEncoder) error {
		info.Nested(attrProtoInfoTCP, func(tcp *netlink.AttributeEncoder) error {
			flagsAndMask := []byte{tcpBeLiberal, tcpBeLiberal}
			tcp.Uint8(attrTCPState, tcpStateClose)
			tcp.Bytes(attrTCPFlagsOriginal, flagsAndMask)
			tcp.Bytes(attrTCPFlagsReply, flagsAndMask)
			return nil
		})
		return nil
	})
}

// encode adds the tuple to an entry. direction is attrTupleOriginal or attrTupleReply.
func (t tuple) encode(entry *netlink.AttributeEncoder, direction uint16) {
	var source, destination uint16 = attrIPv6Source, attrIPv6Destination
	if t.From.Addr().Is4() {
		source, destination = attrIPv4Source, attrIPv4Destination
	}
	entry.Nested(direction, func(nested *netlink.AttributeEncoder) error {
		nested.Nested(attrTupleIP, func(ip *netlink.AttributeEncoder) error {
			ip.Bytes(source, t.From.Addr().AsSlice())
			ip.Bytes(destination, t.To.Addr().AsSlice())
			return nil
		})
		nested.Nested(attrTupleProto, func(transport *netlink.AttributeEncoder) error {
			t.encodeTransport(transport, direction)
			return nil
		})
		return nil
	})
}

func (t tuple) encodeTransport(transport *netlink.AttributeEncoder, direction uint16) {
	echo := func(attrID uint16, requestType, replyType byte) {
		messageType := requestType
		if direction == attrTupleReply {
			messageType = replyType
		}
		transport.Uint16(attrID, t.From.Port())
		transport.Uint8(attrID+1, messageType)
		transport.Uint8(attrID+2, 0)
	}
	transport.Uint8(attrProtoNumber, t.protocol)
	switch t.protocol {
	case unix.IPPROTO_ICMP:
		echo(attrProtoICMPID, echoRequest4, echoReply4)
	case unix.IPPROTO_ICMPV6:
		echo(attrProtoICMPv6ID, echoRequest6, echoReply6)
	default:
		transport.Uint16(attrProtoSourcePort, t.From.Port())
		transport.Uint16(attrProtoDestinationPort, t.To.Port())
	}
}
