package rehearsal

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ippacket"
	"rhid/internal/sys/nft"
	"rhid/internal/sys/owned"
	"rhid/internal/sys/rawsock"
)

// This file sends flows through the rules of a stage.

const (
	// ownPriority is the socket priority that tells the rehearsed packets from the kernel's own answers to them.
	ownPriority = 7847
	// flowsAtOnce keeps the rules that count the packets within one small transaction.
	flowsAtOnce = 50
)

// Admitted returns those of the prepared flows that some rules admit. It calls load, which must replace the stage's rule set by those
// rules, once for each round. The refused flows get further rounds, because the others may have used up a rate limit.
func (s *Stage) Admitted(flows []Flow, load func() error) (admitted map[Flow]bool, _ error) {
	senders, err := openSenders()
	defer senders.close()
	if err != nil {
		return nil, fmt.Errorf("opening a raw socket: %w", err)
	}
	admitted = map[Flow]bool{}
	for open := slices.Clone(flows); len(open) > 0; {
		if err := load(); err != nil {
			return nil, err
		}
		known := len(admitted)
		// The two directions are tried apart, or the flows of one would count as the replies to those of the other.
		for _, isInbound := range []bool{true, false} {
			_ = netlink.ConntrackTableFlush(netlink.ConntrackTable) //nolint:errcheck // a kernel without it has nothing to forget
			direction := slices.DeleteFunc(slices.Clone(open), func(f Flow) bool { return f.IsInbound != isInbound })
			passed, err := s.try(direction, senders)
			if err != nil {
				return nil, err
			}
			maps.Copy(admitted, passed)
		}
		if len(admitted) == known {
			break
		}
		open = slices.DeleteFunc(open, func(f Flow) bool { return admitted[f] })
	}
	return admitted, nil
}

// try sends each flow once, and returns those whose packets have all passed.
func (s *Stage) try(flows []Flow, senders *senders) (map[Flow]bool, error) {
	passed := map[Flow]bool{}
	sent := 0
	for batch := range slices.Chunk(flows, flowsAtOnce) {
		var packets []packet
		var owners []Flow // of each packet
		for _, f := range batch {
			passed[f] = true
			for _, p := range f.packets(sent) {
				packets = append(packets, p)
				owners = append(owners, f)
			}
			sent++
		}
		counted, err := countPassing(packets, func(p packet) error { return senders.send(p, s.links[p.Link]) })
		if err != nil {
			return nil, err
		}
		for i, p := range packets {
			if !counted[p.serial] {
				delete(passed, owners[i])
			}
		}
	}
	return passed, nil
}

// countPassing sends packets, and returns the serial numbers of those that get past all filters.
func countPassing(packets []packet, send func(packet) error) (map[uint16]bool, error) {
	conn, err := nftables.New(nftables.AsLasting())
	if err != nil {
		return nil, err
	}
	defer conn.CloseLasting() //nolint:errcheck // nothing is pending
	table := addCounters(conn, packets)
	if err := conn.Flush(); err != nil {
		return nil, fmt.Errorf("adding counters to the rules: %w", err)
	}
	for _, p := range packets {
		if err := send(p); err != nil {
			return nil, fmt.Errorf("sending %s: %w", p, err)
		}
	}
	passed := map[uint16]bool{}
	for _, chain := range []string{"received", "sent"} {
		rules, err := conn.GetRules(table, &nftables.Chain{Name: chain})
		if err != nil {
			return nil, fmt.Errorf("reading the counters: %w", err)
		}
		for _, rule := range rules {
			if counter, ok := rule.Exprs[len(rule.Exprs)-1].(*expr.Counter); ok && counter.Packets > 0 {
				serial, _ := strconv.Atoi(string(rule.UserData)) //nolint:errcheck // addCounters has written it
				passed[uint16(serial)] = true
			}
		}
	}
	conn.DelTable(table)
	return passed, conn.Flush()
}

