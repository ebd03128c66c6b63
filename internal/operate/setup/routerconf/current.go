package routerconf

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// current is what a router has now, as read from Options.Current. It is no complete parser of any vendor's language:
// it finds rhid's sessions by their description, and rhid's other objects by their names.
type current struct {
	statements []statement
	peers      []currentPeer
	asns       []uint32            // of the device's BGP instances
	addresses  map[netip.Addr]bool // the device's own
}

// statement is one command, without indentation and comments.
type statement struct {
	line    int
	section string   // the last command that was not indented, such as "router bgp 65000"
	inVRF   bool     // it is in a VRF's part of that section
	peer    string   // the neighbour that the command configures, if any
	words   []string // of a neighbour's command, only those after the neighbour
}

func (s *statement) isOfInterface() bool {
	return strings.HasPrefix(s.section, "interface ") || strings.HasPrefix(s.section, "set interfaces ")
}

// currentPeer is a session that an earlier text configured.
type currentPeer struct {
	name      string // the address or interface
	node      string
	clusterID clusterID // empty if a release up to 0.6.0 printed the text
	section   string    // where it is configured: a BGP instance, a group of Junos, or the name of a protocol of BIRD
	inVRF     bool
}

var (
	birdProtocol          = regexp.MustCompile(`^protocol bgp (rhid\w+)\b`)
	junosNeighbourCommand = regexp.MustCompile(`^set ((?:\S+ \S+ )*protocols bgp group \S+) (neighbor .*)`)
	vrfMode               = regexp.MustCompile(`^(vrf|address-family .* vrf|(ip|ipv[46]-family) vpn-instance) \S+$`)

	// ownAS matches a command with the device's AS number.
	ownAS = regexp.MustCompile(`^(?:router bgp|bgp|local (?:\S+ )?as|set .*(?:autonomous-system|local-as)) (?:(\d+)\.)?(\d+)\b`)

	iosBGPSection     = regexp.MustCompile(`^router bgp [\d.]+( (vrf|view) \S+)?( as-notation \S+)?$`)
	comwareBGPSection = regexp.MustCompile(`^bgp [\d.]+( instance \S+)?$`)
	junosBGPSection   = regexp.MustCompile(`protocols bgp group \S+$`)
	birdBGPSection    = regexp.MustCompile(`^protocol bgp\b`)
)

// readCurrent reads Options.Current, or says why it is not a configuration of the vendor that rhid understands.
func readCurrent(vendor, text string) (current, error) {
	lines := splitLines(text)
	if err := checkLines(vendor, lines); err != nil {
		return current{}, err
	}
	if vendor == Junos {
		var err error
		if lines, err = junosSetCommands(lines); err != nil {
			return current{}, err
		}
	}
	c := parseLines(vendor, lines)
	for _, s := range c.statements {
		isPlaced := s.peer != "" && dialects[vendor].bgpSection.MatchString(s.section)
		if !isPlaced && !s.isOfInterface() && sessionDescription.MatchString(strings.Join(s.words, " ")) {
			return current{}, fmt.Errorf("line %d has a session with rhid outside a BGP section of %s, so the file has lost its beginning "+
				"or its indentation, or has other text in it; %s", s.line, dialects[vendor].system, dialects[vendor].howToShow)
		}
	}
	return c, nil
}

// splitLines accepts every kind of line ending, and the no-break spaces of text that was copied from a web page.
func splitLines(text string) []string {
	text = strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n", "\u00a0", " ", "\x1a", "").Replace(text)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = strings.TrimRight(line, " \t")
	}
	return lines
}

func parseLines(vendor string, lines []string) current {
	c := current{addresses: map[netip.Addr]bool{}}
	var section, mode string // mode is the neighbour whose commands follow on lines of their own, as in NX-OS and BIRD
	vrfIndent := 0           // of the command that began a VRF's part of the section, or 0
	for i, line := range lines {
		words := strings.Fields(line)
		if len(words) == 0 || strings.ContainsAny(words[0][:1], "!#") {
			continue
		}
		command := strings.Join(words, " ")
		indent := strings.Index(line, words[0])
		if indent == 0 {
			section = command
			mode = ""
		}
		if vrfMode.MatchString(command) {
			vrfIndent = indent
		} else if indent <= vrfIndent {
			vrfIndent = 0
		}
		if match := junosNeighbourCommand.FindStringSubmatch(command); match != nil {
			section = match[1]
			words = strings.Fields(match[2])
		}
		s := statement{line: i + 1, section: section, inVRF: vrfIndent > 0, peer: mode, words: words}
		if len(words) > 1 && (words[0] == "neighbor" || words[0] == "peer") {
			s.peer = canonicalPeer(words[1])
			s.words = words[2:]
			if vendor == NXOS || vendor == BIRD {
				mode = s.peer
			}
		}
		if s.peer != "" || len(words) > 1 { // no command of one word matters
			c.statements = append(c.statements, s)
			c.notePeer(s)
			c.noteAS(command)
			c.noteAddress(s)
		}
	}
	return c
}

