package readback

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// The names of BIRD's channels, which say the address family of a protocol.
const (
	channelIPv4 = "ipv4"
	channelIPv6 = "ipv6"
)

// askBIRDFor returns the query for one address family. Each family has its own adjacencies, so one may fail alone.
func askBIRDFor(channel string) func(*conn) (answer, error) {
	return func(c *conn) (answer, error) { return askBIRD(c, channel) }
}

// listBIRDProtocols lists the protocols with their details. On a new connection it first reads the greeting and restricts
// the session to read-only commands.
func listBIRDProtocols(c *conn) ([]string, error) {
	if !c.greeted {
		if _, err := birdAnswer(c); err != nil {
			return nil, err
		}
		if _, err := bird(c, "restrict"); err != nil {
			return nil, err
		}
		c.greeted = true
	}
	return bird(c, "show protocols all")
}

// withChannel returns the heading lines of the protocols that have a channel. The details below a heading are indented.
func withChannel(lines []string, channel string) (headings []string) {
	heading := ""
	for _, line := range lines {
		if strings.TrimSpace(line) == "Channel "+channel {
			headings = append(headings, heading)
		} else if line != "" && line[0] != ' ' {
			heading = line
		}
	}
	return headings
}

// askBIRD queries the state of each OSPF protocol that has a channel.
func askBIRD(c *conn, channel string) (answer, error) {
	list, err := listBIRDProtocols(c)
	if err != nil {
		return answer{}, err
	}
	out := answer{has: map[netip.Prefix]bool{}, withdrawsOnly: true}
	for _, name := range ospfProtocols(withChannel(list, channel)) {
		var replies [4][]string
		for i, question := range [...]string{"state ", "neighbors ", "lsadb self ", ""} {
			if replies[i], err = bird(c, "show ospf "+question+name); err != nil {
				return answer{}, err
			}
		}
		if err := ownExternals(replies[0], out.has); err != nil {
			return answer{}, err
		}
		out.adjacencies = birdAdjacencies(out.adjacencies, replies[1], replies[2])
		out.roles += describeBIRDRoles(replies[1], replies[0])
		stub := birdStubNeighbours(replies[3])
		out.full = max(0, out.full-stub)
		out.stub += stub
	}
	return out, nil
}

func bird(c *conn, command string) ([]string, error) {
	if err := c.sendCommand(command + "\n"); err != nil {
		return nil, err
	}
	lines, err := birdAnswer(c)
	if err != nil {
		return nil, fmt.Errorf("%q: %w", command, err)
	}
	return lines, nil
}

func birdAnswer(c *conn) ([]string, error) {
	b, err := c.until(birdEnd)
	if err != nil {
		return nil, err
	}
	return birdLines(b)
}

// birdEnd returns the length of the first complete response, or 0. The final line has a code followed by a
// space; other lines have a hyphen after the code, or are continuations that start with a space.
func birdEnd(b []byte) int {
	end := 0
	for line := range bytes.Lines(b) {
		end += len(line)
		if birdCode(line) && line[4] == ' ' && b[end-1] == '\n' {
			return end
		}
	}
	return 0
}

func birdCode(line []byte) bool {
	return len(line) > 4 && !slices.ContainsFunc(line[:4], func(c byte) bool { return c < '0' || c > '9' })
}

// birdNoRoute is the code of "Network not found".
const birdNoRoute = "8001 "

// birdLines strips the reply codes. Codes of 8000 and above are errors, except that birdNoRoute is an empty reply.
func birdLines(b []byte) ([]string, error) {
	var out []string
	for line := range bytes.Lines(b) {
		line = bytes.TrimRight(line, "\n")
		switch {
		case bytes.HasPrefix(line, []byte(birdNoRoute)):
		case birdCode(line) && line[0] >= '8':
			return nil, errors.New(string(line[5:]))
		case birdCode(line):
			out = append(out, string(line[5:]))
		case len(line) > 0:
			out = append(out, string(line[1:]))
		}
	}
	return out, nil
}

// ospfProtocols returns the OSPF protocols that are up, from the lines of "show
// protocols": name, protocol, table, state, …
func ospfProtocols(lines []string) []string {
	var out []string
	for _, line := range lines {
		if f := strings.Fields(line); len(f) > 3 && f[1] == "OSPF" && f[3] == "up" {
			out = append(out, f[0])
		}
	}
	return out
}

// ownExternals adds the local router's external routes to has. In "show ospf state", the local router is the
// "router ID" block with "distance 0".
func ownExternals(lines []string, has map[netip.Prefix]bool) error {
	own := false
	for _, line := range lines {
		f := strings.Fields(line)
		switch {
		case len(f) == 2 && f[0] == "distance":
			own = f[1] == "0"
		case len(f) == 2 && (f[0] == "router" || f[0] == "network") && !strings.HasPrefix(line, "\t\t"):
			own = false
		case own && len(f) > 1 && (f[0] == "external" || f[0] == "nssa-ext"):
			p, err := netip.ParsePrefix(f[1])
			if err != nil {
				return fmt.Errorf("reading an external route: %w", err)
			}
			has[p.Masked()] = true
		}
	}
	return nil
}

// birdAdjacencies adds BIRD's neighbours and unacknowledged withdrawals to n. BIRD does not report
// acknowledgements, but keeps a flushed LSA at MaxAge until all neighbours have acknowledged it.
func birdAdjacencies(n adjacencies, neighbours, own []string) adjacencies {
	for _, line := range neighbours {
		if f := strings.Fields(line); len(f) > 2 && strings.HasPrefix(f[2], "Full") {
			n.full++
		}
	}
	external := []string{"0005", "0007", "4005", "2007"} // AS-external and NSSA LSAs of OSPFv2 and OSPFv3
	for _, line := range own {
		if f := strings.Fields(line); len(f) == 6 && slices.Contains(external, f[0]) && f[4] == fmt.Sprint(maxAge) {
			n.unacked++
		}
	}
	return n
}

// describeBIRDRoles returns the value of answer.roles. "show ospf state" lists only the routers that BIRD has a path to.
func describeBIRDRoles(neighbours, state []string) string {
	var roles strings.Builder
	for _, line := range neighbours {
		if f := strings.Fields(line); len(f) > 2 && strings.HasPrefix(f[2], "Full") {
			fmt.Fprintln(&roles, f[0], f[2], slices.Contains(state, "\trouter "+f[0]))
		}
	}
	return roles.String()
}

// birdStubNeighbours counts the full adjacencies in stub areas, from the paragraph that "show ospf" has for each area.
func birdStubNeighbours(lines []string) int {
	total := 0
	for _, area := range strings.Split(strings.Join(lines, "\n"), "Area:")[1:] {
		n, err := strconv.Atoi(wordAfter(area, "Number of adjacent neighbors:"))
		if err == nil && wordAfter(area, "Stub:") == "Yes" {
			total += n
		}
	}
	return total
}
