package lab

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// LatestRelease is the commit of version 0.11.0, the only release that this tree must run side by side with.
// scripts/build-release.sh reads this line.
const LatestRelease = "6b181b16"

// BuildRelease builds rhid from a commit in git history and returns the path of the
// binary, which is cached under bin/. Pass it as Options.Rhid to run it on every node.
func BuildRelease(tb testing.TB, commit string) string {
	tb.Helper()
	root, err := moduleRoot()
	if err != nil {
		tb.Fatalf("building release %s: %v", commit, err)
	}
	var stderr strings.Builder
	cmd := exec.Command(filepath.Join(root, "scripts", "build-release.sh"), commit)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("building release %s: %v\n%s", commit, err, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// InstallRelease puts a released rhid beside the node's current one and returns its path
// in the node, for Start and Must.
func (n *Node) InstallRelease(commit string) string {
	n.lab.tb.Helper()
	binary, err := os.ReadFile(BuildRelease(n.lab.tb, commit))
	if err != nil {
		n.lab.tb.Fatalf("%s: installing release %s: %v", n.Name, commit, err)
	}
	path := "/opt/rhid-" + commit + "/rhid"
	// A child process makes the executable copy: a file written here can be inherited by a
	// concurrent fork, and running it would then fail with ETXTBSY.
	n.WriteFile(path+".new", string(binary))
	n.Must("install", path+".new", path)
	n.Must("rm", path+".new")
	return path
}
