package forward

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/nft"
	"rhid/internal/sys/owned"
)

const (
	flagFIN = 0x01
	flagSYN = 0x02
	flagRST = 0x04
	flagPSH = 0x08
	flagACK = 0x10

	tcpHeaderSize = 20
	loopbackIndex = 1
)

// clause is one match or statement of a rule.
type clause = nft.Clause

// family holds what differs between the IPv4 and the IPv6 table. A single inet table is not possible, because that
// family has no dup statement.
type family struct {
	name, title         string
	etherType           uint16
	id                  nftables.TableFamily
	addressType         nftables.SetDatatype
	source, destination uint32 // offsets in the IP header
	hopLimit            uint32 // offset of the TTL in the IP header
	headerSize          uint16
	loopback            netip.Addr
	icmp                byte   // the protocol number
	tooBig              clause // matches the ICMP error of path MTU discovery

	// testSource and testGateway belong to the self-test: a source address that no network uses, and a gateway on the tunnel.
	testSource, testGateway netip.Addr
}

func families() []family {
	return []family{{
		name: "ip", title: "IPv4", etherType: unix.ETH_P_IP, icmp: unix.IPPROTO_ICMP,
		id: nftables.TableFamilyIPv4, addressType: nftables.TypeIPAddr, source: 12, destination: 16, headerSize: 20,
		loopback: netip.AddrFrom4([4]byte{127, 0, 0, 1}), tooBig: nft.HeaderIs(unix.IPPROTO_ICMP, 0, 3, 4),
		hopLimit: 8, testSource: netip.AddrFrom4([4]byte{192, 0, 0, 8}), testGateway: owned.TunnelSubnet().Addr().Next().Next().Next(),
	}, {
		name: "ip6", title: "IPv6", etherType: unix.ETH_P_IPV6, icmp: unix.IPPROTO_ICMPV6,
		id: nftables.TableFamilyIPv6, addressType: nftables.TypeIP6Addr, source: 8, destination: 24, headerSize: 40,
		loopback: netip.IPv6Loopback(), tooBig: nft.HeaderIs(unix.IPPROTO_ICMPV6, 0, 2),
		hopLimit: 7, testSource: netip.MustParseAddr("100::151"), testGateway: netip.MustParseAddr("fe80::151"),
	}}
}

func familyOf(address netip.Addr) family {
	all := families()
	return all[slices.IndexFunc(all, func(f family) bool { return f.contains(address) })]
}

func (f family) tableID() nft.Table { return nft.Table{Name: Table, Family: f.id} }

func (f family) table() *nftables.Table { return f.tableID().Object() }

func allTables() (all []nft.Table) {
	for _, f := range families() {
		all = append(all, f.tableID())
	}
	return all
}

func (f family) contains(address netip.Addr) bool { return address.BitLen() == f.loopback.BitLen() }

func (f family) loadAddress(register, offset uint32) expr.Any {
	return &expr.Payload{DestRegister: register, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: f.addressType.Bytes}
}

func (f family) loadPrefix(address expr.Any, length int) clause {
	if length == f.loopback.BitLen() {
		return clause{address}
	}
	return clause{address, nft.Mask(net.CIDRMask(length, f.loopback.BitLen()))}
}

// lastHop matches a packet whose TTL is too low for another duplication. Each duplication lowers the TTL.
func (f family) lastHop() clause {
	load := &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: f.hopLimit, Len: 1}
	return clause{load, &expr.Cmp{Op: expr.CmpOpLte, Register: 1, Data: []byte{1}}}
}

// inboundFlow and outboundFlow load the same key: client address and port, then VIP and port.
func (f family) inboundFlow() clause  { return f.loadFlow(f.source, 0, f.destination, 2) }
func (f family) outboundFlow() clause { return f.loadFlow(f.destination, 2, f.source, 0) }

func (f family) loadFlow(client, clientPort, vip, vipPort uint32) clause {
	const first = unix.NFT_REG32_00 // the start of register 1
	words := f.addressType.Bytes / 4
	return clause{
		f.loadAddress(first, client), nft.LoadHeader(first+words, clientPort, 2),
		f.loadAddress(first+words+1, vip), nft.LoadHeader(first+2*words+1, vipPort, 2),
	}
}

func differs(value ...byte) expr.Any { return &expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: value} }

func notTCP() clause { return clause{nft.LoadMeta(expr.MetaKeyL4PROTO), differs(unix.IPPROTO_TCP)} }

// tcpFlags matches TCP packets whose flags, masked with bits, equal value.
func tcpFlags(bits, value byte) clause {
	return append(nft.ProtocolIs(unix.IPPROTO_TCP), nft.LoadHeader(1, 13, 1), nft.Mask([]byte{bits}), nft.Equals(value))
}

// bareReset matches a reset without the ACK flag, with which TCP says that it has no such connection. The resets for an
// abort or a refused SYN have the ACK flag too.
func bareReset() clause { return nft.HeaderIs(unix.IPPROTO_TCP, 13, flagRST) }

// deviceIs matches a device by its name, because nft cannot load a saved rule with the index of a device that does not
// exist yet.
func deviceIs(key expr.MetaKey, device string) clause {
	return clause{nft.LoadMeta(key), nft.Equals(deviceName(device)...)}
}

func notFromTunnel() clause {
	return clause{nft.LoadMeta(expr.MetaKeyIIFNAME), differs(deviceName(Device)...)}
}

func deviceName(device string) []byte {
	name := make([]byte, unix.IFNAMSIZ)
	copy(name, device)
	return name
}

// metaSDIFNAME is the interface that a packet arrived on, after its VRF device has taken it over (Linux 5.6).
const metaSDIFNAME expr.MetaKey = 34