// notePeer records a session with rhid. The last description counts, as it does on the router.
func (c *current) notePeer(s statement) {
	if s.peer == "" {
		return
	}
	protocol := birdProtocol.FindStringSubmatch(s.section)
	description := sessionDescription.FindStringSubmatch(strings.Join(s.words, " "))
	if protocol == nil && description == nil {
		return
	}
	peer := currentPeer{name: s.peer, section: s.section, inVRF: s.inVRF}
	if protocol != nil {
		peer.section = protocol[1]
	}
	i := slices.IndexFunc(c.peers, func(p currentPeer) bool {
		return p.name == peer.name && p.section == peer.section && p.inVRF == peer.inVRF
	})
	if i < 0 {
		i = len(c.peers)
		c.peers = append(c.peers, peer)
	}
	if description != nil {
		c.peers[i].clusterID = clusterID(description[1])
		c.peers[i].node = description[2]
	}
}

// noteAS records the device's own AS number, which may be in the dotted notation of RFC 5396.
func (c *current) noteAS(command string) {
	match := ownAS.FindStringSubmatch(command)
	if match == nil {
		return
	}
	high, highErr := strconv.ParseUint("0"+match[1], 10, 16)
	low, lowErr := strconv.ParseUint(match[2], 10, 32)
	if asn := uint32(high<<16 | low); highErr == nil && lowErr == nil && !slices.Contains(c.asns, asn) {
		c.asns = append(c.asns, asn)
	}
}

// noteAddress records the address of an interface, or the source address of a session.
func (c *current) noteAddress(s statement) {
	if !s.isOfInterface() && s.peer == "" {
		return
	}
	i := slices.IndexFunc(s.words, func(word string) bool { return word == "address" || word == "local-address" || word == "update-source" })
	if i < 0 || i+1 == len(s.words) {
		return
	}
	word, _, _ := strings.Cut(strings.TrimSuffix(s.words[i+1], ";"), "/")
	if address, err := netip.ParseAddr(word); err == nil {
		c.addresses[address] = true
	}
}

// hasRouterID reports whether FRR's OSPF or BIRD has a router ID.
func (c *current) hasRouterID(id netip.Addr) bool {
	return c.has("ospf router-id "+id.String()) || c.has("ospf6 router-id "+id.String()) || c.has("router id "+id.String()+";")
}

// canonicalPeer undoes a router's own spelling of an address, such as IOS XE's capitals.
func canonicalPeer(name string) string {
	if address, err := netip.ParseAddr(name); err == nil {
		return address.String()
	}
	return name
}

func (c *current) hasPeer(name string) bool {
	return slices.ContainsFunc(c.peers, func(p currentPeer) bool { return p.name == name })
}

func (c *current) has(command string) bool {
	return slices.ContainsFunc(c.statements, func(s statement) bool { return strings.Join(s.words, " ") == command })
}

// hasSetting reports whether a neighbour has a command that begins with keyword.
func (c *current) hasSetting(peer, keyword string) bool {
	return slices.ContainsFunc(c.statements, func(s statement) bool {
		return s.peer == peer && len(s.words) > 0 && s.words[0] == keyword
	})
}

// vipList matches the name of a prefix list that any release printed. Its group is "6" for IPv6.
var vipList = regexp.MustCompile(`^RHID-(?:\w+-)?VIPS(6?)(?:-|$)`)

// filtersFamily reports whether a neighbour refers to one of rhid's prefix lists of a family.
func (c *current) filtersFamily(peer string, f family) bool {
	isList := func(word string) bool {
		match := vipList.FindStringSubmatch(word)
		return len(match) > 1 && (match[1] == "6") == (f.name == "ipv6")
	}
	return slices.ContainsFunc(c.statements, func(s statement) bool { return s.peer == peer && slices.ContainsFunc(s.words, isList) })
}
