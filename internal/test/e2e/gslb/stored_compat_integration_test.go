//go:build integration

package gslb

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

var recordCommit = flag.String("record", "", "write the fixture of this released commit; see scripts/record-release.sh")

const (
	releaseFixtures  = "../../compat/testdata/"
	addressesFixture = "dns-addresses/state/dns-addresses.json"
	addressesFile    = "/var/lib/rhid/dns-addresses.json"
)

// TestStoredAddresses starts Shanghai's node on the file of a release, in which Beijing's IPv4 address is down and its IPv6 address is up.
// Neither address answers from the start. Without the file, the node would take that for a filter, and keep both in the answers.
func TestStoredAddresses(t *testing.T) {
	t.Parallel()
	if *recordCommit != "" {
		recordAddresses(t, *recordCommit)
		return
	}
	releases, err := filepath.Glob(releaseFixtures + "*")
	if err != nil {
		t.Fatal(err)
	}
	tested := 0
	for _, release := range releases {
		if info, err := os.Stat(release); err != nil || !info.IsDir() {
			continue
		}
		commit := filepath.Base(release)
		fixtures := t.TempDir()
		if err := lab.CopyFixtures(commit, fixtures); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(filepath.Join(fixtures, addressesFixture)); err != nil {
			continue
		}
		tested++
		t.Run(commit, func(t *testing.T) {
			e := buildEdges(t)
			e.Node("sh").WriteFile(addressesFile, testfile.Read(t, fixtures, addressesFixture))
			e.drop("edge-bj", `iifname "eth2" tcp dport 443`)
			for _, host := range e.Hosts {
				host.StartRhid("/etc/rhid/rhid.yaml")
			}
			e.awaitAnswers(onlyShanghai)
		})
	}
	if tested == 0 {
		t.Fatalf("no release has the fixture %s", addressesFixture)
	}
}

func recordAddresses(t *testing.T, commit string) {
	e := buildEdges(t)
	for _, host := range e.Hosts {
		host.Start("rhid", host.InstallRelease(commit), "run", "--config", "/etc/rhid/rhid.yaml")
	}
	e.awaitCalm(control.StateUp)
	e.drop("edge-bj", `iifname "eth2" ip daddr 203.0.113.10 tcp dport 443`)
	var stored string
	e.WaitFor("a stored address that is down", waitLimit, func() bool {
		stored, _ = e.Node("sh").ReadFile(addressesFile) // The file may not exist yet.
		return strings.Contains(stored, `"down"`)
	})
	path := filepath.Join(releaseFixtures, commit, addressesFixture)
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		t.Fatal(err)
	}
	testfile.Write(t, path, stored, 0o600)
}
