package readback

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// vtyMark precedes the status byte that ends each response on a vty socket (see FRR's lib/vty.c and vtysh).
const vtyMark = "\x00\x00\x00"

// vtyNoMatch is the status of an unknown command (CMD_ERR_NO_MATCH).
const vtyNoMatch = 2

var (
	errUnknownCommand = errors.New("unknown command")
	errRefused        = errors.New("was refused") // The output of such a command is returned too.
)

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
		return text, fmt.Errorf("%q %w with status %d: %.200s", command, errRefused, status, bytes.TrimSpace(text))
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

// lsaTypes says which LSAs carry the host's external routes to its neighbours. Only those are queried: in an NSSA, FRR 8.4
// keeps a type 5 LSA that it sends to nobody, and FRR 10.7 has none.
type lsaTypes uint8

const (
	type5 lsaTypes = 1 << iota // AS-external LSAs, in a normal area
	type7                      // NSSA LSAs
)

// askFRR queries the database before the neighbours, so that the retransmission counts cover every LSA returned.
// It expects the types of LSA that the last query needed, and starts again if the neighbours need others.
func askFRR(
	c *conn, database func(*conn, lsaTypes) (map[netip.Prefix]bool, error), neighbours func(*conn) (answer, error),
) (answer, error) {
	for attempt := 0; ; attempt++ {
		asked := cmp.Or(c.types, type5)
		has := map[netip.Prefix]bool{}
		for _, lsaType := range []lsaTypes{type5, type7} {
			if asked&lsaType == 0 {
				continue
			}
			found, err := database(c, lsaType)
			if err != nil {
				return answer{}, err
			}
			maps.Copy(has, found)
		}
		response, err := neighbours(c)
		response.has = has
		c.types = cmp.Or(response.types, asked)
		if err != nil || c.types == asked || attempt > 0 {
			return response, err
		}
	}
}

func askOspfd(c *conn) (answer, error) {
	own := map[netip.Prefix]ownLSA{}
	database := func(c *conn, lsaType lsaTypes) (map[netip.Prefix]bool, error) {
		lsas, err := askOspfdDatabase(c, lsaType)
		if err != nil {
			return nil, err
		}
		addOwnLSAs(own, lsas)
		return livePrefixes(lsas)
	}
	response, err := askFRR(c, database, askOspfdNeighbours)
	response.own = own
	return response, err
}

func askOspfdDatabase(c *conn, lsaType lsaTypes) ([]externalLSA, error) {
	if lsaType == type5 {
		return show(c, "show ip ospf database external self-originate", parseOspfd, parseOspfdText)
	}
	text, err := vty(c, "show ip ospf database nssa-external self-originate") // Unlike the JSON, the text is alike in all versions.
	if err != nil {
		return nil, err
	}
	return parseOspfdText(text)
}

func askOspfdNeighbours(c *conn) (answer, error) {
	b, err := vty(c, "show ip ospf neighbor detail json")
	if err != nil {
		return answer{}, err
	}
	all, err := parseNeighbours(b)
	response := answer{adjacencies: countAdjacencies(all, nil), types: neededTypes(all, nil), roles: describeRoles(all)}
	if response.types == 0 { // Without a neighbour, the type of the area is unknown.
		response.types = type5 | type7
	}
	return response, err
}

func askOspf6d(c *conn) (answer, error) { return askFRR(c, askOspf6dDatabase, askOspf6dNeighbours) }

func askOspf6dDatabase(c *conn, lsaType lsaTypes) (map[netip.Prefix]bool, error) {
	if lsaType == type5 {
		return show(c, "show ipv6 ospf6 database as-external self-originated", parseOspf6d, parseOspf6dText)
	}
	return show(c, "show ipv6 ospf6 database type-7 self-originated", parseOspf6d, parseOspf6dText)
}

func askOspf6dNeighbours(c *conn) (answer, error) {
	all, err := show(c, "show ipv6 ospf6 neighbor detail", parseNeighbours, parseOspf6dNeighbourText)
	if err != nil || len(all) == 0 {
		return answer{}, err
	}
	text, err := vty(c, "show ipv6 ospf6") // ospf6d does not show its neighbours' options
	areas := parseOspf6dAreas(string(text))
	return answer{adjacencies: countAdjacencies(all, areas), types: neededTypes(all, areas), roles: describeRoles(all)}, err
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
	ID       string `json:"linkStateId"`
	Age      int    `json:"lsaAge"`
	Bits     int    `json:"networkMask"`
	Sequence any    `json:"lsaSeqNumber"` // a hexadecimal string; any other form is ignored
}

