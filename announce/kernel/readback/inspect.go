package readback

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Instance is the OSPF of one routing daemon for one address family, as Inspect finds it.
type Instance struct {
	Daemon string // FRR or BIRD
	Name   string // of the process
	IPv6   bool
	Err    error // why the process could not be queried

	RouterID   netip.Addr  // invalid if OSPF is not configured
	Interfaces []Interface // those that OSPF is configured on
	Networks   []Network   // the network LSAs in its database
	BFDUp      bool        // the routing daemon has a BFD session of this family in the state Up
}

// Interface is an interface that OSPF is configured on.
type Interface struct {
	Name         string
	Down         bool
	Passive      bool // it sends no hellos
	PointToPoint bool
	Broadcast    bool
	Area         netip.Addr    // invalid if the routing daemon does not show it
	AreaType     AreaType      // empty if it does not show the area
	Hello        time.Duration // the hello interval; 0 if it does not show it
	Dead         time.Duration // the dead interval; 0 if the routing daemon does not show it
	Neighbours   []Neighbour
}

// Neighbour is a router or host whose hellos an interface accepts.
type Neighbour struct {
	ID      netip.Addr
	State   NeighbourState
	Address netip.Addr // on the link; invalid with ospf6d, whose table lacks it
	// PointToPoint is true if it is fully adjacent, and its router LSA has a point-to-point link to this host.
	PointToPoint bool
}

// NeighbourState is the state of a neighbour (RFC 2328, 10.1).
type NeighbourState string

// The states of a neighbour that has been heard.
const (
	StateInit     NeighbourState = "Init"
	StateTwoWay   NeighbourState = "2-Way"
	StateExStart  NeighbourState = "ExStart"
	StateExchange NeighbourState = "Exchange"
	StateLoading  NeighbourState = "Loading"
	StateFull     NeighbourState = "Full"
)

// Inspect queries the routing daemons in s.From once, for the interfaces, neighbours and links of one address family.
// It reads their text output, which unlike the JSON is the same in all supported versions.
func Inspect(ctx context.Context, s Settings, ipv6 bool) []Instance {
	var all []Instance
	for _, daemon := range s.From {
		in := Instance{Daemon: daemon, IPv6: ipv6}
		if daemon == BIRD {
			in.Name = "BIRD"
			in.Err = withConnection(ctx, s.BIRDSocket, "", in.inspectBIRD)
		} else {
			in.inspectFRR(ctx, s)
		}
		all = append(all, in)
	}
	return all
}

