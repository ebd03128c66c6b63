package rollout

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

const stale = "the cluster has changed since"

// Alice edits fetched files, and Bob the file on a node. They have one user name, so that tells nothing.
func TestTwoOperatorsDoNotUndoEachOther(t *testing.T) {
	for name, save := range map[string]func(t *testing.T, path string){
		"UTF-8":  func(*testing.T, string) {},
		"UTF-16": func(t *testing.T, path string) { write(t, path, utf16(t, readText(t, path))) },
	} {
		t.Run(name, func(t *testing.T) {
			p := startPair(t)
			change := func(path, old, now string) error {
				edit(t, path, old, now)
				save(t, path)
				return p.rollOut(Rollout{File: path, Who: "root@lb"})
			}
			alice := p.fetch(p.a, 0)
			must(t, change(alice, "alice0", "alice1"))
			must(t, change(alice, "alice1", "alice2"))
			must(t, change(p.b.file(), "bob0", "bob1"))
			wantError(t, p.rollOut(Rollout{File: alice}), stale)
			wantError(t, change(alice, "alice2", "alice3"), stale)
			p.wantEverywhere("rhid.yaml", "alice2 bob1")

			alice = p.fetch(p.b, 0)
			must(t, change(alice, "alice2", "alice3"))
			must(t, change(p.a.file(), "bob1", "bob2"))
			wantError(t, change(alice, "alice3", "alice4"), stale)
			p.wantEverywhere("rhid.yaml", "alice3 bob2")

			// Bob has saved an edit, and not yet applied it. Then he reloads only that node.
			alice = p.fetch(p.a, 0)
			edit(t, p.b.file(), "bob2", "bob3")
			wantError(t, change(alice, "alice3", "alice4"), "the edit of "+p.b.file())
			_, err := p.b.client.ReloadWith(t.Context(), control.ReloadRequest{})
			must(t, err)
			_, err = p.a.client.ReloadWith(t.Context(), control.ReloadRequest{}) // the last reload is not the last change
			must(t, err)
			wantError(t, p.rollOut(Rollout{File: alice}), "fetch --from "+p.b.address)
			must(t, change(p.fetch(p.b, 0), "alice3", "alice4"))
			p.wantEverywhere("rhid.yaml", "alice4 bob3")
		})
	}
}

func TestSkippedNodeDoesNotUndoWhatItHasMissed(t *testing.T) {
	p := startPair(t)
	alice := p.fetch(p.a, 0)
	must(t, p.rollOut(Rollout{File: alice}))
	before := readText(t, p.b.file())
	edit(t, alice, "alice0", "alice1")
	must(t, p.rollOut(Rollout{File: alice, Skip: []string{"b"}}))
	if got := readText(t, p.b.file()); got != before {
		t.Fatalf("the skipped node has\n%s", got)
	}
	fromSkipped := p.fetch(p.b, 0)
	edit(t, fromSkipped, "bob0", "bob1")
	wantError(t, p.rollOut(Rollout{File: fromSkipped}), stale)
	edit(t, p.b.file(), "bob0", "bob1")
	wantError(t, p.rollOut(Rollout{File: p.b.file()}), stale)
	write(t, p.b.file(), before)

	edit(t, alice, "alice1", "alice2")
	must(t, p.rollOut(Rollout{File: alice}))
	p.wantEverywhere("rhid.yaml", "alice2 bob0")
}

func TestClientFileIsPartOfARevision(t *testing.T) {
	p := startPair(t)
	const second, third = "10.2.0.0/16,north,\n", "10.3.0.0/16,north,\n"
	clientsOf := func(main string) string { return filepath.Join(filepath.Dir(main), "clients.csv") }
	alice, bob := p.fetch(p.a, 0), p.fetch(p.a, 0)
	write(t, clientsOf(alice), second)
	must(t, p.rollOut(Rollout{File: alice, Who: "alice@desk", Why: "CHG1"}))
	p.wantEverywhere("clients.csv", second)
	p.wantEvent("rolled-out", "for alice@desk: CHG1")
	must(t, p.rollOut(Rollout{File: alice, Why: "no change"}))
	edit(t, bob, "bob0", "bob1")
	wantError(t, p.rollOut(Rollout{File: bob}), stale)

	write(t, p.a.dir+"/clients.csv", third)
	must(t, p.rollOut(Rollout{File: p.a.file(), Why: "on a node"}))
	p.wantEverywhere("clients.csv", third)
	wantError(t, p.rollOut(Rollout{File: p.fetch(p.b, 2)}), "every change since")
	must(t, p.rollOut(Rollout{File: p.fetch(p.b, 1), Revert: true, Why: "back"}))
	p.wantEverywhere("clients.csv", firstClients)

	for _, h := range p.hosts() {
		revisions, err := p.ssh().History(h.address)
		must(t, err)
		var got []string
		for _, r := range revisions {
			got = append(got, r.Why)
		}
		if diff := cmp.Diff([]string{"found running", "CHG1", "on a node", "back"}, got); diff != "" || !revisions[3].Running {
			t.Errorf("%s: %+v\n%s", h.name, revisions, diff)
		}
	}
}

