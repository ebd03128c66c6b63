//go:build interop

package interop

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/config"
	"rhid/internal/operate/setup/routerconf"
	"rhid/internal/test/lab"
)

// packageRoot is where every node sees the unpacked Debian release.
const packageRoot = "/opt/routers"

// software is FRR or BIRD as one Debian release packages it.
type software struct {
	root    string // made by scripts/fetch-routers.sh
	vendor  string // routerconf.FRR or routerconf.BIRD
	version string
}

func (s software) isFRR() bool { return s.vendor == routerconf.FRR }

func (s software) isFRRBefore(major, minor uint) bool {
	return s.isFRR() && config.IsFRRBefore(s.version, major, minor)
}

func (s software) hasOSPFv3NSSA() bool { return !s.isFRRBefore(8, 4) }

func (s software) String() string {
	return filepath.Base(s.root) + "_" + strings.ToUpper(s.vendor) + "_" + s.version
}

// unpackedSoftware lists the routing daemons in the directories of RHID_INTEROP_ROOTS.
func unpackedSoftware(t *testing.T) []software {
	t.Helper()
	var all []software
	for _, root := range filepath.SplitList(os.Getenv("RHID_INTEROP_ROOTS")) {
		versions, err := os.ReadFile(filepath.Join(root, "versions"))
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(versions)) { // "bird2 2.0.12-7"
			name, version, _ := strings.Cut(line, " ")
			upstream, _, _ := strings.Cut(version, "-")
			all = append(all, software{root, strings.TrimRight(name, "0123456789"), upstream})
		}
	}
	if len(all) == 0 {
		t.Fatal("RHID_INTEROP_ROOTS names no routing daemon: run make interop")
	}
	return all
}

// useUnpackedPrograms replaces FRR and BIRD in the node's private file system. They run in a
// chroot, with their own libraries and modules, and share the node's sockets and configuration.
func useUnpackedPrograms(node *lab.Node) {
	node.Must("sh", "-ec", "for dir in dev etc proc run tmp var; do mount --rbind /$dir "+packageRoot+"/$dir; done")
	for _, program := range []string{"/usr/bin/vtysh", "/usr/sbin/bird", "/usr/sbin/birdc"} {
		node.WriteFile(program, fmt.Sprintf("#!/bin/sh\nexec chroot %s %s \"$@\"\n", packageRoot, program))
	}
}

// startFRR starts zebra and other daemons, each given with its arguments, without a configuration.
func (n *network) startFRR(node *lab.Node, daemons ...string) {
	n.t.Helper()
	daemons = append([]string{"zebra"}, daemons...)
	if _, err := os.Stat(filepath.Join(n.software.root, "usr/lib/frr/mgmtd")); err == nil {
		daemons = append([]string{"mgmtd"}, daemons...)
	}
	for _, daemon := range daemons {
		argv := strings.Fields(daemon)
		name := argv[0]
		node.Start(name, append([]string{"chroot", packageRoot, path.Join("/usr/lib/frr", name), "--log", "stdout"}, argv[1:]...)...)
		n.WaitFor(name+" on "+node.Name, waitLimit, func() bool {
			_, err := node.Run("test", "-S", "/run/frr/"+name+".vty")
			return err == nil
		})
	}
}

// loadFRR adds text to the running configuration. A refused line fails the test.
func (n *network) loadFRR(node *lab.Node, text string) {
	n.t.Helper()
	node.WriteFile("/tmp/frr.conf", text)
	if out, err := node.Run("sh", "-c", "vtysh -f /tmp/frr.conf 2>&1"); err != nil || strings.Contains(out, "% ") {
		n.t.Fatalf("%s: FRR refuses the configuration (%v): %s\n%s", node.Name, err, out, text)
	}
}

// loadBIRD starts BIRD with a configuration, or reconfigures it.
func (n *network) loadBIRD(node *lab.Node, text string) {
	n.t.Helper()
	node.WriteFile("/tmp/bird.conf", "log \"/var/log/bird.log\" all;\n"+text)
	if len(node.Pids("bird")) == 0 {
		node.Must("bird", "-c", "/tmp/bird.conf")
	} else if out := node.Must("birdc", "configure"); !strings.Contains(out, "Reconfigur") {
		n.t.Fatalf("%s: BIRD refuses the configuration: %s\n%s", node.Name, out, text)
	}
}
