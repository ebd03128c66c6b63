package routerconf

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// current is what a router has now, as read from Options.Current. It is no complete parser of any vendor's language:
// it finds rhid's sessions by their description, and rhid's other objects by their names.
type current struct {
	statements []statement
	peers      []currentPeer
}

// statement is one command, without indentation and comments.
type statement struct {
	section string   // the last command that was not indented, such as "router bgp 65000"
	peer    string   // the neighbour that the command configures, if any
	words   []string // of a neighbour's command, only those after the neighbour
}

// currentPeer is a session that an earlier text configured.
type currentPeer struct {
	name    string // the address or interface
	node    string
	section string // where it is configured: a BGP instance, a group of Junos, or the name of a protocol of BIRD
}

var (
	birdProtocol          = regexp.MustCompile(`^protocol bgp (rhid\w+) \{`)
	junosNeighbourCommand = regexp.MustCompile(`^set (protocols bgp group \S+) (neighbor .*)`)
)

func readCurrent(vendor, text string) current {
	var c current
	var section, mode string // mode is the neighbour whose commands follow on lines of their own, as in NX-OS and BIRD
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) == 0 || strings.ContainsAny(words[0][:1], "!#") {
			continue
		}
		if strings.HasPrefix(line, words[0]) {
			section = strings.Join(words, " ")
			mode = ""
		}
		if match := junosNeighbourCommand.FindStringSubmatch(section); match != nil {
			section = match[1]
			words = strings.Fields(match[2])
		}
		s := statement{section: section, peer: mode, words: words}
		if len(words) > 1 && (words[0] == "neighbor" || words[0] == "peer") {
			s.peer = canonicalPeer(words[1])
			s.words = words[2:]
			if vendor == NXOS || vendor == BIRD {
				mode = s.peer
			}
		}
		c.statements = append(c.statements, s)
		c.notePeer(s)
	}
	return c
}

func (c *current) notePeer(s statement) {
	if s.peer == "" || c.hasPeer(s.peer) {
		return
	}
	if match := birdProtocol.FindStringSubmatch(s.section); match != nil {
		c.peers = append(c.peers, currentPeer{name: s.peer, section: match[1]})
		return
	}
	command := strings.ReplaceAll(strings.Join(s.words, " "), `"`, "")
	if node, isRhid := strings.CutPrefix(command, "description rhid on "); isRhid {
		c.peers = append(c.peers, currentPeer{name: s.peer, node: node, section: s.section})
	}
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

// filtersFamily reports whether a neighbour refers to one of rhid's prefix lists of a family.
func (c *current) filtersFamily(peer string, f family) bool {
	isList := func(word string) bool { return word == f.list || strings.HasPrefix(word, f.list+"-") }
	return slices.ContainsFunc(c.statements, func(s statement) bool { return s.peer == peer && slices.ContainsFunc(s.words, isList) })
}
