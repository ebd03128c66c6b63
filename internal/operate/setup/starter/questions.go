// Package starter makes the files of a new cluster, for `rhid init` and `rhid import`.
package starter

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Setup describes a new cluster.
type Setup struct {
	Service, Vendor string
	Nodes           []Node // in takeover order
	Routers         []netip.Addr
	RouterASN, ASN  uint32
	VIPs            []netip.Prefix
	Ports           []uint16
	Allow           []netip.Prefix // nil for the proposal; see Allowed

	// An import cannot choose its VIPs, so they may lie among other hosts. See Allowed.
	LANs       []netip.Prefix // the subnets on which another program has had the VIPs
	OtherHosts []netip.Addr   // further addresses that are known to be in use

	OSPF OSPF // its Daemon is empty for BGP

	KeepConnections bool // also between sites, for the services that have TCP ports

	AnyAddress bool // its Questions also accept loopback and link-local addresses

	// The answers to LayoutQuestions divide the nodes and routers into sites, and the VIPs into services.
	sites    []Site
	services []Service

	givenNames []string           // of the nodes, in the order of the answer
	adopted    map[string]Adopted // by the node's name
}

// Node is a load balancer.
type Node struct {
	Name    string
	Address netip.Addr
}

// answerNo declines an optional feature.
const answerNo = "no"

// Question is a flag, and a prompt for a terminal.
type Question struct {
	Flag, Help, Prompt, Example string
	Words                       []string // the unparsed answer
	Given                       []string // the same answer as the value of each flag, if flags have given it

	IsSwitch bool // The flag takes no value, and stands for the answer "true".

	// Propose returns the default answer. It is nil if an answer is required.
	Propose func() string
	// Obvious reports that the default answer is not worth a question. It may be nil.
	Obvious func() bool
	// Irrelevant returns why the earlier answers leave nothing to ask, or "" if they do. It may be nil.
	Irrelevant func() string

	parse  func([]string) error
	owners func() owners // those that the answer's labels can name; nil unless each can have several values
}

// Applies reports whether the question is still relevant after the earlier answers.
func (q *Question) Applies() bool { return q.Irrelevant == nil || q.Irrelevant() == "" }

// Parse stores the answer in the question's setup.
func (q *Question) Parse() error {
	words := Words(strings.Join(q.Words, ","))
	isOptional := q.Propose != nil || !q.Applies()
	switch {
	case len(words) == 0 && isOptional:
		return nil
	case len(words) == 0:
		return fmt.Errorf("is required, as in %s", q.Example)
	case !q.Applies():
		return errors.New(q.Irrelevant())
	}
	if q.owners != nil {
		if err := q.owners().checkRepeatedFlags(q.Given); err != nil {
			return err
		}
	}
	return q.parse(words)
}

// Words splits a list at commas and blanks, also those of Chinese input methods.
func Words(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",，、", r) })
}

// Questions returns the settings that have no default.
func (s *Setup) Questions() []*Question {
	return []*Question{
		{
			Flag:    "node",
			Help:    "a load balancer's host name and address, as `NAME=ADDRESS`; the first is active",
			Prompt:  "The nodes, the active one first",
			Example: "lb-1=10.1.0.11,lb-2=10.1.0.12",
			parse:   parseEach(s.parseNode, &s.Nodes),
		},
		{
			Flag:    "router",
			Help:    "`address` of a BGP router of all nodes; may be repeated",
			Prompt:  "Their routers",
			Example: "10.1.0.1",
			parse:   parseEach(s.parseAddress, &s.Routers),
		},
		{
			Flag:    "router-asn",
			Help:    "AS `number` of the routers",
			Prompt:  "The routers' AS number",
			Example: "65000",
			parse:   oneASN(&s.RouterASN),
		},
		{
			Flag:    "asn",
			Help:    "AS `number` of the nodes",
			Prompt:  "The nodes' AS number",
			Example: "65010",
			parse:   oneASN(&s.ASN),
		},
		{
			Flag:    "vip",
			Help:    "virtual IP `address` of the service; may be repeated",
			Prompt:  "The service's virtual IP addresses",
			Example: "10.255.0.10",
			parse:   parseEach(s.parseVIP, &s.VIPs),
		},
		{
			Flag:    "port",
			Help:    "TCP `port` of the service; the first is health-checked",
			Prompt:  "Its TCP ports",
			Example: "8080",
			parse:   parseEach(parsePort, &s.Ports),
		},
	}
}

