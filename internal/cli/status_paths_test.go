package cli

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

func TestPrintPathsAlwaysListsUnreachableVIPs(t *testing.T) {
	broken := activeOn("b1", control.PathUnreachable, "b1")
	broken.Paths[0].UnreachableFrom = []string{"a2"}
	all := append(slices.Repeat([]control.Service{activeOn("b1", control.PathReached, "b1")}, 20),
		activeOn("b1", control.PathUnverified), broken)
	const head = "VIP             SERVICE  VERIFIED  SITE-REACHES\n10.255.0.10/32  atm      no        a: unreachable from a2, else b1; b: b1\n"
	for list, want := range map[bool]string{
		false: "20 of 22 VIPs reached from every site, 1 unverified: rhid status paths\n\n",
		true: strings.Repeat("10.255.0.10/32  atm      route     a: b1; b: b1\n", 20) +
			"10.255.0.10/32  atm      no        a: unverified; b: b1\n\n",
	} {
		var out bytes.Buffer
		printPaths(page{Writer: &out, columns: columns}, all, list)
		if diff := cmp.Diff(head+want, out.String()); diff != "" {
			t.Errorf("list %v (-want +got):\n%s", list, diff)
		}
	}
}
