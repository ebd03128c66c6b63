package lab

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The released commits that tests run. scripts/build-release.sh reads these lines.
const (
	// LatestRelease is the release that this tree must run side by side with: version 0.9.0.
	LatestRelease = "50c835b6"
	// V08Release is version 0.8.0. It reads no fragments of gossip, and watches neither a proxy's exit nor its servers.
	V08Release = "1e3029af"
	// V07Release is version 0.7.0. It reports no outages, and refuses the keys that state the OSPF link.
	V07Release = "b26295de"
	// V06Release is version 0.6.0. It makes every OSPF link point-to-point, and has no scheduled drills.
	V06Release = "7e878be1"
	// V05Release is version 0.5.0. It has no standby probes, and does not recover its journal from a peer.
	V05Release = "4524b8c6"
	// V04Release is version 0.4.0. It does not watch its clients, and its rollout agent keeps no history.
	V04Release = "733620f8"
	// V03Release is version 0.3.0. It has no service probes, doctor or rollout agent.
	V03Release = "8fd8baa"
	// OldestRelease is the oldest one that allows a rolling upgrade. It has no path probes,
	// state deltas, drills, traffic shifts or site switches.
	OldestRelease = "33e8ab0"
)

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
