package cli

import (
	"strings"
	"testing"

	"rhid/checks"
	"rhid/internal/api/control"
)

func TestServersAreEmptyOrUpOnlyByAReadingOfEveryNode(t *testing.T) {
	server := func(name, address string, state checks.ServerState) control.Server {
		return control.Server{Backend: "atm", Name: name, Address: address, Nodes: []control.ServerAt{{Node: "a1", State: state}}}
	}
	list := func(all ...control.Server) control.Servers { return control.Servers{Servers: all} }
	drained := server("old", "10.9.1.1:9000", checks.ServerDraining)
	unread := control.Servers{Unanswered: []string{"a1", "a2"}, Failures: []control.ServersFailure{{Node: "a2", Why: "it has timed out"}}}
	empty := func(name string) serversWanted { return serversWanted{empty: []string{name}} }
	for name, tt := range map[string]struct {
		wanted         serversWanted
		servers        control.Servers
		waits, refuses string
	}{
		"empty":                 {wanted: empty("old"), servers: list(drained)},
		"removed":               {wanted: empty("10.9.1.7"), servers: list(drained)},
		"no reading":            {wanted: empty("old"), servers: unread, waits: "a2 are not known: it has timed out"},
		"no answer":             {wanted: serversWanted{up: []string{"old"}}, servers: unread, waits: "a1 are not known: rhid does not answer"},
		"misspelt":              {wanted: empty("odl"), servers: list(drained), refuses: "no server is called"},
		"from the page":         {wanted: empty("old"), servers: list(server("old", "", checks.ServerDraining)), refuses: "are not known"},
		"may have that address": {wanted: empty("10.9.1.1"), servers: list(server("old", "", checks.ServerUp)), refuses: "is not known"},
		"no haproxy check":      {wanted: empty("10.9.1.1"), refuses: "no node lists any"},
		"up, from the page":     {wanted: serversWanted{up: []string{"old"}}, servers: list(server("old", "", checks.ServerUp))},
	} {
		t.Run(name, func(t *testing.T) {
			pending, err := tt.wanted.unmet(&tt.servers)
			waits := strings.Join(pending, "\n")
			if (waits == "") != (tt.waits == "") || !strings.Contains(waits, tt.waits) {
				t.Errorf("it waits for %q, want %q", waits, tt.waits)
			}
			if (err == nil) != (tt.refuses == "") || (err != nil && !strings.Contains(err.Error(), tt.refuses)) {
				t.Errorf("got the error %v, want %q", err, tt.refuses)
			}
		})
	}
}