// withConnection runs queries on a new connection, which is closed when ctx ends.
func withConnection(ctx context.Context, socket, vrf string, ask func(*conn) error) error {
	c, err := dialer(socket)(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	if err = ask(&conn{Conn: c, vrf: vrf, late: func() {}}); err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

func (in *Instance) inspectFRR(ctx context.Context, s Settings) {
	in.Name = "ospfd"
	if in.IPv6 {
		in.Name = "ospf6d"
	}
	in.Err = withConnection(ctx, filepath.Join(s.FRRDirectory, in.Name+".vty"), s.VRF, in.readFRR)
	var sessions []byte
	err := withConnection(ctx, filepath.Join(s.FRRDirectory, "bfdd.vty"), "", func(c *conn) (err error) {
		if _, err = vty(c, "enable"); err == nil {
			sessions, err = vty(c, "show bfd peers brief")
		}
		return err
	})
	in.BFDUp = err == nil && hasBFDSessionUp(strings.Split(string(sessions), "\n"), in.IPv6)
}

// readFRR reads ospfd or ospf6d.
func (in *Instance) readFRR(c *conn) error {
	command, networks, router := "show ip ospf", " database network", " database router %s"
	if in.IPv6 {
		command, networks, router = "show ipv6 ospf6", " database network detail", " database router adv-router %s detail"
	}
	var replies [4]string
	for i, question := range [...]string{"", " interface", " neighbor", networks} {
		reply, err := vty(c, command+question)
		if err != nil {
			return err
		}
		replies[i] = string(reply)
	}
	in.RouterID = parseID(cmp.Or(wordAfter(replies[0], "Router ID:"), wordAfter(replies[0], "Router-ID")))
	in.Interfaces = parseFRRInterfaces(replies[1])
	if in.IPv6 {
		setAreaTypes(in.Interfaces, parseOspf6dAreas(replies[0]))
	}
	addNeighbours(in.Interfaces, strings.Split(replies[2], "\n"))
	in.Networks = parseFRRNetworks(replies[3])
	for n := range fullNeighbours(in.Interfaces) {
		lsa, err := vty(c, command+fmt.Sprintf(router, n.ID))
		if err != nil {
			return err
		}
		n.PointToPoint = slices.Contains(parseFRRPointToPointLinks(string(lsa)), in.RouterID)
	}
	return nil
}

func (in *Instance) inspectBIRD(c *conn) error {
	list, err := listBIRDProtocols(c)
	if err != nil {
		return err
	}
	channel := channelIPv4
	if in.IPv6 {
		channel = channelIPv6
	}
	for _, name := range ospfProtocols(withChannel(list, channel)) {
		var replies [4][]string
		for i, question := range [...]string{"interface ", "neighbors ", "", "state all "} {
			if replies[i], err = bird(c, "show ospf "+question+name); err != nil {
				return err
			}
		}
		interfaces := parseBIRDInterfaces(replies[0])
		addNeighbours(interfaces, replies[1])
		setAreaTypes(interfaces, parseBIRDAreas(replies[2]))
		topology := parseBIRDTopology(replies[3])
		for n := range fullNeighbours(interfaces) {
			n.PointToPoint = slices.Contains(topology.pointToPoint[n.ID], topology.self)
		}
		in.RouterID = cmp.Or(in.RouterID, topology.self)
		in.Networks = append(in.Networks, topology.networks...)
		in.Interfaces = append(in.Interfaces, interfaces...)
	}
	for _, line := range list {
		if f := strings.Fields(line); len(f) > 3 && f[1] == "BFD" && f[3] == "up" {
			sessions, err := bird(c, "show bfd sessions "+f[0])
			if err != nil {
				return err
			}
			in.BFDUp = in.BFDUp || hasBFDSessionUp(sessions, in.IPv6)
		}
	}
	return nil
}

// parseFRRInterfaces reads the paragraphs of ospfd and ospf6d, which begin with a line such as "eth1 is up".
func parseFRRInterfaces(text string) (all []Interface) {
	var paragraphs []string
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) > 2 && f[1] == "is" && line[0] != ' ' {
			paragraphs = append(paragraphs, line)
		} else if len(paragraphs) > 0 {
			paragraphs[len(paragraphs)-1] += line
		}
	}
	for _, p := range paragraphs {
		if strings.Contains(p, "OSPF not enabled") || strings.Contains(p, "Not Attached to Area") {
			continue
		}
		state := strings.TrimSuffix(wordAfter(p, " State "), ",")
		hello, _, _ := strings.Cut(wordAfter(p, " Hello "), "(") // ospf6d appends the time until the next one
		link := Interface{
			Name:         firstWord(p),
			Down:         strings.HasPrefix(wordAfter(p, " is "), "down") || state == "Down",
			Passive:      strings.Contains(p, "No Hellos") || state == "Loopback",
			PointToPoint: state == "Point-To-Point" || state == "PointToPoint",
			Broadcast:    slices.Contains([]string{"DR", "Backup", "BDR", "DROther", "Waiting"}, state),
			Area:         parseID(cmp.Or(wordAfter(p, " Area ID "), wordAfter(p, " Area "))),
			Hello:        parseSeconds(hello),
			Dead:         parseSeconds(wordAfter(p, ", Dead ")),
		}
		switch {
		case strings.Contains(p, " [NSSA]"):
			link.AreaType = AreaNSSA
		case strings.Contains(p, " [Stub]"):
			link.AreaType = AreaStub
		case link.Area.IsValid():
			link.AreaType = AreaNormal
		}
		all = append(all, link)
	}
	return all
}

// parseBIRDInterfaces reads paragraphs that begin with a line such as "Interface eth1 (10.1.0.0/24)".
func parseBIRDInterfaces(lines []string) (all []Interface) {
	for _, p := range strings.Split("\n"+strings.Join(lines, "\n"), "\nInterface ")[1:] {
		state := wordAfter(p, "State:")
		all = append(all, Interface{
			Name:         firstWord(p),
			Down:         state == "Down" || state == "Loopback", // BIRD has the latter for a link without a carrier
			Passive:      strings.Contains(p, "(stub)"),
			PointToPoint: wordAfter(p, "Type:") == "ptp",
			Broadcast:    wordAfter(p, "Type:") == "broadcast",
			Area:         parseID(wordAfter(p, "Area:")),
			Hello:        parseSeconds(wordAfter(p, "Hello timer:")),
			Dead:         parseSeconds(wordAfter(p, "Dead timer:")),
		})
	}
	return all
}

