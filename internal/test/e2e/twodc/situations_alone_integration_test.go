//go:build integration

package twodc

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/lab"
)

// TestSituations shows what an operator at b1 reads, in a terminal and in a browser. The whole output and the
// screenshots go to go test's -outputdir.
func TestSituations(t *testing.T) {
	situations := []struct {
		name  string
		begin func(d *dc) (end func())
	}{
		{"healthy", func(*dc) func() { return func() {} }},
		{"drain", func(d *dc) func() {
			d.Node("a1").Rhid("drain", "node:a1", "--why", "kernel patch", "--wait", "30s")
			return func() { d.Node("a1").Rhid("undrain", "node:a1") }
		}},
		{"dead-host", func(d *dc) func() {
			d.kill("a1")
			return func() { d.start("a1") }
		}},
		{"partition", func(d *dc) func() {
			d.Node("gossip-a").Must("nft", cutBoth)
			return func() { d.Node("gossip-a").Must("nft", "delete table netdev cut") }
		}},
		{"total-outage", func(d *dc) func() {
			d.servers(false)
			return func() { d.servers(true) }
		}},
		{"dead-port", func(d *dc) func() {
			d.Node("a1").Must("nft", `table ip fault { chain in {
				type filter hook input priority 0; ip daddr 10.255.0.10 tcp dport 9101 reject with tcp reset; }; }`)
			clients := d.Node("client-a").Probe(serviceOf("atm").addr(), 100*time.Millisecond)
			return func() { clients.Stop() }
		}},
	}
	play(t, scenario{"Six", func(d *dc) {
		const withdraws = "\n    all_down: withdraw" // The recorded total outage is one without a route.
		d.up(settings{failback: "failback: {mode: auto, delay: 1s}" + withdraws, more: "web: {listen: \"" + pageAt + "\"}\n"})
		b, leave := d.browse("b1")
		defer leave()
		for _, s := range situations {
			d.awaitRecordedStatus("healthy")
			end := s.begin(d)
			d.awaitRecordedStatus(s.name)
			for device, width := range map[string]int64{"desktop": 1440, "phone": phoneWidth} {
				b.open("en", width, "light")
				b.picture(s.name + "-" + device)
			}
			end()
		}
		b.judge()
	}})
}

// awaitRecordedStatus waits until `rhid status` agrees with a recording, apart from times and the alarms' details.
func (d *dc) awaitRecordedStatus(name string) {
	d.t.Helper()
	recorded, err := os.ReadFile(filepath.Join("testdata", "status", name+".txt"))
	if err != nil {
		d.t.Fatal(err)
	}
	var shown string
	_, agrees := lab.Poll(dcUp, func() bool {
		shown, _ = d.Node("b1").Run("sh", "-c", "rhid status; true") // it exits 1 with an alarm
		return slices.Equal(headlines(string(recorded)), headlines(shown))
	})
	if err := os.WriteFile(filepath.Join(d.t.ArtifactDir(), name+".txt"), []byte(shown), 0o600); err != nil {
		d.t.Fatal(err)
	}
	if !agrees {
		d.t.Errorf("%s (-recorded +shown):\n%s\n%s", name, cmp.Diff(headlines(string(recorded)), headlines(shown)), shown)
	}
}

// headlines returns the cluster's line, the table of services, and the beginning of each leading alarm.
func headlines(status string) []string {
	return regexp.MustCompile(`(?m)\A.*$|^(atm|pos|counter|esign) +(up|degraded|down|unverified) .*$|^ALARM \S+ \S+`).FindAllString(status, -1)
}
