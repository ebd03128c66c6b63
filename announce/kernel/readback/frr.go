package readback

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// vtyMark precedes the status byte that ends each response on a vty socket (see FRR's lib/vty.c and vtysh).
const vtyMark = "\x00\x00\x00"

// vtyNoMatch is the status of an unknown command (CMD_ERR_NO_MATCH).
const vtyNoMatch = 2

var errUnknownCommand = errors.New("unknown command")

func vtyEnd(b []byte) int {
	if i := bytes.Index(b, []byte(vtyMark)); i >= 0 && len(b) > i+len(vtyMark) {
		return i + len(vtyMark) + 1
	}
	return 0
}

// vty runs one command on an FRR daemon using the vtysh protocol.
func vty(c *conn, command string) ([]byte, error) {
	if c.vrf != "" {
		command = strings.NewReplacer(" ip ospf", " ip ospf vrf "+c.vrf, " ipv6 ospf6", " ipv6 ospf6 vrf "+c.vrf).Replace(command)
	}
	if err := c.sendCommand(command + "\x00"); err != nil {
		return nil, err
	}
	b, err := c.until(vtyEnd)
	if err != nil {
		return nil, err
	}
	text := b[:len(b)-len(vtyMark)-1]
	status := b[len(b)-1]
	if status == vtyNoMatch {
		return nil, fmt.Errorf("%q was refused with status %d: %w", command, status, errUnknownCommand)
	}
	if status != 0 {
		return nil, fmt.Errorf("%q was refused with status %d: %.200s", command, status, bytes.TrimSpace(text))
	}
	return withinVRF(text, c.vrf), nil
}

// withinVRF unwraps the JSON that ospfd nests under the name of a VRF.
func withinVRF(reply []byte, vrf string) []byte {
	var byVRF map[string]json.RawMessage
	if vrf != "" && json.Unmarshal(reply, &byVRF) == nil && byVRF[vrf] != nil {
		return byVRF[vrf]
	}
	return reply
}

// askOspfd queries the database before the neighbours, so that the retransmission counts cover every LSA returned.
func askOspfd(c *conn) (answer, error) {
	has, err := show(c, "show ip ospf database external self-originate", parseOspfd, parseOspfdText)
	if err != nil {
		return answer{}, err
	}
	b, err := vty(c, "show ip ospf neighbor detail json")
	if err != nil {
		return answer{}, err
	}
	all, err := parseNeighbours(b)
	return answer{has: has, adjacencies: countAdjacencies(all, nil)}, err
}

func askOspf6d(c *conn) (answer, error) {
	has, err := show(c, "show ipv6 ospf6 database as-external self-originated", parseOspf6d, parseOspf6dText)
	if err != nil {
		return answer{}, err
	}
	all, err := show(c, "show ipv6 ospf6 neighbor detail", parseNeighbours, parseOspf6dNeighbourText)
	if err != nil || len(all) == 0 {
		return answer{has: has}, err
	}
	areas, err := vty(c, "show ipv6 ospf6") // ospf6d does not show its neighbours' options
	return answer{has: has, adjacencies: countAdjacencies(all, parseOspf6dStubAreas(areas))}, err
}

// show runs the JSON form of a command, or the text form if the daemon has no other.
// The choice lasts for one connection, so an upgrade of FRR is noticed.
func show[T any](c *conn, command string, parseJSON, parseText func([]byte) (T, error)) (T, error) {
	form := command + " json"
	parse := parseJSON
	textOnly := slices.Contains(c.textOnly, command)
	if textOnly {
		form = command
		parse = parseText
	}
	b, err := vty(c, form)
	if errors.Is(err, errUnknownCommand) && !textOnly {
		c.textOnly = append(c.textOnly, command)
		return show(c, command, parseJSON, parseText)
	}
	if err != nil {
		var none T
		return none, err
	}
	return parse(b)
}

// askZebra lists zebra's clients, which requires enable mode. A disconnected daemon receives no routes from
// zebra, as happens for ten seconds after zebra restarts.
func askZebra(c *conn) (answer, error) {
	if !c.greeted {
		if _, err := vty(c, "enable"); err != nil {
			return answer{}, err
		}
		c.greeted = true
	}
	b, err := vty(c, "show zebra client summary")
	return answer{clients: parseClients(b)}, err
}

func parseClients(b []byte) map[string]bool {
	clients := map[string]bool{}
	for line := range bytes.Lines(b) {
		if f := bytes.Fields(line); len(f) > 1 {
			clients[string(f[0])] = true
		}
	}
	return clients
}

// externalLSA is an AS-external LSA. Its link state ID is the network address, with host bits set if two IDs would collide.
type externalLSA struct {
	ID   string `json:"linkStateId"`
	Age  int    `json:"lsaAge"`
	Bits int    `json:"networkMask"`
}

