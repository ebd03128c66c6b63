package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"rhid/checks"
	"rhid/internal/api/control"
)

func TestServersBeyondTheLimitAreCounted(t *testing.T) {
	var out strings.Builder
	cmd := &cobra.Command{}
	cmd.SetOut(&out)
	first := control.Server{Backend: "atm", Name: "one", Unlisted: 4, Nodes: []control.ServerAt{{Node: "a1", State: checks.ServerUp}}}
	printServers(newPage(cmd), &control.Servers{Servers: []control.Server{first}})
	if want := "backend atm has 4 more servers: rhid lists only the first 4,096"; !strings.Contains(out.String(), want) {
		t.Errorf("want %q in:\n%s", want, &out)
	}
}

func TestWaitForServers(t *testing.T) {
	server := func(name, address string, at control.ServerAt) control.Server {
		at.Node = "a1"
		return control.Server{Backend: "atm", Name: name, Address: address, Connections: at.Connections, Nodes: []control.ServerAt{at}}
	}
	servers := control.Servers{Servers: []control.Server{
		server("idle", "10.9.1.1:9000", control.ServerAt{State: checks.ServerUp}),
		server("busy", "10.9.1.2:9000", control.ServerAt{State: checks.ServerDraining, Connections: 2}),
		server("off", "10.9.2.1:9000", control.ServerAt{State: checks.ServerDraining, Why: "the connection fails"}),
		server("", "10.9.3.1:9000", control.ServerAt{State: control.ServerRemoved, Connections: 1}),
	}}
	for _, c := range []struct{ empty, up, want string }{
		{empty: "off"},
		{empty: "10.9.4.1"},
		{empty: "idle", want: "atm/idle may get new connections from a1"},
		{empty: "atm/busy", want: "atm/busy has 2 connections, from a1"},
		{empty: "10.9.3.1", want: "10.9.3.1:9000 has 1 connection, from a1"},
		{empty: "typo", want: `no server is called "typo"`},
		{up: "10.9.1.0/24"},
		{up: "10.9.0.0/16", want: "atm/off does not pass the checks of a1"},
		{up: "10.9.4.1", want: "no server is called"},
	} {
		wanted := serversWanted{empty: strings.Fields(c.empty), up: strings.Fields(c.up)}
		pending, err := wanted.unmet(&servers)
		if err != nil {
			pending = []string{err.Error()}
		}
		if got := strings.Join(pending, "\n"); !strings.HasPrefix(got, c.want) || len(pending) != min(1, len(c.want)) {
			t.Errorf("%+v: %q", c, pending)
		}
	}
}