// parseBIRDAreas reads the paragraph that "show ospf" has for each area. It leaves out normal areas.
func parseBIRDAreas(lines []string) map[string]AreaType {
	areas := map[string]AreaType{}
	for _, area := range strings.Split(strings.Join(lines, "\n"), "Area:")[1:] {
		if wordAfter(area, "NSSA:") == "Yes" {
			areas[firstWord(area)] = AreaNSSA
		} else if wordAfter(area, "Stub:") == "Yes" {
			areas[firstWord(area)] = AreaStub
		}
	}
	return areas
}

// setAreaTypes gives each interface the type of its area. An area that is not listed is normal.
func setAreaTypes(interfaces []Interface, areas map[string]AreaType) {
	types := map[netip.Addr]AreaType{}
	for area, areaType := range areas {
		types[parseID(area)] = areaType
	}
	for i := range interfaces {
		if link := &interfaces[i]; link.Area.IsValid() {
			link.AreaType = cmp.Or(types[link.Area], AreaNormal)
		}
	}
}

// parseID reads the ID of a router or an area, such as "10" or "0.0.0.10,". The result is invalid for any other word.
func parseID(word string) netip.Addr {
	word = strings.TrimSuffix(word, ",")
	if number, err := strconv.ParseUint(word, 10, 32); err == nil {
		return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, uint32(number))))
	}
	if id, err := netip.ParseAddr(word); err == nil && id.Is4() {
		return id
	}
	return netip.Addr{}
}

// parseSeconds reads a word such as "4", "4," or "4s,", and returns 0 for any other.
func parseSeconds(word string) time.Duration {
	seconds, err := strconv.ParseUint(strings.TrimRight(word, "s,"), 10, 32)
	if err != nil {
		return 0
	}
	return time.Duration(seconds) * time.Second //nolint:gosec // it has 32 bits
}

// addNeighbours reads the OSPF neighbours of any of the routing daemons. Their columns differ, but each row begins with the
// router ID, and has a state such as "Full/DR" and an interface such as "eth1", "eth1:10.1.0.1" or "eth1[DROther]".
func addNeighbours(interfaces []Interface, rows []string) {
	for _, row := range rows {
		id, err := netip.ParseAddr(firstWord(row))
		if err != nil {
			continue
		}
		fields := strings.Fields(row)
		at := slices.IndexFunc(interfaces, func(i Interface) bool {
			return slices.ContainsFunc(fields, func(f string) bool {
				return f == i.Name || strings.HasPrefix(f, i.Name+":") || strings.HasPrefix(f, i.Name+"[")
			})
		})
		if state := stateInRow(row); at >= 0 && state != "" {
			interfaces[at].Neighbours = append(interfaces[at].Neighbours, Neighbour{ID: id, State: state, Address: firstAddress(fields[1:])})
		}
	}
}

// firstAddress returns the first of some words that is an IP address. It is invalid if none is.
func firstAddress(words []string) netip.Addr {
	for _, word := range words {
		if address, err := netip.ParseAddr(word); err == nil {
			return address
		}
	}
	return netip.Addr{}
}

// stateInRow returns the state in a row of a neighbour table, or "" for a neighbour that has not been heard.
func stateInRow(row string) NeighbourState {
	row = strings.ReplaceAll(strings.ToLower(row), "twoway/", "2-way/") // ospf6d has its own spellings
	for _, state := range []NeighbourState{StateInit, StateTwoWay, StateExStart, StateExchange, StateLoading, StateFull} {
		if strings.Contains(row, strings.ToLower(string(state))+"/") {
			return state
		}
	}
	return ""
}

// hasBFDSessionUp reads the session table of bfdd or BIRD, in which a row has the peer's address and the state.
func hasBFDSessionUp(rows []string, ipv6 bool) bool {
	isUp := func(field string) bool { return strings.EqualFold(field, "up") }
	isOfFamily := func(field string) bool {
		address, err := netip.ParseAddr(field)
		return err == nil && address.Is6() == ipv6
	}
	return slices.ContainsFunc(rows, func(row string) bool {
		fields := strings.Fields(row)
		return slices.ContainsFunc(fields, isUp) && slices.ContainsFunc(fields, isOfFamily)
	})
}
