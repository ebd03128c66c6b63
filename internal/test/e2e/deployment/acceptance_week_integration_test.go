//go:build integration

package deployment

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"rhid/internal/test/testfile"
)

// runAcceptance follows the acceptance page, with shorter drills. Every service must have run on each of its standbys.
func (d *deployment) runAcceptance() {
	d.expected.mayVisit = func(bankService, string, experience) bool { return true }
	d.expected.networkWait = 10 * time.Second // the page's RTO; a drill really withdraws the route
	desk := d.Hosts[d.Desk]
	page := strings.ReplaceAll(testfile.Read(d.T, testfile.Root(d.T), "docs/how-to/acceptance.md"), "--for 15s", "--for 5s")
	before, after := d.cut(page, "<!-- the files are copied -->")
	defer func() {
		if d.T.Failed() {
			d.T.Log(desk.Ask("cat " + desk.Home() + "/acceptance/*.txt"))
		}
	}()
	d.Read(before)
	for _, name := range []string{"tor-bj", "tor-bj2", "tor-sh", "tor-sh2", "client-bj", "client-sh"} {
		for file := range strings.FieldsSeq(d.Must(name, "ls *.txt")) {
			desk.WriteInHome("acceptance/"+file, d.Must(name, "cat "+file), 0o644)
		}
	}
	d.Read(after)
	report := testfile.Read(d.T, desk.File(desk.Home()), "acceptance-report.txt")
	d.T.Log(d.Must(d.Desk, "grep -E '^(==|Drill of|RTO of|Injected|  takeover|outages|held conn|[0-9]+ problem|WARN)' acceptance-report.txt"))
	takeovers := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?s)Service (\w+): RTO met.*?takeover +\S+ s +by (\S+)`).FindAllStringSubmatch(report, -1) {
		takeovers[m[1]+" on "+m[2]] = true
	}
	for _, s := range d.services {
		for _, node := range d.nodes() {
			if !slices.Contains(s.homes(), node) && !takeovers[s.name+" on "+node] {
				d.T.Errorf("%s has not run on its standby %s; the takeovers were %v", s.name, node, takeovers)
			}
		}
	}
	for part, want := range map[string]int{"\nLinux lb-": 4, "\nFRRouting ": 4, "\noutages: ": 8} {
		if got := strings.Count(report, part); got != want {
			d.T.Errorf("the report has %q %d times, want %d", part, got, want)
		}
	}
}
