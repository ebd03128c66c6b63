package forward

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/sys/nft"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// The sets that packets fill. They survive a replacement of the rules.
const (
	refusedSet    = "refused"     // flows that this host's TCP tried to reset
	finalSet      = "final"       // flows that go no further, so their resets leave the host
	relayedSet    = "relayed"     // flows that came through the tunnel, so they may only go to a later node
	overflowSet   = "overflow"    // not empty if refusedSet has been full lately
	markErasedSet = "mark-erased" // not empty if a packet has lately lost the mark that the rules gave it
	translatedSet = "translated"  // VIPs with connections that the host has translated to another destination

	defaultFlowLimit  = 262144
	flowTimeout       = 2 * time.Second
	eventTimeout      = time.Minute
	translatedTimeout = 5 * time.Minute

	firstPriority = -300 // raw: before the host's own filters

	elementsPerMessage = 256 // a netlink attribute holds at most 64 KiB
)

func isFilledByPackets(set string) bool {
	return slices.Contains([]string{
		refusedSet, finalSet, relayedSet, overflowSet, markErasedSet, translatedSet, toTunnelSet, toLoopbackSet, fromTunnelSet,
		leaseSet, runningSet,
	}, set)
}

// ruleWriter queues one family's chains, sets and rules in a transaction.
type ruleWriter struct {
	family
	conn    *nftables.Conn
	options Options
	plan    plan
	suffix  string          // makes the names of this transaction's verdict maps unique
	names   map[string]bool // the chains and sets written
	rules   int
	err     error

	lacks     missingFeatures
	lifetimes lifetimes
}

func (w *ruleWriter) writeTable(flowLimit uint32) {
	flow := nftables.MustConcatSetType(w.addressType, nftables.TypeInetService, w.addressType, nftables.TypeInetService)
	for _, name := range []string{refusedSet, finalSet, relayedSet} {
		w.addSet(&nftables.Set{Name: name, KeyType: flow, Dynamic: true, HasTimeout: true, Timeout: flowTimeout, Size: flowLimit})
	}
	for _, name := range []string{overflowSet, markErasedSet} {
		w.addSet(&nftables.Set{Name: name, KeyType: nftables.TypeInetProto, Dynamic: true, HasTimeout: true, Timeout: eventTimeout, Size: 16})
	}
	w.writeLeaseSets()
	w.addChain("ignore")(accept())
	w.writePrerouting()
	w.writeInput()
	w.writeOutput()
	// The outer packet inherits the mark. A transparent proxy's routing rule would deliver it to this host.
	w.addBaseChain("postrouting", nftables.ChainHookPostrouting, lastPriority-1)(deviceIs(expr.MetaKeyOIFNAME, Device), clearMark())
	if w.plan.conntrack {
		w.writeTranslationWatch()
	}
}

// writeTranslationWatch writes the rules that record the VIPs with DNAT connections. Such a connection has no socket at
// the VIP, and so cannot be kept. The rules see its later packets, while those still have the VIP as their destination.
func (w *ruleWriter) writeTranslationWatch() {
	const beforeDNAT, statusDNAT = -110, 1 << 5 // IPS_DST_NAT
	w.addSet(&nftables.Set{
		Name: translatedSet, KeyType: w.addressType, Dynamic: true, HasTimeout: true, Timeout: translatedTimeout, Size: 1024,
	})
	destination := w.loadAddress(1, w.destination)
	w.addChain("record-translated")(addToSet(clause{destination}, translatedSet))
	w.dispatch(w.addChain("translations"), "translations", w.toVIP(), func(hops) string { return "record-translated" })
	rule := w.addBaseChain("before-dnat", nftables.ChainHookPrerouting, beforeDNAT)
	rule(conntrackHas(expr.CtKeySTATUS, statusDNAT), nft.ProtocolIs(unix.IPPROTO_TCP), goTo("translations"))
}

