package labcluster

import (
	"strings"
	"testing"

	"rhid/internal/test/lab"
)

// LoadFRRText loads a generated configuration into a running FRR.
func LoadFRRText(t *testing.T, n *lab.Node, before []string, text string) {
	t.Helper()
	argv := []string{"vtysh", "-c", "configure terminal"}
	for _, line := range before {
		argv = append(argv, "-c", line)
	}
	n.Must(argv...)
	n.WriteFile("/tmp/printed.conf", text)
	out := n.Must("vtysh", "-f", "/tmp/printed.conf")
	if strings.Contains(out, "% ") || strings.Contains(strings.ToLower(out), "unknown command") {
		t.Errorf("%s: FRR does not take what was printed: %s\n%s", n.Name, out, text)
	}
}
