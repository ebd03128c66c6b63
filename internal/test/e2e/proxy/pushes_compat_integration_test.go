//go:build integration

package proxy

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
)

var recordCommit = flag.String("record", "", "write the fixture of this released commit; see scripts/record-release.sh")

const (
	releaseFixtures = "../../compat/testdata/"

	// storedByPushes is what pushes leave on a node, below its root directory.
	storedByPushes = "etc/rhid/pushed-files.json etc/nftables.conf etc/haproxy/haproxy.cfg var/lib/rhid-rollout/pushes " +
		"root/pushed.base root/nftables.conf root/haproxy.cfg root/nodes root/monitor-host"
)

// TestStoredPushes puts the files back that two pushes of a release have left on both nodes. The second push has added
// the line "# second" to haproxy.cfg, and /root/stale on lb-1 is the operator's directory from before it.
func TestStoredPushes(t *testing.T) {
	t.Parallel()
	if *recordCommit != "" {
		recordPushes(t, *recordCommit)
		return
	}
	recorded, err := filepath.Glob(releaseFixtures + "*/pushes")
	if err != nil || len(recorded) == 0 {
		t.Fatalf("no release has the fixture pushes: %v", err)
	}
	for _, dir := range recorded {
		commit := filepath.Base(filepath.Dir(dir))
		t.Run(commit, func(t *testing.T) {
			fixtures := t.TempDir()
			if err := lab.CopyFixtures(commit, fixtures); err != nil {
				t.Fatal(err)
			}
			p := newPair(t)
			p.initForPushes()
			for name, h := range p.hostsByName() {
				hostlab.Output(t, "cp", "-r", fixtures+"/pushes/"+name, h.File("/root/recorded"))
				h.Run("cp -r /root/recorded/* / && systemctl reload-or-restart nftables haproxy")
			}
			p.wantPushesToContinue()
		})
	}
}

func (p *pair) hostsByName() map[string]*hostlab.Host {
	return map[string]*hostlab.Host{"lb-1": p.lb1, "lb-2": p.lb2}
}

// wantPushesToContinue uses each stored file: the record, the two bases, and both revisions of the history.
func (p *pair) wantPushesToContinue() {
	p.rollOut()
	if findings := p.lb2.Ask("rhid doctor -o wide"); strings.Contains(findings, "pushed-files") {
		p.t.Errorf("doctor finds fault with the recorded files:\n%s", findings)
	}
	p.lb2.Run("echo '# by hand' >>/etc/haproxy/haproxy.cfg")
	if findings := p.lb2.Ask("rhid doctor -o wide"); !strings.Contains(findings, "pushed-files") {
		p.t.Errorf("doctor has not compared an edited file with its recorded checksum:\n%s", findings)
	}
	p.wantFailure("rhid-push-files rhid.yaml", "status 2", "haproxy.cfg on lb-2 differs", "+# by hand")
	p.lb2.Run("cp /root/haproxy.cfg /etc/haproxy/")

	p.wantFailure("cd stale; rhid-push-files ../rhid.yaml", "status 2", "are older than", "-# second", "--revision 2")

	out := p.lb1.Run("cd /root; echo '# third' >>haproxy.cfg; rhid-push-files rhid.yaml")
	if !strings.Contains(out, "--revision 2") {
		p.t.Errorf("the next push does not follow revision 2:\n%s", out)
	}
	p.lb1.Run("cd /root; rhid-push-files rhid.yaml --revision 1")
	p.lb1.Run("cd /root; cmp stale/haproxy.cfg /etc/haproxy/haproxy.cfg && ssh lb-2 cat /etc/haproxy/haproxy.cfg | cmp - stale/haproxy.cfg")
}

func recordPushes(t *testing.T, commit string) {
	p := newPairFrom(t, hostlab.BuildReleasedDeb(t, commit))
	p.initForPushes()
	p.lb1.Run("cd /root; rhid-push-files rhid.yaml && mkdir stale && cp nftables.conf haproxy.cfg pushed.base stale")
	p.lb1.Run("cd /root; echo '# second' >>haproxy.cfg; rhid-push-files rhid.yaml")
	p.lb1.Run("cd /; mkdir root/recorded && cp -r --parents root/stale root/recorded")
	for name, h := range p.hostsByName() {
		h.Run("cd /; mkdir -p root/recorded && cp -r --parents " + storedByPushes + " root/recorded")
		dir := filepath.Join(releaseFixtures, commit, "pushes", name)
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(dir, os.DirFS(h.File("/root/recorded"))); err != nil {
			t.Fatal(err)
		}
	}
}
