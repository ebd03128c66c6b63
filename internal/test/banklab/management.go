package banklab

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// moveGossipToManagement gives the nodes in rhid.yaml their addresses on the management link. The BGP sessions keep their source.
func moveGossipToManagement(tb testing.TB, dir string) {
	tb.Helper()
	path := filepath.Join(dir, "rhid.yaml")
	text, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	nodeAddress := regexp.MustCompile(`address: (10\.([12])\.0\.1([12]))\}`)
	text = nodeAddress.ReplaceAll(text, []byte("address: 10.8.0.${2}${3}, router_id: ${1}, vars: {uplink: ${1}}}"))
	routerEntry := regexp.MustCompile(`(?m)^( +)asn: 65[01]00\n`)
	text = routerEntry.ReplaceAll(text, []byte("${0}${1}source: '$${uplink}'\n"))
	if err := os.WriteFile(path, text, 0o600); err != nil {
		tb.Fatal(err)
	}
}
