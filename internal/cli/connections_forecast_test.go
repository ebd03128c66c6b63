package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/services"
)

func TestDrainSaysWhatItWillReset(t *testing.T) {
	moves := services.Effect{Service: "atm", After: []string{"b1"}, Moves: true, ResetByDrain: map[string]int{"a1": 20, "a2": 1}}
	lost := services.Effect{Service: "pos", Lost: true, ResetByDrain: map[string]int{"a1": 3}}
	for name, tt := range map[string]struct {
		effect    services.Effect
		withdraws bool
		want      string
	}{
		"to another site": {moves, false, "" +
			"warning: atm: the drain will reset 20 connections on a1, because they are not kept in a move to b1\n" +
			"warning: atm: the drain will reset 1 connection on a2, because they are not kept in a move to b1\n"},
		"the last node goes on serving": {lost, false, ""},
		"a whole service": {lost, true, "" +
			"warning: pos: the drain will reset 3 connections on a1, because the service is withdrawn\n"},
	} {
		var said strings.Builder
		cmd := new(cobra.Command)
		cmd.SetErr(&said)
		warnOfResets(cmd, &services.Outlook{Services: []services.Effect{tt.effect}}, tt.withdraws)
		if said.String() != tt.want {
			t.Errorf("%s: %q", name, said.String())
		}
	}
}

func TestStatusNamesTheFailbackThatWaits(t *testing.T) {
	waits := []control.FailbackWait{{Node: "a1", Connections: 20}, {Node: "a2", Connections: 20}}
	var said strings.Builder
	cmd := new(cobra.Command)
	cmd.SetOut(&said)
	printFailbackWaits(newPage(cmd), []control.Service{{Name: "atm", FailbackWaits: waits}, {Name: "pos"}})
	const want = "atm: the fail-back to a1 waits for 20 long-lived connections to close; rhid failback atm resets them"
	if got := strings.Join(strings.Fields(said.String()), " "); got != want {
		t.Errorf("status says %q", got)
	}
}

func TestOverviewShowsOnlyRetainedConnectionsByDefault(t *testing.T) {
	counts := []control.Connections{{Node: "a1", Count: 20, Retained: true}, {Node: "a2", Count: 3}}
	all := []control.Service{{Name: "atm", Connections: counts}}
	for _, isListed := range []bool{false, true} {
		var said strings.Builder
		cmd := new(cobra.Command)
		cmd.SetOut(&said)
		printConnections(newPage(cmd), all, isListed)
		if !strings.Contains(said.String(), "retained") || strings.Contains(said.String(), "active") != isListed {
			t.Errorf("with the whole list %t:\n%s", isListed, said.String())
		}
	}
}