func TestFailingCheckUndoesEveryFile(t *testing.T) {
	p := startPair(t)
	alice := p.fetch(p.a, 0)
	edit(t, alice, "/ready", "/other")
	write(t, filepath.Dir(alice)+"/clients.csv", "10.2.0.0/16,north,\n")
	write(t, p.b.dir+"/other", "") // the standby passes, and the active node does not
	wantError(t, p.rollOut(Rollout{File: alice, Who: "alice@desk", Why: "CHG2"}), "/a/other is not there")
	p.wantEverywhere("rhid.yaml", "/ready")
	p.wantEverywhere("clients.csv", firstClients)

	p.wantEvent("rollout-undone", "CHG2")

	write(t, p.a.dir+"/other", "")
	must(t, p.rollOut(Rollout{File: alice, Who: "alice@desk", Why: "CHG2"}))
	p.wantEverywhere("rhid.yaml", "/other")
}

func TestRolloutRefusesALinkOfTheDaemon(t *testing.T) {
	p := startPair(t)
	alice := p.fetch(p.a, 0)
	key := p.b.dir + "/state/gossip.keys"
	must(t, os.Rename(key, p.root+"/elsewhere"))
	must(t, os.Symlink(p.root+"/elsewhere", key))
	wantError(t, p.rollOut(Rollout{File: alice}), key+" is a symbolic link")
}

func TestCopyOfAFetchedFileDoesNotUndoAColleague(t *testing.T) {
	p := startPair(t)
	alice := p.fetch(p.a, 0)
	bob := p.fetch(p.a, 0)
	edit(t, bob, "rise: 1", "rise: 2")
	must(t, p.rollOut(Rollout{File: bob, Who: "bob"}))

	beside := filepath.Dir(alice) + "/CHG7.yaml"
	must(t, os.Rename(alice, beside))
	edit(t, beside, "alice0", "alice1")
	wantError(t, p.rollOut(Rollout{File: beside, Who: "alice"}), stale)

	elsewhere := t.TempDir() + "/CHG7.yaml"
	write(t, elsewhere, readText(t, beside))
	wantError(t, p.rollOut(Rollout{File: elsewhere, Who: "alice"}), "changes made since revision 1")
	edit(t, elsewhere, "rise: 1", "rise: 2")
	must(t, p.rollOut(Rollout{File: elsewhere, Who: "alice"}))
}

// Alice's file was never fetched, like one from rhid init or Git. She shares root with Bob.
func TestUnfetchedFileDoesNotUndoAColleague(t *testing.T) {
	p := startPair(t)
	const asked = "changes made since revision"
	rollOut := func(path string) error { return p.rollOut(Rollout{File: path, Who: "root@lb"}) }
	alice := t.TempDir() + "/rhid.yaml"
	write(t, alice, readText(t, p.a.file()))
	edit(t, alice, "alice0", "alice1")
	must(t, rollOut(alice))
	edit(t, alice, "alice1", "alice2") // The base shows that she replaces her own change.
	must(t, rollOut(alice))

	edit(t, p.b.file(), "rise: 1", "rise: 2")
	must(t, rollOut(p.b.file()))
	if exists(p.b.file() + baseSuffix) {
		t.Error("a node's own file has got a base")
	}
	wantError(t, rollOut(alice), "every change since")
	edit(t, alice, "interval: 200ms", "interval: 250ms") // This is the line that Bob has changed.
	wantError(t, rollOut(alice), asked)
	withoutBase := t.TempDir() + "/rhid.yaml"
	write(t, withoutBase, readText(t, p.b.file()))
	edit(t, withoutBase, "alice2", "alice0") // It has the last change, and lacks an earlier one.
	wantError(t, rollOut(withoutBase), asked)
	p.wantEverywhere("rhid.yaml", "rise: 2")

	write(t, alice, readText(t, p.b.file())) // She pulls Bob's change from Git, which leaves her base as it is.
	edit(t, alice, "services:\n", "# CHG3\nservices:\n")
	must(t, rollOut(alice))

	edit(t, p.a.file(), "rise: 2", "rise: 3")
	_, err := p.a.client.ReloadWith(t.Context(), control.ReloadRequest{})
	must(t, err)
	edit(t, alice, "alice2", "alice3")
	wantError(t, rollOut(alice), asked)
}

// An include may be the operator's link, as in sites-enabled.
func TestRetiredLinkKeepsItsTarget(t *testing.T) {
	p := startPair(t)
	for _, h := range p.hosts() {
		write(t, h.dir+"/enabled/keep.yaml", "checks: {keep: {type: file, path: /keep}}\n")
		write(t, h.dir+"/available/old.yaml", "checks: {old: {type: file, path: /old}}\n")
		must(t, os.Symlink("../available/old.yaml", h.dir+"/enabled/old.yaml"))
		write(t, h.file(), "include: [enabled/*.yaml]\n"+readText(t, h.file()))
		_, err := h.client.ReloadWith(t.Context(), control.ReloadRequest{})
		must(t, err)
	}
	wantLinks := func(want string) {
		t.Helper()
		for _, h := range p.hosts() {
			if target, _ := os.Readlink(h.dir + "/enabled/old.yaml"); target != want || !exists(h.dir+"/available/old.yaml") {
				t.Errorf("%s: the link leads to %q, want %q; or its target is gone", h.name, target, want)
			}
		}
	}
	fetched := p.fetch(p.a, 0)
	must(t, os.Remove(filepath.Dir(fetched)+"/enabled/old.yaml"))
	edit(t, fetched, "/ready", "/missing")
	wantError(t, p.rollOut(Rollout{File: fetched}), "every node is back")
	wantLinks("../available/old.yaml")

	edit(t, fetched, "/missing", "/ready")
	must(t, p.rollOut(Rollout{File: fetched}))
	wantLinks("")
}
