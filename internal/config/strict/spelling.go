package strict

import (
	"fmt"
	"net"
	"net/netip"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// Keyword returns the keyword that text spells in any case or width, or else text.
func Keyword(text string, keywords []string) string {
	folded := foldToASCII(text)
	for _, keyword := range keywords {
		if strings.EqualFold(folded, keyword) {
			return keyword
		}
	}
	return text
}

func foldToASCII(text string) string {
	if folded := strings.Map(toASCII, text); folded != text {
		return strings.TrimSpace(folded)
	}
	return text
}

// standardSpelling rewrites a keyword, number, duration or address for decoding into v,
// or explains why it is ambiguous. Free text only loses the blanks that were pasted around it.
func standardSpelling(n *Node, v reflect.Value, info FieldInfo) (out *Node, problem string) {
	text := n.Value()
	retype := false
	switch {
	case info.Name == "description": // prose, which may end with a direction mark or part of an emoji
		text = n.Text
	case info.Enum != nil:
		text = Keyword(text, info.Enum)
	case info.ASN:
		text, problem = asdotToPlain(foldToASCII(text))
		retype = true
	case is[netip.Prefix](v):
		text, problem = netmaskToLength(foldToASCII(text))
		// Lists hold VIPs and hosts. A route check's single prefix is usually a network, so it needs its length.
		if a, err := netip.ParseAddr(text); err == nil && a.Zone() == "" && info.IsList() {
			text = netip.PrefixFrom(a, a.BitLen()).String()
		}
	case is[netip.Addr](v), is[netip.AddrPort](v):
		if !strings.Contains(text, "%") { // a zone is free text
			text = foldToASCII(text)
		}
	case v.Kind() == reflect.Bool:
		text = booleanWord(foldToASCII(text))
		retype = true
	case v.CanInt(), v.CanUint():
		text = foldToASCII(text)
		retype = true
	}
	quoted := retype && n.Kind == String
	if text == n.Text && !quoted {
		return n, problem
	}
	rewritten := *n // aliases and templates share n
	rewritten.Text = text
	rewritten.Kind = textKind(text)
	return &rewritten, problem
}

// booleanWord converts the words of YAML 1.1, which Ansible and many people write, to true or false.
func booleanWord(text string) string {
	switch strings.ToLower(text) {
	case "true", "yes", "on":
		return "true"
	case "false", "no", "off":
		return "false"
	}
	return text
}

var asdot = regexp.MustCompile(`^(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)$`)

// asdotToPlain converts an AS number such as 1.10 to 65546 (RFC 5396).
func asdotToPlain(text string) (plain, problem string) {
	m := asdot.FindStringSubmatch(text)
	if m == nil {
		return text, ""
	}
	high, highErr := strconv.ParseUint(m[1], 10, 16)
	low, lowErr := strconv.ParseUint(m[2], 10, 16)
	switch {
	case highErr != nil || lowErr != nil:
		return text, text + " is not an AS number in asdot notation; each half must be 0 to 65535"
	case low == 0 && high > 0: // spreadsheets and templates print whole numbers this way
		return text, fmt.Sprintf("%s is ambiguous; write %d, or %d if it is asdot", text, high, high<<16)
	}
	return strconv.FormatUint(high<<16|low, 10), ""
}

// netmaskToLength converts 10.0.0.0/255.255.255.0 to 10.0.0.0/24.
func netmaskToLength(text string) (prefix, problem string) {
	address, suffix, _ := strings.Cut(text, "/")
	mask, err := netip.ParseAddr(suffix)
	if err != nil || !mask.Is4() || strings.Contains(address, ":") {
		return text, ""
	}
	// The length is zero for a mask with gaps, and for 0.0.0.0, which means /32 if it was meant as a wildcard mask.
	length, _ := net.IPMask(mask.AsSlice()).Size()
	if length == 0 {
		return text, fmt.Sprintf("%s is a wildcard mask or has gaps; write a prefix length, such as %s/32", mask, address)
	}
	return fmt.Sprintf("%s/%d", address, length), ""
}
