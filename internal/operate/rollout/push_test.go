package rollout

import (
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/config"
	"rhid/internal/operate/rollout/programs"
)

func TestPushChecksTheNamesOfItsFiles(t *testing.T) {
	for _, c := range []struct{ files, sites, want string }{
		{"nftables.conf haproxy.cfg", "bj,sh", ""},
		{"nftables.conf haproxy.cfg", "", ""},
		{"nftables.conf haproxy.cfg haproxy-sh.cfg", "bj,sh", ""},
		{"haproxy.cfg", "bj,sh", ""},
		{"nftables.conf", "", ""},
		{"nftables.conf", "bj,sh", ""},
		{"rhid.yaml", "bj,sh", "has neither nftables.conf nor haproxy.cfg"},
		{"nftables.conf haproxy-hs.cfg", "bj,sh", "haproxy-hs.cfg is named after no site"},
		{"nftables.conf haproxy-bj.cfg", "bj,sh", "the site sh has no file"},
		{"nftables.conf haproxy.cfg haproxy-bj.cfg haproxy-sh.cfg", "bj,sh", "no node would get haproxy.cfg"},
		{"nftables.conf haproxy.cfg haproxy-hs.cfg", "bj,sh", "haproxy-hs.cfg is named after no site"},
	} {
		dir := t.TempDir()
		for name := range strings.FieldsSeq(c.files) {
			write(t, filepath.Join(dir, name), name)
		}
		sites := strings.Split(c.sites, ",")
		set, err := readFileSet(dir, sites)
		must(t, err)
		if err := set.checkNames(dir, sites); c.want == "" {
			must(t, err)
		} else {
			wantError(t, err, c.want)
		}
	}
}

func TestMonitorTargets(t *testing.T) {
	cfg := &config.Config{Nodes: []config.Node{
		{Name: "a1", Address: netip.MustParseAddr("10.1.0.11")}, {Name: "a2", Address: netip.MustParseAddr("fd00::12")},
	}}
	want := `- {labels: {instance: "a1:9152"}, targets: ["10.1.0.11:9152"]}
- {labels: {instance: "a2:9152"}, targets: ["[fd00::12]:9152"]}
`
	if diff := cmp.Diff(want, monitorTargets(cfg)); diff != "" {
		t.Errorf("without sites or a listener (-want +got):\n%s", diff)
	}
	cfg.Web = &config.Web{Listen: "self:9443"}
	if diff := cmp.Diff(strings.ReplaceAll(want, "9152", "9443"), monitorTargets(cfg)); diff != "" {
		t.Errorf("with a listener (-want +got):\n%s", diff)
	}
}