func (lsa *externalLSA) prefix() (netip.Prefix, error) {
	a, err := netip.ParseAddr(lsa.ID)
	if err != nil || !a.Is4() {
		return netip.Prefix{}, fmt.Errorf("link state ID %q is not an IPv4 address", lsa.ID)
	}
	p, err := a.Prefix(lsa.Bits)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("LSA %s: %w", lsa.ID, err)
	}
	return p, nil
}

// parseOspfd accepts both the FRR 8.4 format (LSAs keyed by ID) and that of later versions (a list).
func parseOspfd(b []byte) ([]externalLSA, error) {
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
	return reply.List, nil
}

// livePrefixes returns the prefixes of the LSAs that are not being flushed.
func livePrefixes(lsas []externalLSA) (map[netip.Prefix]bool, error) {
	has := map[netip.Prefix]bool{}
	for _, lsa := range lsas {
		p, err := lsa.prefix()
		if err != nil {
			return nil, err
		}
		if lsa.Age < maxAge {
			has[p] = true
		}
	}
	return has, nil
}

func parseOspf6d(b []byte) (map[netip.Prefix]bool, error) {
	type scope struct {
		LSAs []struct {
			Age    int    `json:"age"`
			Prefix string `json:"payload"`
		} `json:"lsa"`
	}
	var reply struct {
		AS    []scope `json:"asScopedLinkStateDb"`
		Areas []scope `json:"areaScopedLinkStateDb"`
	}
	if err := unmarshal(b, &reply); err != nil {
		return nil, err
	}
	has := map[netip.Prefix]bool{}
	for _, database := range slices.Concat(reply.AS, reply.Areas) {
		for _, lsa := range database.LSAs {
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

	StateChanges int    `json:"stateChangeCounter"`
	Designated   string `json:"routerDesignatedId"`
	Designated6  string `json:"neighborDRouter"`
}

// AreaType is the type of an OSPF area.
type AreaType string

// The types of an area.
const (
	AreaNormal AreaType = "normal"
	AreaNSSA   AreaType = "nssa"
	AreaStub   AreaType = "stub" // It carries no external routes.
)

// The OSPF options by which a neighbour shows the type of its area. A stub area has neither.
const (
	optionE = 0x02 // RFC 2328, 12.1.2
	optionN = 0x08 // RFC 3101, 2.1
)

// areaType returns the type of a neighbour's area: for ospfd from its options, and for ospf6d from the list of areas.
func (n *frrNeighbour) areaType(areas map[string]AreaType) AreaType {
	switch {
	case n.Options == nil:
		return cmp.Or(areas[n.Area6], AreaNormal)
	case *n.Options&optionE != 0:
		return AreaNormal
	case *n.Options&optionN != 0:
		return AreaNSSA
	}
	return AreaStub
}

// describeRoles returns the value of answer.roles.
func describeRoles(all []frrNeighbour) string {
	var roles []string
	for i := range all {
		if n := &all[i]; strings.HasPrefix(n.State+n.State6, "Full") {
			roles = append(roles, fmt.Sprint(n.State, n.StateChanges, n.Designated, n.Designated6))
		}
	}
	slices.Sort(roles)
	return strings.Join(roles, " ")
}

// neededTypes returns the types of LSA for the areas of these neighbours.
func neededTypes(all []frrNeighbour, areas map[string]AreaType) (types lsaTypes) {
	for i := range all {
		if all[i].areaType(areas) == AreaNSSA {
			types |= type7
		} else {
			types |= type5
		}
	}
	return types
}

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

func countAdjacencies(all []frrNeighbour, areas map[string]AreaType) adjacencies {
	var n adjacencies
	for i := range all {
		r := &all[i]
		if !strings.HasPrefix(r.State+r.State6, "Full") {
			continue
		}
		if r.areaType(areas) == AreaStub {
			n.stub++
			continue
		}
		n.full++
		n.unacked += r.Left + r.Left6
		n.some = n.some || r.Left+r.Left6 == 0
	}
	return n
}