// writePrerouting admits from the tunnel only packets of existing connections to VIPs.
func (w *ruleWriter) writePrerouting() {
	rule := w.addChain("refuse")
	rule(nft.ProtocolIs(unix.IPPROTO_TCP), addToSet(w.inboundFlow(), finalSet))
	if !w.lacks.reject {
		rule(nft.ProtocolIs(unix.IPPROTO_TCP), rejectWithReset())
	}
	rule(nft.Drop())

	rule = w.addChain("admit")
	rule(hasExpired(leaseSet), nft.Drop()) // A later node may have the connection, and the sender is about to skip this one.
	rule(nft.SetMark(w.options.Mark, w.options.tunnelMark()))
	w.dispatch(rule, "admit", w.toVIP(), w.writeAdmitChain)
	rule(goTo("refuse"))

	rule = w.addChain("from-tunnel")
	w.writeInboundTest(rule)
	rule(tcpFlags(flagSYN, 0), goTo("admit"))
	rule(w.tooBig, goTo("admit"))
	rule(nft.Drop())

	rule = w.addBaseChain("prerouting", nftables.ChainHookPrerouting, firstPriority)
	rule(fromTunnel(), goTo("from-tunnel"))
	if w.plan.conntrack { // see Options.sourcePorts
		rule(w.isTunnelPacket(), setUDPSourcePort(w.options.Port))
	}
}

// writeAdmitChain writes the chain for tunnelled packets to a VIP, and returns its name. If this host no longer has the
// VIP, the chain relays the packet or answers with a reset. Routing the packet would cause a loop, or hang the client.
func (w *ruleWriter) writeAdmitChain(via hops) string {
	name := chainName("admit", via)
	rule := w.addChain(name)
	switch {
	case via.absent:
	case w.options.VRF == "":
		rule(destinationIsLocal(), accept())
	default:
		rule(accept())
		return name
	}
	if via.next.IsValid() {
		rule(w.lastHop(), nft.Drop())
		rule(w.toTunnel(via.next), nft.Drop())
	} else {
		rule(goTo("refuse"))
	}
	return name
}

func (w *ruleWriter) writeInput() {
	w.writeTunnelPortChain()

	rule := w.addChain("yield") // TCP's reset for this packet leaves the host
	rule(nft.ProtocolIs(unix.IPPROTO_TCP), addToSet(w.inboundFlow(), finalSet))
	rule(accept())

	w.dispatch(w.addChain("ignore-vips"), "sources", w.fromVIP(), func(hops) string { return "ignore" })

	rule = w.addBaseChain("input", nftables.ChainHookInput, firstPriority)
	rule(hasSocket(), accept()) // nearly all local traffic ends here
	rule(w.toTunnelPort(), goTo("tunnel-port"))
	w.dispatch(rule, "input", w.toVIP(), w.writeVIPChain)
}

