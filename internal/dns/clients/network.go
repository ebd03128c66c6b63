package clients

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"net/netip"
	"strings"
)

// rangeSigns may stand between the ends of a range.
const rangeSigns = "-~–—至到"

// errNoWholeSubnet marks a range that is smaller than a /64. Public IPv6 lists have such ranges, but no client
// subnet can match them.
var errNoWholeSubnet = errors.New("the range lies inside one /64")

// network is an inclusive range of keys; see addressKey.
type network struct {
	first, last uint64
	is4         bool
}

func prefixNetwork(prefix netip.Prefix) (network, error) {
	if !prefix.IsValid() || prefix.Bits() > maxBitsIPv6 {
		return network{}, fmt.Errorf("%s is not supported; use an IPv4 prefix, or an IPv6 prefix of /%d or shorter", prefix, maxBitsIPv6)
	}
	first := addressKey(prefix.Masked().Addr())
	return network{first: first, last: first | math.MaxUint64>>prefix.Bits(), is4: prefix.Addr().Is4()}, nil
}

// parseNetwork reads a prefix, a range such as 192.0.2.0-192.0.2.99, or a single IPv4 address, such as a resolver's.
func parseNetwork(text string) (network, error) {
	if address, mask, found := strings.Cut(text, "/"); found {
		return parseMasked(address, mask)
	}
	if addr, err := netip.ParseAddr(text); err == nil {
		return prefixNetwork(netip.PrefixFrom(addr, addr.BitLen()))
	}
	if i := strings.IndexAny(text, rangeSigns); i >= 0 {
		start := strings.TrimSpace(text[:i])
		end := strings.TrimLeft(text[i:], rangeSigns+" ")
		if isAddress(start) && isAddress(end) {
			return parseRange(start, end)
		}
	}
	return network{}, notANetwork(text)
}

func notANetwork(text string) error {
	return fmt.Errorf("%.60q is not a prefix or range; write it as 192.0.2.0/24 or 192.0.2.0-192.0.2.255", text)
}

// parseMasked reads an address with a prefix length or a netmask.
func parseMasked(address, mask string) (network, error) {
	text := address + "/" + mask
	if length, ok := netmaskLength(mask); ok {
		text = fmt.Sprint(address, "/", length)
	}
	prefix, err := netip.ParsePrefix(text)
	switch {
	case err != nil:
		return network{}, notANetwork(text)
	case prefix != prefix.Masked():
		return network{}, fmt.Errorf("%s has host bits set; write %s or correct the length", prefix, prefix.Masked())
	}
	return prefixNetwork(prefix)
}

// netmaskLength returns the prefix length of a netmask from 255.0.0.0 to 255.255.255.255. It rejects 0.0.0.0,
// which is more likely the wildcard mask of one host than a netmask.
func netmaskLength(text string) (length int, ok bool) {
	if !strings.HasPrefix(text, "255.") {
		return 0, false
	}
	mask, err := netip.ParseAddr(text)
	if err != nil {
		return 0, false
	}
	key := addressKey(mask)
	length = bits.OnesCount64(key)
	return length, key<<length == 0
}

// parseRange reads the first and last address of a range, which may be decimal integers.
func parseRange(start, end string) (network, error) {
	last, err := parseAddress(end, false)
	if err != nil {
		return network{}, err
	}
	first, err := parseAddress(start, last.Is6())
	if err != nil {
		return network{}, err
	}
	if first.Is4In6() && last.Is4In6() {
		first = first.Unmap()
		last = last.Unmap()
	}
	length, isNetmask := netmaskLength(end) // 255.255.255.255 also ends the last row of a complete list
	switch {
	case isInteger(start) != isInteger(end) || (isNetmask && length < 32):
		return network{}, fmt.Errorf("%.60q is a size or netmask, not the end of a range; give the last address, or name the column mask", end)
	case first.Is4() != last.Is4():
		return network{}, fmt.Errorf("the range %s-%s mixes IPv4 and IPv6; correct one end", first, last)
	case last.Less(first):
		return network{}, fmt.Errorf("the range %s-%s ends before it starts; give its first and then its last address", first, last)
	case first.Is4():
		return network{first: addressKey(first), last: addressKey(last) | math.MaxUint32, is4: true}, nil
	}
	n := network{first: addressKey(first), last: addressKey(last)}
	if b := first.As16(); binary.BigEndian.Uint64(b[8:]) != 0 { // a divided /64 takes the location of its first address
		if n.first == n.last {
			return n, errNoWholeSubnet
		}
		n.first++
	}
	return n, nil
}

// parseAddress takes an integer as IPv4 if it fits, unless is6 is set.
func parseAddress(text string, is6 bool) (netip.Addr, error) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return addr, nil
	}
	const maxDigits = 39 // of 2^128
	if isInteger(text) && len(text) <= maxDigits {
		switch number, _ := new(big.Int).SetString(text, 10); {
		case number.BitLen() <= 32 && !is6:
			return netip.AddrFrom4([4]byte(number.FillBytes(make([]byte, 4)))), nil
		case number.BitLen() <= 128:
			return netip.AddrFrom16([16]byte(number.FillBytes(make([]byte, 16)))), nil
		}
	}
	return netip.Addr{}, fmt.Errorf("%.60q is not an address; write it as 192.0.2.0 or 3221225984", text)
}

func isAddress(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil
}

func isInteger(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }
