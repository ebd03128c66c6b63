package programs

import (
	"testing"

	"github.com/google/go-cmp/cmp"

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
