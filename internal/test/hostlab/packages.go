package hostlab

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/test/testfile"
)

// BaseRPM builds a package that holds only what rpm requires.
func BaseRPM(t *testing.T, rpm string) string {
	t.Helper()
	dir := t.TempDir()
	Output(t, Testdata(t, "base-rpm.sh"), rpm, dir)
	return filepath.Join(dir, "base.rpm")
}

// TestVersion is the version of the packages that the tests build. scripts/run-tier.sh reads this line.
const TestVersion = "1.2.3~test"

// BuildPackages runs what users run, into a directory of the test's own.
func BuildPackages(t *testing.T, target string) (dist string) {
	t.Helper()
	dir := t.TempDir()
	dist = filepath.Join(dir, "dist")
	if prebuilt := os.Getenv("RHID_PACKAGES"); prebuilt != "" && target == "package" { // scripts/run-tier.sh builds them once.
		Output(t, "cp", "-r", filepath.Join(prebuilt, "bin"), filepath.Join(prebuilt, "dist"), dir)
		return dist
	}
	cmd := exec.Command("make", "--no-print-directory", target,
		"VERSION=v"+TestVersion, "PKG_VERSION="+TestVersion, "BIN="+filepath.Join(dir, "bin"), "DIST="+dist)
	cmd.Dir = testfile.Root(t)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("make %s: %v\n%s", target, err, out)
	}
	return dist
}

// Output runs a program on this machine, and returns what it prints. The program has to succeed.
func Output(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// BuildReleasedDeb builds the .deb of a released commit with that commit's own Makefile.
func BuildReleasedDeb(t *testing.T, commit string) string {
	t.Helper()
	source := t.TempDir()
	archive := filepath.Join(t.TempDir(), "source.tar")
	Output(t, "git", "-C", testfile.Root(t), "archive", "--output", archive, commit)
	Output(t, "tar", "-xf", archive, "-C", source)
	Output(t, "make", "-C", source, "package", "BIN=bin", "DIST=dist")
	return testfile.Only(t, filepath.Join(source, "dist/*.deb"))
}

// Testdata returns the path of a topology or script that several test packages use.
func Testdata(t *testing.T, name string) string {
	t.Helper()
	return filepath.Join(testfile.Root(t), "internal/test/hostlab/testdata", name)
}