func TestPushWarnsOfHarmfulTimers(t *testing.T) {
	for text, want := range map[string]int{
		"  default-server inter 300ms fastinter 5ms fall 10\n":  1,
		"  server a 10.9.1.1:1 check tcp-ut 10s\n":              1,
		"  server a 10.9.1.1:1 check tcp-ut 30s # tcp-ut 10s\n": 0,
	} {
		if got := proxyFiles(text).warnings(); len(got) != want {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func TestPushWarnsOfObserveWithASlowCheck(t *testing.T) {
	const observe = "  default-server observe layer4 error-limit 1 on-error fastinter\n"
	for text, want := range map[string]int{
		observe + "  option httpchk GET /health\n":    1,
		observe + "\toption  tcp-check\r\n":           1,
		observe + "  # option httpchk\n":              0,
		observe + "  option log-health-checks\n":      0,
		"  # " + observe + "  option httpchk GET /\n": 0,
	} {
		if got := proxyFiles(text).warnings(); len(got) != want {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func proxyFiles(content string) fileSet {
	return fileSet{{Path: commonProxyName, Content: []byte(content)}}
}

// pushedNode has received a revision. The number 0 stands for a push by 0.9.0.
func pushedNode(name string, number int, content string) *pushNode {
	files := proxyFiles(content)
	n := &pushNode{state: &pushState{Installed: files.installedAt(""), Copies: files}}
	n.Node = name
	if number > 0 {
		n.state.Last = storedRevision{Number: number, Hash: hashOf(files), Files: files}
		n.state.Revisions = []Revision{n.state.Last.Revision}
	}
	return n
}

func TestPushLosesNoChange(t *testing.T) {
	edited := func(n *pushNode) *pushNode {
		n.state.Installed[programs.ProxyFile] = []byte("edit\n")
		return n
	}
	const older, differs = "are older than those of b", "differs from what was last pushed"
	for name, c := range map[string]struct {
		own, other        *pushNode
		pushes, wantError string
		wantRecords       int // the number of the last
	}{
		"an edit":                           {pushedNode("a", 2, "2\n"), pushedNode("b", 2, "2\n"), "3\n", "", 3},
		"no edit":                           {pushedNode("a", 2, "2\n"), pushedNode("b", 2, "2\n"), "2\n", "", 2},
		"another node has missed a push":    {pushedNode("a", 2, "2\n"), pushedNode("b", 1, "1\n"), "2\n", "", 2},
		"this node has missed a push":       {pushedNode("a", 1, "1\n"), pushedNode("b", 2, "2\n"), "3\n", older, 0},
		"this node has missed the first":    {pushedNode("a", 0, "1\n"), pushedNode("b", 2, "2\n"), "1\n", "has no pushed.base", 0},
		"the current files were copied":     {pushedNode("a", 1, "1\n"), pushedNode("b", 2, "2\n"), "2\n", "", 2},
		"two pushes have missed each other": {pushedNode("a", 2, "2\n"), pushedNode("b", 2, "x\n"), "2\n", older, 0},
		"a node was edited":                 {pushedNode("a", 2, "2\n"), edited(pushedNode("b", 2, "2\n")), "3\n", differs, 0},
		"its edit is pushed":                {pushedNode("a", 2, "2\n"), edited(pushedNode("b", 2, "2\n")), "edit\n", "", 3},
		"the first push after 0.9.0":        {pushedNode("a", 0, "1\n"), pushedNode("b", 0, "1\n"), "2\n", "", 2},
		"stale files of 0.9.0":              {pushedNode("a", 0, "1\n"), pushedNode("b", 0, "2\n"), "1\n", differs, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c.own.isOwn = true
			p := Push{Directory: t.TempDir(), files: proxyFiles(c.pushes), nodes: []*pushNode{c.own, c.other}}
			if last := c.own.state.Last; last.Number > 0 {
				must(t, savePushBase(p.Directory, last.Revision))
			}
			err := p.checkLosses()
			if c.wantError != "" {
				wantError(t, err, c.wantError)
				return
			}
			must(t, err)
			p.planRecords(time.Now())
			if got := p.records[len(p.records)-1].Number; got != c.wantRecords {
				t.Errorf("the files become revision %d, want %d", got, c.wantRecords)
			}
		})
	}
}

func TestPushKnowsOnlyTheMonitorThatIsNamed(t *testing.T) {
	p := Push{Directory: t.TempDir(), Revision: 1, cfg: &config.Config{}}
	must(t, p.readDirectory())
	if _, isWritten := fileSet(p.lists()).content(monitorName); isWritten || p.monitor != "" {
		t.Errorf("without the file, the monitor is %q and the lists are %v", p.monitor, p.lists())
	}

	// Another node's copy of the directory loses the file too.
	other := t.TempDir()
	write(t, filepath.Join(other, monitorName), "monitor\n")
	copies := workingCopies{pushChange: &pushChange{Directory: other, Lists: p.lists()}}
	must(t, copies.update(Revision{Number: 1}))
	if name, err := readMonitor(other); name != "" || err != nil {
		t.Errorf("the copy still names %q (%v)", name, err)
	}

	write(t, filepath.Join(p.Directory, monitorName), "prometheus\n")
	must(t, p.readDirectory())
	if content, _ := fileSet(p.lists()).content(monitorName); string(content) != "prometheus\n" {
		t.Errorf("the nodes would get %q", content)
	}
}

func TestFilesOfAnEarlierPushAreNoEdits(t *testing.T) {
	version := func(text string) fileSet {
		return fileSet{{Path: commonProxyName, Content: []byte(text)}, {Path: firewallName, Content: []byte(text)}}
	}
	copies := workingCopies{pushChange: &pushChange{Directory: t.TempDir(), Files: version("second")}}
	must(t, copies.update(Revision{Number: 2, Hash: hashOf(copies.Files)}))

	// Revision 3 comes from another directory, and this one then returns to revision 1.
	copies.Files = version("first")
	if edited := copies.edited(version("third"), func(int) fileSet { return nil }); edited != nil {
		t.Errorf("nobody has edited %v", edited)
	}
	write(t, filepath.Join(copies.Directory, firewallName), "by hand")
	history := map[int]fileSet{2: version("second")}
	edited := copies.edited(version("third"), func(number int) fileSet { return history[number] })
	if diff := cmp.Diff([]string{firewallName}, edited); diff != "" {
		t.Errorf("after an edit (-want +got):\n%s", diff)
	}
}
