package cli

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/testfile"
)

// The commands of the changelog and the upgrade page must give a file of 0.9.0 the timers of a new one, also if they are run twice.
func TestChangelogCorrectsHAProxysTimers(t *testing.T) {
	page := testfile.Read(t, testfile.Root(t), "docs/how-to/upgrading.md") + testfile.Read(t, testfile.Root(t), "CHANGELOG.md")
	var script string
	for _, command := range regexp.MustCompile(`(?s)lb-bj-1# (sed -i -e .*? haproxy\*\.cfg\n)`).FindAllStringSubmatch(page, -1) {
		script = command[1] + script // The oldest release comes last.
	}
	_, _, files := initFiles(t, flagsWithoutServices+"--vip 10.255.0.10 --port 80 --haproxy 10.9.1.1:90,10.9.1.2:90")
	dir := t.TempDir()
	testfile.Write(t, filepath.Join(dir, "haproxy.cfg"), testfile.Read(t, "testdata", "haproxy-0.9.0.cfg"), 0o600)
	for range 2 {
		edit := exec.Command("sh", "-ec", script)
		edit.Dir = dir
		if out, err := edit.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if diff := cmp.Diff(sortedSettings(files["haproxy.cfg"]), sortedSettings(testfile.Read(t, dir, "haproxy.cfg"))); diff != "" {
			t.Errorf("(-rhid init +corrected file):\n%s", diff)
		}
	}
}

// sortedSettings leaves out the log and the number of clients, which an upgrade leaves to the operator.
func sortedSettings(file string) (settings []string) {
	file = regexp.MustCompile(`(?m)^  (log|option tcplog|maxconn)\b.*`).ReplaceAllString(file, "")
	for line := range strings.Lines(file) {
		if setting, _, _ := strings.Cut(line, "#"); strings.TrimSpace(setting) != "" {
			settings = append(settings, strings.TrimSpace(setting))
		}
	}
	slices.Sort(settings)
	return settings
}