// parseEach returns a parser that reads every word of an answer into field, and refuses duplicates.
func parseEach[T comparable](parse func(string) (T, error), field *[]T) func([]string) error {
	return func(words []string) error {
		var values []T
		for _, word := range words {
			value, err := parse(word)
			if err == nil && slices.ContainsFunc(values, func(earlier T) bool { return areDuplicates(earlier, value) }) {
				err = errors.New("is given twice")
			}
			if err != nil {
				return fmt.Errorf("%q %w", word, err)
			}
			values = append(values, value)
		}
		*field = values
		return nil
	}
}

// areDuplicates reports whether two values are duplicates. Two nodes are duplicates if they share a name or an address.
func areDuplicates[T comparable](a, b T) bool {
	first, isNode := any(a).(Node)
	second, _ := any(b).(Node)
	if server, isServer := any(a).(Server); isServer { // A server is in one site only.
		other, _ := any(b).(Server)
		return server.Address == other.Address
	}
	return a == b || (isNode && (first.Name == second.Name || first.Address == second.Address))
}

func oneASN(field *uint32) func([]string) error {
	return func(words []string) error {
		asn, err := ParseASN(strings.Join(words, ","))
		*field = asn
		return err
	}
}

// ParseASN reads an AS number in plain or asdot notation (RFC 5396), with or without AS before it.
func ParseASN(text string) (uint32, error) {
	digits := strings.TrimPrefix(strings.ToUpper(text), "AS")
	n, err := strconv.ParseUint(digits, 10, 32)
	if high, low, dotted := strings.Cut(digits, "."); dotted {
		h, highErr := strconv.ParseUint(high, 10, 16)
		l, lowErr := strconv.ParseUint(low, 10, 16)
		n = h<<16 | l
		err = cmp.Or(highErr, lowErr)
	}
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%.60q is not one number from 1 to 4294967295, or in asdot notation", text)
	}
	return uint32(n), nil
}

// plainName matches names that are safe in a double-quoted YAML string and in a router's configuration.
var plainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

func (s *Setup) parseNode(text string) (Node, error) {
	name, address, found := strings.Cut(text, "=")
	if !found || !plainName.MatchString(name) {
		return Node{}, errors.New("is not a host name and an address, as in lb-1=10.1.0.11")
	}
	parsed, err := s.parseAddress(address)
	return Node{name, parsed}, err
}

func (s *Setup) parseAddress(text string) (netip.Addr, error) {
	address, err := netip.ParseAddr(text)
	if withPort, portErr := netip.ParseAddrPort(text); portErr == nil {
		return address, fmt.Errorf("has a port; write %s, and give the service's port with --port", withPort.Addr())
	}
	if err != nil || (!s.AnyAddress && (address.Zone() != "" || !address.IsGlobalUnicast())) {
		return address, errors.New("has no unicast IP address; give one without a prefix length, as in 10.1.0.11")
	}
	if name, rest, _ := strings.Cut(text, ":"); s.beginsWithName(text) {
		const format = "seems to be the name %s before the address %s; write a name as the flag's help shows, as in %[1]s=%[2]s"
		return address, fmt.Errorf(format, name, rest)
	}
	return address.Unmap(), nil
}

func (s *Setup) parseVIP(text string) (netip.Prefix, error) {
	if prefix, err := netip.ParsePrefix(text); err == nil && prefix.IsSingleIP() {
		text = prefix.Addr().String()
	}
	address, err := s.parseAddress(text)
	return netip.PrefixFrom(address, address.BitLen()), err
}

func parsePort(text string) (uint16, error) {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return 0, errors.New("is not a number from 1 to 65535")
	}
	return uint16(port), nil
}