// writeVIPChain writes the input chain for a VIP, and returns its name. The chain gives a packet to TCP and queues a
// copy behind it. The copy is forwarded if TCP refused the original.
func (w *ruleWriter) writeVIPChain(via hops) string {
	if !via.first.IsValid() {
		return "ignore"
	}
	name := chainName("vip", via)
	send := chainName("send", via)
	divert := chainName("divert", via)
	w.writeSendChain(send, via)
	rule := w.addChain(divert)
	rule(jump(send))
	rule(nft.Drop())
	local := w.writeLocalClientChain(via)
	loopback := w.writeLoopbackChain(via, divert, local)

	copied := w.options.copyMark()
	flow := w.inboundFlow()
	rule = w.addChain(name)
	rule(hasExpired(leaseSet), accept())
	rule(loopbackIs(expr.MetaKeyIIF), goTo(loopback))
	if w.options.VRF != "" {
		rule(w.arrivedOn(w.options.VRF), goTo(local))
	} else {
		// Another program, such as keepalived, has the VIP on the uplink, and no daemon is left to notice that a peer has died.
		// In a VRF, the input device is the one on which rhid itself has the VIP.
		rule(hasExpired(runningSet), notFromTunnel(), destinationIsOnInputDevice(), goTo("yield"))
	}
	rule(w.arrivedOn(Device), markIs(w.options.tunnelMark(), 0), recordEvent(markErasedSet))
	if via.next.IsValid() {
		rule(w.arrivedOn(Device), addToSet(flow, relayedSet))
		rule(w.arrivedOn(Device), notInSet(flow, relayedSet), accept())
	}
	rule(w.tooBig, goTo(send))
	rule(notTCP(), accept())
	// A client that reuses its source port must not follow its previous connection.
	rule(tcpFlags(flagSYN, flagSYN), inSet(flow, refusedSet), addToSet(flow, finalSet))
	rule(tcpFlags(flagSYN, flagSYN), accept())
	rule(tcpFlags(flagRST, flagRST), goTo(send)) // TCP never answers a reset, so every node gets it
	if !via.next.IsValid() {
		rule(w.arrivedOn(Device), addToSet(flow, finalSet))
		rule(w.arrivedOn(Device), accept())
	}
	rule(inSet(flow, finalSet), accept())
	rule(inSet(flow, refusedSet), goTo(divert))
	if w.plan.conntrack && !via.virtual { // a stateful firewall would drop these before TCP could refuse them
		unknown := conntrackHas(expr.CtKeySTATE, expr.CtStateBitNEW)
		rule(unknown, addToSet(flow, refusedSet)) // a mark rule may reroute the packet to this host
		rule(unknown, goTo(divert))
		// The last ACK of a SYN proxy's handshake is invalid too. The firewall must see it, and the copy waits for the outcome.
		invalid := conntrackHas(expr.CtKeySTATE, expr.CtStateBitINVALID)
		rule(invalid, addToSet(flow, refusedSet))
		rule(invalid, notInSet(flow, refusedSet), goTo(divert))
	}
	rule(nft.SetMark(copied, copied), w.toLoopback(), nft.SetMark(copied, 0))
	return name
}

// writeSendChain writes the chain that sends a packet into the tunnel. To prevent loops, a packet that came from the
// tunnel never goes to a node whose name sorts earlier. The chain recognises such a packet by its device or its flow,
// which the host's rules cannot erase. If those rules reroute packets, the TTL ends the loop.
func (w *ruleWriter) writeSendChain(name string, via hops) {
	onwards := back()
	if via.next.IsValid() {
		onwards = append(w.toTunnel(via.next), back()...)
	}
	rule := w.addChain(name)
	rule(w.lastHop(), back())
	rule(w.arrivedOn(Device), onwards)
	rule(loopbackIs(expr.MetaKeyIIF), inSet(w.inboundFlow(), relayedSet), onwards)
	rule(w.toTunnel(via.first))
}

// writeLoopbackChain writes the chain that separates the queued copies from the host's own packets, and returns its
// name. A copy that has lost its mark and need not be forwarded goes to TCP as a duplicate.
func (w *ruleWriter) writeLoopbackChain(via hops, divert, local string) string {
	name := chainName("loopback", via)
	copied := w.options.copyMark()
	flow := w.inboundFlow()
	refused := slices.Concat(sourceIsRemote(), inSet(flow, refusedSet), notInSet(flow, finalSet))
	rule := w.addChain(name)
	rule(refused, markIs(copied, 0), recordEvent(markErasedSet))
	rule(refused, goTo(divert))
	rule(markIs(copied, copied), tcpFlags(flagSYN, 0), sourceIsRemote(), nft.Drop())
	rule(sourceIsLocal(), goTo(local))
	return name
}

