package compat

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestRouterTexts records the files of `rhid init` and the texts of `rhid config router` for each deployment in
// testdata/routers. This tree must print a text from the same file and flags. The text may differ, so whether it works
// is left to TestTextsWorkWithTheRelease in the package e2e/routertext.
func TestRouterTexts(t *testing.T) {
	t.Parallel()
	withLatestRelease(t, "routers", func(t *testing.T, dir string) {
		if recording() {
			copyDir(t, "testdata/routers", dir)
		}
		for _, commands := range glob(t, dir+"/*/commands.in") {
			deployment := filepath.Dir(commands)
			for _, line := range readLines(t, commands) {
				command, file, isPrinted := strings.Cut(line, " >")
				switch {
				case isPrinted && recording():
					writeFile(t, filepath.Join(deployment, file), printText(t, deployment, command))
				case isPrinted:
					printText(t, deployment, command)
				case recording():
					mustRun(t, strings.ReplaceAll(command, "$DIR", deployment))
				}
			}
		}
	})
}

// printText runs a command on a copy of a deployment, whose rhid.yaml names the copied passwords instead of the host's.
func printText(t *testing.T, deployment, command string) string {
	t.Helper()
	dir := t.TempDir()
	copyDir(t, deployment, dir)
	writeFile(t, dir+"/rhid.yaml", strings.ReplaceAll(readFile(t, dir+"/rhid.yaml"), "/etc/rhid/", dir+"/"))
	text := mustRun(t, strings.ReplaceAll(command, "$DIR", dir))
	if strings.TrimSpace(text) == "" {
		t.Errorf("%s: rhid %s prints nothing", deployment, command)
	}
	return strings.ReplaceAll(text, dir, "/etc/rhid")
}
