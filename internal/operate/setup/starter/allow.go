package starter

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/sys/prose"
)

// The lengths of a proposed range: the block that address plans usually give to one purpose.
const (
	rangeBits4 = 24
	rangeBits6 = 64
)

// lanRoomBits limits a proposed range among other hosts to 16 addresses.
const lanRoomBits = 4

// AllowQuestion asks for the ranges that the routers accept. It must follow the other questions, whose answers it uses.
func (s *Setup) AllowQuestion() *Question {
	return &Question{
		Flag:    "allow",
		Help:    "`range` that the routers accept, for later VIPs too; the VIP's /24 or /64 by default",
		Prompt:  "The ranges for this and later VIPs, which the routers will accept",
		Example: "10.255.0.0/24",
		Propose: func() string { return strings.Join(prose.Strings(s.proposeAllow()), ",") },
		parse:   s.parseAllow,
	}
}

// Allowed returns the chosen ranges, or else the proposal.
func (s *Setup) Allowed() []netip.Prefix {
	if s.Allow != nil {
		return s.Allow
	}
	return s.proposeAllow()
}

// proposeAllow returns a range around each VIP.
func (s *Setup) proposeAllow() []netip.Prefix {
	var ranges []netip.Prefix
	for _, vip := range s.VIPs {
		if block := s.rangeAround(vip); !slices.Contains(ranges, block) {
			ranges = append(ranges, block)
		}
	}
	return ranges
}

// rangeAround returns the VIP's /24 or /64, unless that is a network of hosts, where a mistyped VIP would take another
// host's traffic. There a new VIP gets no room. One that has been on that LAN gets a few addresses, because the next
// VIP is usually its neighbour.
func (s *Setup) rangeAround(vip netip.Prefix) netip.Prefix {
	bits := rangeBits4
	if vip.Addr().Is6() {
		bits = rangeBits6
	}
	block := netip.PrefixFrom(vip.Addr(), min(bits, vip.Bits())).Masked()
	lans := slices.DeleteFunc(slices.Clone(s.LANs), func(lan netip.Prefix) bool { return !lan.Overlaps(vip) })
	if !s.hasHosts(block) && !slices.ContainsFunc(lans, s.hasHosts) {
		return block
	}
	if len(lans) == 0 {
		return vip
	}
	lans = append(slices.DeleteFunc(lans, netip.Prefix.IsSingleIP), block)
	for bits := vip.Addr().BitLen() - lanRoomBits; bits < vip.Bits(); bits++ {
		room := netip.PrefixFrom(vip.Addr(), bits).Masked()
		if !s.hasHosts(room) && !slices.ContainsFunc(lans, func(lan netip.Prefix) bool { return mayHaveGateway(lan, room) }) {
			return room
		}
	}
	return vip
}

// RoomAmongHosts returns the proposed ranges that leave room for further VIPs on a LAN with other hosts.
func (s *Setup) RoomAmongHosts() []netip.Prefix {
	isOther := func(r netip.Prefix) bool {
		return slices.Contains(s.VIPs, r) || r.Addr().BitLen()-r.Bits() > lanRoomBits
	}
	if s.Allow != nil {
		return nil
	}
	return slices.DeleteFunc(s.proposeAllow(), isOther)
}

// VIPsWithoutRoom returns the VIPs whose proposed range has only their own address.
func (s *Setup) VIPsWithoutRoom() []netip.Prefix {
	if s.Allow != nil {
		return nil
	}
	return slices.DeleteFunc(s.proposeAllow(), func(r netip.Prefix) bool { return !r.IsSingleIP() })
}

func (s *Setup) hasHosts(block netip.Prefix) bool {
	return s.hostIn(block).IsValid() || slices.ContainsFunc(s.OtherHosts, block.Contains)
}

// mayHaveGateway reports whether a range has one of a LAN's first or last four addresses, which routers usually have.
// With OSPF, no answer names the routers.
func mayHaveGateway(lan, room netip.Prefix) bool {
	last := lan.Addr().AsSlice()
	for bit := lan.Bits(); bit < lan.Addr().BitLen(); bit++ {
		last[bit/8] |= 0x80 >> (bit % 8)
	}
	end, _ := netip.AddrFromSlice(last)
	bits := end.BitLen() - 2
	return room.Overlaps(netip.PrefixFrom(lan.Masked().Addr(), bits)) || room.Overlaps(netip.PrefixFrom(end, bits))
}

// hostIn returns the address of a node or router in a range, or the zero address.
func (s *Setup) hostIn(block netip.Prefix) netip.Addr {
	hosts := slices.Clone(s.Routers)
	for _, n := range s.Nodes {
		hosts = append(hosts, n.Address)
	}
	if i := slices.IndexFunc(hosts, block.Contains); i >= 0 {
		return hosts[i]
	}
	return netip.Addr{}
}

func (s *Setup) parseAllow(words []string) error {
	var ranges []netip.Prefix
	if err := parseEach(s.parseRange, &ranges)(words); err != nil {
		return err
	}
	if err := s.checkCovers(ranges); err != nil {
		return err
	}
	s.Allow = ranges
	return nil
}

func (s *Setup) checkCovers(ranges []netip.Prefix) error {
	for _, vip := range s.VIPs {
		if !slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return r.Overlaps(vip) && r.Bits() <= vip.Bits() }) {
			return fmt.Errorf("no range contains the VIP %s; add one that does", vip.Addr())
		}
	}
	return nil
}

func (s *Setup) parseRange(text string) (netip.Prefix, error) {
	block, err := netip.ParsePrefix(text)
	if address, addressErr := netip.ParseAddr(text); addressErr == nil {
		block, err = address.Prefix(address.BitLen())
	}
	switch {
	case err != nil:
		return block, errors.New("is not a range with a prefix length, as in 10.255.0.0/24")
	case block != block.Masked():
		return block, fmt.Errorf("is not a network; write %s", block.Masked())
	case block.Bits() == 0:
		return block, errors.New("allows everything; give the range that is set aside for VIPs")
	case s.hostIn(block).IsValid():
		return block, fmt.Errorf("contains %s, the address of a node or a router; give a range that is set aside for VIPs", s.hostIn(block))
	}
	return block, nil
}
