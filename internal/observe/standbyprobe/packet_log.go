package standbyprobe

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"syscall"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"rhid/cluster"
	"rhid/internal/failover/readiness"
	"rhid/internal/sys/capture"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/nlattr"
	"rhid/internal/sys/owned"
	"rhid/internal/sys/probemark"
)

// These values are from linux/netfilter/nfnetlink_log.h.
const (
	logPacketMessage = unix.NFNL_SUBSYS_ULOG << 8
	logConfigMessage = unix.NFNL_SUBSYS_ULOG<<8 | 1

	configCommand, configMode, configThreshold = 1, 2, 5
	commandBind, modeCopyPacket                = 1, 2

	attributeMark, attributeInterface, attributePayload, attributePrefix = 2, 4, 9, 10
)

// sighting is one stage's report of a probe.
type sighting struct {
	token       uint16
	stage       stage
	link        int // the index of the interface that it came from
	source      netip.Addr
	destination netip.AddrPort
	mark        uint32
}

// packetLog receives what the rules log. No goroutine waits on it: it is read once after each batch of probes.
type packetLog struct {
	socket int
	buffer []byte
}

func openPacketLog() (*packetLog, error) {
	const copiedBytes, receiveBuffer = 128, 8 << 20 // The kernel charges two pages for each message.
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_NETFILTER)
	if err != nil {
		return nil, err
	}
	l := &packetLog{socket: fd, buffer: make([]byte, 16<<10)}
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, receiveBuffer) // If this fails, read reports an overflow.
	request := nl.NewNetlinkRequest(logConfigMessage, 0)
	request.AddData(&nl.Nfgenmsg{ResId: nl.Swap16(logGroup)})
	request.AddData(nl.NewRtAttr(configCommand, []byte{commandBind}))
	request.AddData(nl.NewRtAttr(configMode, append(nl.BEUint32Attr(copiedBytes), modeCopyPacket, 0)))
	request.AddData(nl.NewRtAttr(configThreshold, nl.BEUint32Attr(1)))
	if err = unix.Sendto(fd, request.Serialize(), 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err == nil {
		_, err = l.read()
	}
	if err != nil {
		l.close()
		return nil, fmt.Errorf("binding the nflog group %d: %w", logGroup, err)
	}
	return l, nil
}

func (l *packetLog) close() { unix.Close(l.socket) }

// read returns the sightings since the last call, in order. After an error some may be missing.
func (l *packetLog) read() (all []sighting, failure error) {
	const maxMessages = 10_000 // Anybody can send packets that look like probes.
	for range maxMessages {
		n, err := unix.Read(l.socket, l.buffer)
		if errors.Is(err, unix.EAGAIN) {
			return all, failure
		}
		if err != nil {
			failure = err
			continue
		}
		messages, _ := syscall.ParseNetlinkMessage(l.buffer[:n]) //nolint:errcheck // the kernel's are well-formed
		for _, m := range messages {
			if m.Header.Type == unix.NLMSG_ERROR && len(m.Data) >= 4 {
				failure = unix.Errno(-int32(binary.NativeEndian.Uint32(m.Data)))
			} else if s, ok := parseSighting(m.Data); ok && m.Header.Type == logPacketMessage {
				all = append(all, s)
			}
		}
	}
	return all, unix.ENOBUFS
}

func parseSighting(message []byte) (s sighting, ok bool) {
	attributes := message[min(nl.SizeofNfgenmsg, len(message)):]
	packet, ok := capture.ParseAny(nlattr.Find(attributes, attributePayload))
	link := nlattr.Find(attributes, attributeInterface)
	if !ok || len(link) != 4 {
		return s, false
	}
	s.stage = stage(unix.ByteSliceToString(nlattr.Find(attributes, attributePrefix)))
	s.link = int(binary.BigEndian.Uint32(link))
	s.source = packet.Src.Addr()
	s.destination = packet.Dst
	if mark := nlattr.Find(attributes, attributeMark); len(mark) == 4 {
		s.mark = binary.BigEndian.Uint32(mark)
	}
	s.token, ok = probemark.StandbyToken(&packet)
	return s, ok
}

// judgeSightings says what has become of one probe, which was to arrive on a link.
func judgeSightings(way []sighting, destination netip.AddrPort, link int) cluster.StandbyFinding {
	if len(way) == 0 || way[0].stage != stageArrived || way[0].link != link || way[0].destination != destination {
		return readiness.Lost
	}
	switch last := way[len(way)-1]; {
	case last.destination != destination:
		return readiness.Redirected
	case last.stage == stagePassed:
		return cluster.StandbyAccepts
	case last.stage == stageArrived, last.stage == stageDelivered:
		return cluster.StandbyDrops
	case hostnet.IsRoutedBefore(owned.StandbyRulePriority, last.arrival()):
		return readiness.RoutingRule
	default:
		return readiness.NotRouted
	}
}

// arrival returns the probe as the routing rules have seen it.
func (s sighting) arrival() hostnet.Arrival {
	return hostnet.Arrival{Source: s.source, Destination: s.destination.Addr(), Link: s.link, Mark: s.mark | deliverMark}
}
