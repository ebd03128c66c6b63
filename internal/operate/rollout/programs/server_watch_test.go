package programs

import (
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
)

// parseServers reads words like atm/1/up, whose middle part is both the name and the address.
func parseServers(text string) (all []checks.ProxyServer) {
	for word := range strings.FieldsSeq(text) {
		parts := strings.Split(word, "/")
		s := checks.ProxyServer{Backend: parts[0], Name: parts[1], Address: parts[1], State: checks.ServerState(parts[2])}
		if parts[2] == "silent" || parts[2] == "rising" {
			s.State = checks.ServerDown
			s.IsSilent = parts[2] == "silent"
			s.IsRising = parts[2] == "rising"
		}
		all = append(all, s)
	}
	return all
}

// parseWitnesses reads the views of the server atm/1 from words like a2=down. A node's site is its first letter.
func parseWitnesses(text string) []control.Server {
	server := control.Server{Services: []string{"atm"}, Backend: "atm", Name: "1", Address: "1"}
	for word := range strings.FieldsSeq(text) {
		node, state, _ := strings.Cut(word, "=")
		at := control.ServerAt{Node: node, Site: node[:1], State: checks.ServerState(state)}
		if state == "failing" {
			at.State = checks.ServerUp
			at.Failing = true
		}
		server.Nodes = append(server.Nodes, at)
	}
	return []control.Server{server}
}

func TestChangeIsBlamedOnlyForItsOwnHarm(t *testing.T) {
	const allUp, long = "a1=up a2=up b1=up", 5 * time.Second
	for name, c := range map[string]struct {
		before, now             string
		othersBefore, othersNow string
		downFor                 time.Duration
		want                    string
	}{
		"stays down":            {"atm/1/up", "atm/1/down", allUp, allUp, long, "harm"},
		"without a daemon":      {"atm/1/up", "atm/1/down", "", "", long, "harm"},
		"a wrong port":          {"atm/1/up", "atm/2/down", allUp, allUp, 0, "harm"},
		"one lost SYN":          {"atm/1/up", "atm/1/silent", allUp, allUp, time.Second, "open"},
		"a new server's SYN":    {"atm/1/up", "atm/2/silent", allUp, allUp, time.Second, "open"},
		"a wrong address":       {"atm/1/up", "atm/2/silent", allUp, allUp, long, "harm"},
		"coming back":           {"atm/1/up", "atm/1/rising", allUp, allUp, long, "open"},
		"dying everywhere":      {"atm/1/up", "atm/1/down", allUp, "a1=down a2=failing b1=up", long, "open"},
		"dead everywhere":       {"atm/1/up", "atm/1/down", allUp, "a1=down a2=down b1=down", 0, "excused"},
		"lost by this site":     {"atm/1/up", "atm/1/down", allUp, "a1=down a2=down b1=up", 0, "excused"},
		"lost by another site":  {"atm/1/up", "atm/1/down", allUp, "a1=down a2=up b1=down", long, "harm"},
		"a peer never had it":   {"atm/1/up", "atm/1/down", "a1=up a2=down b1=up", "a1=down a2=down b1=up", long, "harm"},
		"was down":              {"atm/1/down atm/2/up", "atm/1/down atm/2/up", "", "", long, "nothing"},
		"in maintenance":        {"atm/1/up", "atm/1/maintenance", "", "", long, "nothing"},
		"a repair that fails":   {"atm/1/down", "atm/2/down", "", "", 0, "warning"},
		"a new service is down": {"atm/1/up", "atm/1/up cards/2/down", "", "", 0, "warning"},
	} {
		watch := ServerWatch{node: "a1", site: "a", before: parseServers(c.before), clusterBefore: parseWitnesses(c.othersBefore)}
		verdict := watch.compare(parseServers(c.now), parseWitnesses(c.othersNow), func(checks.ProxyServer) time.Duration { return c.downFor })
		if got := summarise(verdict); got != c.want {
			t.Errorf("%s: got %s, want %s: %+v", name, got, c.want, verdict)
		}
	}
}

func summarise(verdict ServerVerdict) string {
	switch {
	case verdict.Harm != nil:
		return "harm"
	case verdict.isOpen:
		return "open"
	case verdict.Excused != nil:
		return "excused"
	case verdict.Warnings != nil:
		return "warning"
	default:
		return "nothing"
	}
}