func fromTunnel() clause { return deviceIs(expr.MetaKeyIIFNAME, Device) }

func loopbackIs(key expr.MetaKey) clause {
	return clause{nft.LoadMeta(key), nft.Equals(nft.Native(loopbackIndex)...)}
}

// hasSocket matches if early demultiplexing found a connection: only then does the packet have a socket owner.
func hasSocket() clause {
	return clause{nft.LoadMeta(expr.MetaKeySKUID), &expr.Cmp{Op: expr.CmpOpGte, Register: 1, Data: nft.Native(0)}}
}

func destinationIsLocal() clause {
	return clause{&expr.Fib{Register: 1, FlagDADDR: true, ResultADDRTYPE: true}, nft.Equals(nft.Native(unix.RTN_LOCAL)...)}
}

// destinationIsOnInputDevice matches a packet for an address of the device on which it has arrived.
func destinationIsOnInputDevice() clause {
	return clause{&expr.Fib{Register: 1, FlagDADDR: true, FlagIIF: true, ResultADDRTYPE: true}, nft.Equals(nft.Native(unix.RTN_LOCAL)...)}
}

func sourceIsRemote() clause {
	return clause{&expr.Fib{Register: 1, FlagSADDR: true, ResultADDRTYPE: true}, differs(nft.Native(unix.RTN_LOCAL)...)}
}

func sourceIsLocal() clause {
	return clause{&expr.Fib{Register: 1, FlagSADDR: true, ResultADDRTYPE: true}, nft.Equals(nft.Native(unix.RTN_LOCAL)...)}
}

// setTCPFlags overwrites the TCP flags. It suits only a packet from this host, whose checksum has not been computed yet.
func setTCPFlags(flags byte) clause {
	return clause{
		&expr.Immediate{Register: 1, Data: []byte{flags}},
		&expr.Payload{OperationType: expr.PayloadWrite, SourceRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: 13, Len: 1},
	}
}

// setUDPSourcePort overwrites the source port, and corrects the checksum unless that has been left to the device.
func setUDPSourcePort(port uint16) clause {
	const checksumOffset = 6
	return clause{
		&expr.Immediate{Register: 1, Data: binary.BigEndian.AppendUint16(nil, port)},
		&expr.Payload{
			OperationType: expr.PayloadWrite, SourceRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: 0, Len: 2,
			CsumType: expr.CsumTypeInet, CsumOffset: checksumOffset,
		},
	}
}

func clearMark() clause {
	return clause{&expr.Immediate{Register: 1, Data: nft.Native(0)}, &expr.Meta{Key: expr.MetaKeyMARK, SourceRegister: true, Register: 1}}
}

func conntrackHas(key expr.CtKey, bit uint32) clause {
	return clause{&expr.Ct{Register: 1, Key: key}, nft.Mask(nft.Native(bit)), differs(nft.Native(0)...)}
}

func markIs(bits, value uint32) clause {
	return clause{nft.LoadMeta(expr.MetaKeyMARK), nft.Mask(nft.Native(bits)), nft.Equals(nft.Native(value)...)}
}

func inSet(key clause, set string) clause {
	return slices.Concat(key, clause{&expr.Lookup{SourceRegister: 1, SetName: set}})
}

func notInSet(key clause, set string) clause {
	return slices.Concat(key, clause{&expr.Lookup{SourceRegister: 1, SetName: set, Invert: true}})
}

// recordEvent adds an element to a set, to record that the rule has matched. The key is the packet's protocol, because
// older versions of nft cannot print a constant key.
func recordEvent(set string) clause { return addToSet(clause{nft.LoadMeta(expr.MetaKeyL4PROTO)}, set) }

// addToSet adds a key to a set, or renews it. If the set is full, the rest of the rule is skipped.
func addToSet(key clause, set string) clause {
	return slices.Concat(key, clause{&expr.Dynset{SrcRegKey: 1, SetName: set, Operation: unix.NFT_DYNSET_OP_UPDATE}})
}

func duplicate(gateway netip.Addr, loadDevice expr.Any) clause {
	return clause{&expr.Immediate{Register: 1, Data: gateway.AsSlice()}, loadDevice, &expr.Dup{RegAddr: 1, RegDev: 2, IsRegDevSet: true}}
}

func deviceIndex(index int) expr.Any {
	return &expr.Immediate{Register: 2, Data: nft.Native(uint32(index))}
}

// computedIndex loads a device's index, like deviceIndex. But nft prints this form as a number, not as a name, and so
// can load the saved rule while the device does not exist.
func computedIndex(index int) expr.Any {
	return &expr.Numgen{Register: 2, Type: unix.NFT_NG_RANDOM, Modulus: 1, Offset: uint32(index)}
}

// lowerMSS sets the MSS option of a TCP packet. The kernel only ever lowers the value.
func lowerMSS(size uint16) clause {
	return clause{
		&expr.Immediate{Register: 1, Data: binary.BigEndian.AppendUint16(nil, size)},
		&expr.Exthdr{SourceRegister: 1, Op: expr.ExthdrOpTcpopt, Type: 2, Offset: 2, Len: 2},
	}
}

func accept() clause           { return clause{&expr.Verdict{Kind: expr.VerdictAccept}} }
func back() clause             { return clause{&expr.Verdict{Kind: expr.VerdictReturn}} }
func jump(chain string) clause { return clause{&expr.Verdict{Kind: expr.VerdictJump, Chain: chain}} }
func goTo(chain string) clause { return clause{&expr.Verdict{Kind: expr.VerdictGoto, Chain: chain}} }
func rejectWithReset() clause  { return clause{&expr.Reject{Type: unix.NFT_REJECT_TCP_RST}} }