// addCounters adds a table with a counter for each packet, behind all filters.
func addCounters(conn *nftables.Conn, packets []packet) *nftables.Table {
	table := conn.AddTable(&nftables.Table{Name: owned.TrialTable, Family: nftables.TableFamilyINet})
	addChain := func(name string, hook *nftables.ChainHook, priority nftables.ChainPriority) *nftables.Chain {
		return conn.AddChain(&nftables.Chain{Table: table, Name: name, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: &priority})
	}
	// Nothing listens on the stage, so the kernel would reset each connection before its rehearsed reply.
	isKernels := nft.Clause{nft.LoadMeta(expr.MetaKeyPRIORITY), &expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: nft.Native(ownPriority)}}
	silence := addChain("silence", nftables.ChainHookOutput, math.MinInt32+1)
	conn.AddRule(&nftables.Rule{Table: table, Chain: silence, Exprs: append(isKernels, nft.Drop()...)})

	received := addChain("received", nftables.ChainHookInput, math.MaxInt32-1)
	sent := addChain("sent", nftables.ChainHookPostrouting, math.MaxInt32-1)
	for _, p := range packets {
		chain := sent
		if p.IsInbound || p.Link == loopback {
			chain = received
		}
		family := byte(unix.NFPROTO_IPV4)
		serial := &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: 4, Len: 2}
		if p.From.Is6() {
			family = unix.NFPROTO_IPV6
			serial.Offset = 2
		}
		conn.AddRule(&nftables.Rule{Table: table, Chain: chain, UserData: []byte(strconv.Itoa(int(p.serial))), Exprs: nft.Clause{
			nft.LoadMeta(expr.MetaKeyNFPROTO), nft.Equals(family), serial, nft.Equals(ippacket.Words(p.serial)...), &expr.Counter{},
		}})
	}
	return table
}

// senders are the sockets of a stage.
type senders struct {
	farEnds int            // sends the packets that the stage receives
	own     map[sender]int // send the stage's own packets
}

type sender struct {
	user   UserID
	family int
}

func openSenders() (s *senders, err error) {
	s = &senders{own: map[sender]int{}}
	s.farEnds, err = unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	return s, err
}

// socketOf returns a socket that the firewall takes for a user's. The firewall goes by the thread's IDs for the file system.
func (s *senders) socketOf(who sender) (int, error) {
	if socket, isOpen := s.own[who]; isOpen {
		return socket, nil
	}
	if err := errors.Join(unix.Setfsgid(who.user.group()), unix.Setfsuid(int(who.user))); err != nil {
		return 0, err
	}
	socket, err := unix.Socket(who.family, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
	if err := errors.Join(err, unix.Setfsuid(unix.Geteuid()), unix.Setfsgid(unix.Getegid())); err != nil {
		return 0, err
	}
	s.own[who] = socket
	return socket, unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_PRIORITY, ownPriority)
}

func (s *senders) close() {
	unix.Close(s.farEnds)
	for _, socket := range s.own {
		unix.Close(socket)
	}
}

func (s *senders) send(p packet, link *stageLink) error {
	family := unix.AF_INET
	etherType := uint16(unix.ETH_P_IP)
	var to unix.Sockaddr
	if p.To.Is6() {
		family = unix.AF_INET6
		etherType = unix.ETH_P_IPV6
		to = &unix.SockaddrInet6{Addr: p.To.As16()}
	} else {
		to = &unix.SockaddrInet4{Addr: p.To.As4()}
	}
	if p.IsInbound && p.Link != loopback {
		if link.farEnd == 0 { // The packet cannot arrive, whatever the rules are, so the flow is not judged.
			return nil
		}
		err := rawsock.Descriptor(s.farEnds).SendOnLink(link.farEnd, string(p.frameAddress(link.Attrs().HardwareAddr)), etherType, p.encode())
		if errors.Is(err, unix.ENOBUFS) { // An ingress chain has dropped it.
			return nil
		}
		return err
	}
	socket, err := s.socketOf(sender{p.User, family})
	if err != nil {
		return err
	}
	if err := unix.BindToDevice(socket, p.Link); err != nil {
		return err
	}
	// An output or egress chain that drops the packet makes the call fail.
	if err := unix.Sendto(socket, p.encode(), 0, to); !errors.Is(err, unix.EPERM) && !errors.Is(err, unix.ENOBUFS) {
		return err
	}
	return nil
}