// parseOspfd accepts both the FRR 8.4 format (LSAs keyed by ID) and that of later versions (a list).
func parseOspfd(b []byte) (map[netip.Prefix]bool, error) {
	var reply struct {
		ByID map[string]externalLSA `json:"AS External Link States"`
		List []externalLSA          `json:"asExternalLinkStates"`
	}
	if err := unmarshal(b, &reply); err != nil {
		return nil, err
	}
	for id, lsa := range reply.ByID {
		lsa.ID = id
		reply.List = append(reply.List, lsa)
	}
	return livePrefixes(reply.List)
}

// livePrefixes returns the prefixes of the LSAs that are not being flushed.
func livePrefixes(lsas []externalLSA) (map[netip.Prefix]bool, error) {
	has := map[netip.Prefix]bool{}
	for _, lsa := range lsas {
		a, err := netip.ParseAddr(lsa.ID)
		if err != nil || !a.Is4() {
			return nil, fmt.Errorf("link state ID %q is not an IPv4 address", lsa.ID)
		}
		p, err := a.Prefix(lsa.Bits)
		if err != nil {
			return nil, fmt.Errorf("LSA %s: %w", lsa.ID, err)
		}
		if lsa.Age < maxAge {
			has[p] = true
		}
	}
	return has, nil
}

func parseOspf6d(b []byte) (map[netip.Prefix]bool, error) {
	var reply struct {
		Scopes []struct {
			LSAs []struct {
				Age    int    `json:"age"`
				Prefix string `json:"payload"`
			} `json:"lsa"`
		} `json:"asScopedLinkStateDb"`
	}
	if err := unmarshal(b, &reply); err != nil {
		return nil, err
	}
	has := map[netip.Prefix]bool{}
	for _, scope := range reply.Scopes {
		for _, lsa := range scope.LSAs {
			p, err := netip.ParsePrefix(lsa.Prefix)
			if err != nil {
				return nil, fmt.Errorf("reading an LSA: %w", err)
			}
			if lsa.Age < maxAge {
				has[p.Masked()] = true
			}
		}
	}
	return has, nil
}

// unmarshal decodes a JSON response. An empty one, sent when OSPF is not configured, counts as an empty database.
func unmarshal(b []byte, reply any) error {
	b = bytes.TrimSpace(b)
	if len(b) == 0 {
		return nil
	}
	if b[0] != '{' {
		return errors.New("the answer is not JSON: " + string(b[:min(len(b), 200)]))
	}
	if err := json.Unmarshal(b, reply); err != nil {
		return fmt.Errorf("the answer is not as expected: %w", err)
	}
	return nil
}

type frrNeighbour struct {
	State   string `json:"nbrState"`
	State6  string `json:"neighborState"`
	Area6   string `json:"area"`
	Options *int   `json:"optionsCounter"`
	Left    int    `json:"linkStateRetransmissionListCounter"`
	Left6   int    `json:"reTransListCount"`
}

// takesExternal holds the OSPF options of a neighbour that accepts external routes: the E-bit (RFC 2328, 12.1.2) or, in
// an NSSA, the N-bit (RFC 3101, 2.1). A stub area has neither. FRR keeps a type 5 LSA for each type 7 LSA that it
// originates, so one database serves for both.
const takesExternal = 0x02 | 0x08

// parseNeighbours parses neighbour details. ospfd nests lists by router ID under one key; ospf6d keys
// neighbours by name at the top level.
func parseNeighbours(b []byte) ([]frrNeighbour, error) {
	var reply map[string]json.RawMessage
	if err := unmarshal(b, &reply); err != nil {
		return nil, err
	}
	var all []frrNeighbour
	for name, raw := range reply {
		var err error
		if name == "neighbors" {
			var lists map[string][]frrNeighbour
			err = json.Unmarshal(raw, &lists)
			for _, list := range lists {
				all = append(all, list...)
			}
		} else if raw[0] == '{' {
			var one frrNeighbour
			err = json.Unmarshal(raw, &one)
			all = append(all, one)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the neighbours: %w", err)
		}
	}
	return all, nil
}

func countAdjacencies(all []frrNeighbour, stubAreas map[string]bool) adjacencies {
	var n adjacencies
	for _, r := range all {
		if !strings.HasPrefix(r.State+r.State6, "Full") {
			continue
		}
		if stubAreas[r.Area6] || (r.Options != nil && *r.Options&takesExternal == 0) {
			n.stub++
			continue
		}
		n.full++
		n.unacked += r.Left + r.Left6
		n.some = n.some || r.Left+r.Left6 == 0
	}
	return n
}