// writeLocalClientChain writes the chain for a client on this host that connected before the VIP moved here, and returns
// its name. Replies from the other node cannot reach that client any more, so TCP resets it. The chain also sends each
// packet to the other nodes as a reset, to close the server's end. A node without the connection ignores the reset.
func (w *ruleWriter) writeLocalClientChain(via hops) string {
	name := chainName("local-client", via)
	rule := w.addChain(name)
	if w.options.VRF != "" { // in a VRF, TCP's resets to a local client do not leave through lo
		rule(nft.ProtocolIs(unix.IPPROTO_TCP), addToSet(w.inboundFlow(), finalSet))
	}
	rule(jump("ignore-vips"))
	// nft could not load a saved rule that changes a single flag.
	for _, flags := range []byte{flagACK, flagACK | flagPSH, flagACK | flagFIN, flagACK | flagPSH | flagFIN} {
		rule(nft.HeaderIs(unix.IPPROTO_TCP, 13, flags), setTCPFlags(flagRST), w.toTunnel(via.first), setTCPFlags(flags))
	}
	return name
}

// arrivedOn matches a packet that arrived on a device. It works in the input hook.
func (w *ruleWriter) arrivedOn(device string) clause {
	if w.options.VRF != "" {
		return deviceIs(metaSDIFNAME, device)
	}
	return deviceIs(expr.MetaKeyIIFNAME, device)
}

// writeOutput suppresses the resets of flows that another node may have, and records those flows.
func (w *ruleWriter) writeOutput() {
	rule := w.addChain("suppress")
	rule(hasExpired(leaseSet), accept())
	rule(loopbackIs(expr.MetaKeyOIF), accept())
	rule(inSet(w.outboundFlow(), finalSet), accept())
	rule(addToSet(w.outboundFlow(), refusedSet), nft.Drop())
	rule(recordEvent(overflowSet))

	w.dispatch(w.addChain("resets"), "resets", w.fromVIP(), func(via hops) string {
		if via.first.IsValid() {
			return "suppress"
		}
		return "ignore"
	})

	rule = w.addBaseChain("output", nftables.ChainHookOutput, firstPriority)
	w.writeRenewal(rule)
	rule(bareReset(), goTo("resets"))
	w.writeSelfTest(rule)
	if w.plan.conntrack { // a SYN proxy has accepted a handshake, and opens the connection in the client's name
		rule(loopbackIs(expr.MetaKeyOIF), tcpFlags(flagSYN|flagACK, flagSYN), sourceIsRemote(), addToSet(w.inboundFlow(), finalSet))
		// See Options.sourcePorts. Only probes may change here: Linux would not correct the outer checksum of a client's packet.
		rule(w.isTunnelPacket(), carries(unix.ETH_P_ARP), setUDPSourcePort(w.options.Port))
	}
	if w.plan.maxPacket != 0 || !w.options.canFragment() {
		size := cmp.Or(uint16(w.plan.maxPacket), w.options.unfragmentedSize())
		clamp := w.addChain("clamp")
		clamp(hasExpired(leaseSet), accept())
		clamp(lowerMSS(size - w.headerSize - tcpHeaderSize))
		w.dispatch(w.addChain("handshakes"), "handshakes", w.fromVIP(), func(hops) string { return "clamp" })
		rule(tcpFlags(flagSYN, flagSYN), goTo("handshakes"))
	}
}

// vipEnd says where a packet has the address and the TCP port of a VIP.
type vipEnd struct {
	address    expr.Any
	portOffset uint32
}

func (w *ruleWriter) toVIP() vipEnd {
	return vipEnd{address: w.loadAddress(1, w.destination), portOffset: 2}
}
func (w *ruleWriter) fromVIP() vipEnd {
	return vipEnd{address: w.loadAddress(1, w.source), portOffset: 0}
}

