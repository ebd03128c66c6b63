//go:build integration

package manual

import (
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

const startPage = "../../../../docs/getting-started/start.md"

// TestStartPage runs the commands of docs/getting-started/start.md on Debian hosts without rhid, and
// compares their output with the page, ignoring times. -update writes the output into the page.
func TestStartPage(t *testing.T) {
	t.Parallel()
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	startTutorial(t, deb, "lb-bj-1", "lb-bj-2", "lb-sh-1").ReadPage(startPage, 20)
}

// startTutorial starts the machines of the page. The topology's own load balancers are left out, because the page configures HAProxy.
func startTutorial(t *testing.T, deb string, hosts ...string) *hostlab.Reader {
	t.Helper()
	skip := func(_, line string) bool { return strings.HasPrefix(line, "haproxy ") }
	l := lab.Start(t, hostlab.Testdata(t, "start/start.clab.yml"), lab.Options{Skip: skip})
	r := &hostlab.Reader{T: t, Lab: l, Update: *hostlab.Update}
	r.BootProxies(deb, hosts...)
	return r
}
