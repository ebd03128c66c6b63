package programs

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/internal/sys/owned"
)

func table(name, body string) string { return "table " + name + " {\n" + body + "}\n" }

func TestRestoreTouchesOnlyChangedTables(t *testing.T) {
	filter := table("inet filter", "\tchain input {\n\t}\n")
	others := table("ip bans", "") + table("inet "+owned.ForwardTable, "")
	for name, c := range map[string]struct{ before, after, want string }{
		"unchanged":    {filter + others, filter + others, ""},
		"changed":      {filter + others, table("inet filter", "") + others, "table inet filter\ndelete table inet filter\n" + filter},
		"added":        {others, others + filter, "table inet filter\ndelete table inet filter\n"},
		"flushed":      {others, "", "table ip bans\ndelete table ip bans\n" + table("ip bans", "")},
		"with warning": {filter, "# Warning: table ip nat is managed by iptables-nft\n" + filter, ""},
	} {
		if diff := cmp.Diff(c.want, commandsToRestore(parseTables(c.before), parseTables(c.after))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func FuzzParseTables(f *testing.F) {
	f.Add(table("inet filter", "\tchain input {\n\t}\n"))
	f.Fuzz(func(t *testing.T, listing string) {
		if commands := commandsToRestore(parseTables(listing), parseTables(listing)); commands != "" {
			t.Errorf("an unchanged rule set needs %q", commands)
		}
	})
}

func TestOnlyNewFailuresOfServersAreHarm(t *testing.T) {
	servers := func(text string) (all []checks.ProxyServer) {
		for word := range strings.FieldsSeq(text) {
			parts := strings.Split(word, "/")
			all = append(all, checks.ProxyServer{Backend: parts[0], Name: parts[1], State: checks.ServerState(parts[2])})
		}
		return all
	}
	for _, c := range []struct {
		before, now    string
		harm, warnings int
	}{
		{"atm/1/up atm/2/up", "atm/1/up atm/2/down", 1, 0},
		{"atm/1/up", "atm/renamed/down", 1, 0},
		{"atm/1/up atm/2/down", "atm/1/up atm/2/down", 0, 0},
		{"atm/1/up atm/2/up", "atm/1/up atm/2/maintenance", 0, 0},
		{"atm/1/down", "atm/2/down", 0, 1},
		{"atm/1/up", "atm/1/up cards/1/down", 0, 1},
	} {
		if harm, warnings := compareServers(servers(c.before), servers(c.now)); len(harm) != c.harm || len(warnings) != c.warnings {
			t.Errorf("from %s to %s: harm %q, warnings %q", c.before, c.now, harm, warnings)
		}
	}
}