// dispatch sends packets whose address is a VIP to the chain that target names; VIPs with equal hops share it.
// One verdict map for each prefix length, longest first, allows nested prefixes, which an interval map does not.
// A port with hops of its own has a rule before the map of its VIP.
func (w *ruleWriter) dispatch(rule func(...clause), name string, end vipEnd, target func(hops) string) {
	verdicts := map[hops]*expr.Verdict{}
	verdictFor := func(via hops) *expr.Verdict {
		if verdicts[via] == nil {
			verdicts[via] = &expr.Verdict{Kind: expr.VerdictGoto, Chain: target(via)}
		}
		return verdicts[via]
	}
	byLength := map[int][]nftables.SetElement{}
	for prefix, via := range w.plan.vips {
		if !w.contains(prefix.Addr()) {
			continue
		}
		element := nftables.SetElement{Key: prefix.Addr().AsSlice(), VerdictData: verdictFor(via)}
		byLength[prefix.Bits()] = append(byLength[prefix.Bits()], element)
	}
	ports := slices.SortedFunc(maps.Keys(w.plan.ports), compareVIPPorts)
	for _, length := range slices.Backward(slices.Sorted(maps.Keys(byLength))) {
		for _, key := range ports {
			if key.prefix.Bits() == length && w.contains(key.prefix.Addr()) {
				isVIP := append(w.loadPrefix(end.address, length), nft.Equals(key.prefix.Addr().AsSlice()...))
				isPort := nft.HeaderIs(unix.IPPROTO_TCP, end.portOffset, binary.BigEndian.AppendUint16(nil, key.port)...)
				rule(isVIP, isPort, clause{verdictFor(w.plan.ports[key])})
			}
		}
		set := &nftables.Set{
			Name: fmt.Sprintf("%s-%d-%s", name, length, w.suffix), IsMap: true, KeyType: w.addressType, DataType: nftables.TypeVerdict,
			Size: uint32(len(byLength[length])), // a fixed-size hash table is always dumped in the same order
		}
		w.addSet(set)
		for elements := range slices.Chunk(byLength[length], elementsPerMessage) {
			w.err = errors.Join(w.err, w.conn.SetAddElements(set, elements))
		}
		rule(w.loadPrefix(end.address, length), clause{&expr.Lookup{SourceRegister: 1, SetName: set.Name, IsDestRegSet: true}})
	}
}

func (w *ruleWriter) toTunnel(gateway netip.Addr) clause {
	if w.lacks.numgen {
		return duplicate(gateway, deviceIndex(w.plan.device))
	}
	return duplicate(gateway, computedIndex(w.plan.device))
}

func (w *ruleWriter) toLoopback() clause { return duplicate(w.loopback, deviceIndex(loopbackIndex)) }

func (w *ruleWriter) addSet(set *nftables.Set) {
	w.names[set.Name] = true
	set.Table = w.table()
	set.ID = uint32(w.id)<<24 | uint32(len(w.names))
	w.err = errors.Join(w.err, w.conn.AddSet(set, nil))
}

// addChain returns a function that appends a rule to the new chain.
func (w *ruleWriter) addChain(name string) func(...clause) {
	return w.declare(&nftables.Chain{Name: name})
}

func (w *ruleWriter) addBaseChain(name string, hook *nftables.ChainHook, priority nftables.ChainPriority) func(...clause) {
	return w.declare(&nftables.Chain{
		Name: name, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: &priority, Policy: new(nftables.ChainPolicyAccept),
	})
}

func (w *ruleWriter) declare(chain *nftables.Chain) func(...clause) {
	w.names[chain.Name] = true
	chain.Table = w.table()
	w.conn.AddChain(chain)
	return func(clauses ...clause) {
		w.rules++
		w.conn.AddRule(&nftables.Rule{Table: chain.Table, Chain: chain, Exprs: slices.Concat(clauses...)})
	}
}

func gatewayName(gateway netip.Addr) string {
	if bytes := gateway.AsSlice(); bytes != nil {
		return fmt.Sprintf("%x", bytes[max(0, len(bytes)-6):])
	}
	return "none"
}

func chainName(kind string, via hops) string {
	for _, gateway := range []netip.Addr{via.first, via.next} {
		kind += "-" + gatewayName(gateway)
	}
	if via.virtual {
		kind += "-ipvs"
	}
	if via.absent {
		kind += "-absent"
	}
	return kind
}
