package journal

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

func pathsIn(t *testing.T, dir string) []string {
	t.Helper()
	return valueOf(t, func() ([]string, error) { return list(dir) })
}

func verified(t *testing.T, dir string, links ...Link) *Checked {
	t.Helper()
	return valueOf(t, func() (*Checked, error) { return Verify(dir, links...) })
}

func wantIntact(t *testing.T, dir string) {
	t.Helper()
	if problems := verified(t, dir).Problems; len(problems) > 0 {
		t.Errorf("an intact journal has the problems %q", problems)
	}
}

func contentOf(t *testing.T, path string) []byte {
	t.Helper()
	return valueOf(t, func() ([]byte, error) { return os.ReadFile(path) })
}

func shortRecords(count int, over time.Duration) []Record {
	records := pastRecords(count, over)
	for i := range records {
		records[i].Detail = "genuine"
	}
	return records
}

// restoredJournal returns the journal of a node that was restored with only its latest records, has backfilled the others,
// and has run again since.
func restoredJournal(t *testing.T, all []Record) string {
	t.Helper()
	dir := writeRecords(t, all[len(all)-3:])
	peer := openLoaded(t, writeRecords(t, all), "b", plenty)
	j := Open(dir, "a", plenty, quiet())
	<-j.loaded
	valueOf(t, func() (int, error) { return j.Backfill("b", peer.Answer) })
	must(t, j.Close(t.Context()))
	written(t, dir, plenty, 1, 2)
	return dir
}

// forge returns a line with another content and a correct hash of its own.
func forge(t *testing.T, line []byte, asNext bool) []byte {
	t.Helper()
	r, hash, err := parse(bytes.TrimSpace(line))
	must(t, err)
	after := Link{N: r.N - 1, Hash: r.Prev}
	if asNext {
		after = Link{N: r.N, Hash: hash}
	}
	r.Detail = "forged"
	if r.ID != 0 {
		r.ID++
	}
	text, _, err := chain([]Record{r}, after)
	must(t, err)
	return text
}

// edit gives files a new content. A nil content deletes the file.
type edit map[string][]byte

// apply makes the edit, and returns the one that undoes it.
func (e edit) apply(t *testing.T) edit {
	t.Helper()
	undo := edit{}
	for path, text := range e {
		undo[path], _ = os.ReadFile(path) //nolint:errcheck // nil stands for a file that does not exist
		if text == nil {
			must(t, os.Remove(path))
		} else {
			must(t, os.WriteFile(path, text, 0o600))
		}
	}
	return undo
}

// editsOf returns every way to delete, add or change one record of a file, or the file as a whole.
func editsOf(t *testing.T, path string, isLast bool, random *rand.Rand) map[string]edit {
	t.Helper()
	text := contentOf(t, path)
	lines := slices.Collect(bytes.Lines(text))
	other := filepath.Join(filepath.Dir(path), "0"+filepath.Base(path))
	edits := map[string]edit{
		"deleted": {path: nil}, "emptied": {path: {}}, "copied": {other: text}, "renamed": {path: nil, other: text},
		"with an empty file": {other: {}},
	}
	if !isLast {
		edits["with a partial line"] = edit{path: slices.Concat(text, []byte("{"))}
	}
	for i, line := range lines {
		replace := func(how string, with ...[]byte) {
			edits[fmt.Sprint("line ", i+1, " ", how)] = edit{path: bytes.Join(slices.Concat(lines[:i], with, lines[i+1:]), nil)}
		}
		damaged := slices.Clone(line)
		damaged[random.IntN(len(line))] ^= 1 << random.IntN(8)
		replace("deleted")
		replace("doubled", line, line)
		replace("damaged", damaged)
		replace("forged", forge(t, line, false))
		replace("after a forged one", forge(t, line, false), line)
		if !isLast || i+1 < len(lines) { // SECURITY.md has this limit: whoever may write can continue the chain
			replace("before a forged one", line, forge(t, line, true))
		}
	}
	return edits
}

func TestVerifyReportsEverySingleEdit(t *testing.T) {
	all := shortRecords(18, 72*time.Hour)
	plain := writeRecords(t, all)
	written(t, plain, plenty, 2, 2)
	for name, dir := range map[string]string{"plain": plain, "restored": restoredJournal(t, all)} {
		random := rand.New(rand.NewPCG(1, 2))
		own := pathsIn(t, dir)
		head := filepath.Join(dir, headFile)
		last := verified(t, dir)
		added, text, err := encodeBackfilled("a", "b", all[:1])
		must(t, err)
		must(t, os.MkdirAll(filepath.Join(dir, backfillDir), 0o750))
		edits := map[string]edit{
			"head deleted": {head: nil}, "head with another hash": {head: headOf(last.Last, hashOf(nil))},
			"head lowered": {head: headOf(last.Last-1, last.Hash)}, "head at zero": {head: headOf(0, last.Hash)},
			"head raised": {head: headOf(last.Last+1, last.Hash)}, "recovered file added": {backfillPath(dir, added): text},
		}
		for _, path := range slices.Concat(own, pathsIn(t, filepath.Join(dir, backfillDir))) {
			for how, e := range editsOf(t, path, path == own[len(own)-1], random) {
				edits[filepath.Base(path)+": "+how] = e
			}
		}
		for _, how := range slices.Sorted(maps.Keys(edits)) {
			undo := edits[how].apply(t)
			if len(verified(t, dir).Problems) == 0 {
				t.Errorf("%s journal: %s is not reported", name, how)
			}
			undo.apply(t)
		}
		wantIntact(t, dir)
		if name == "restored" && last.BackfilledFiles < 3 {
			t.Errorf("only %d files were backfilled", last.BackfilledFiles)
		}
		t.Logf("%s journal: %d edits", name, len(edits))
	}
}

func TestRestartHidesNoEdit(t *testing.T) {
	all := shortRecords(18, 72*time.Hour)
	for want, change := range map[string]func(dir string){
		"the file is missing":    func(dir string) { must(t, os.RemoveAll(filepath.Join(dir, backfillDir))) },
		"no record of this file": func(dir string) { must(t, writeBackfilled(dir, "a", "b", all[:1])) },
		"after another record": func(dir string) {
			paths := pathsIn(t, dir)
			path := paths[len(paths)-1]
			lines := slices.Collect(bytes.Lines(contentOf(t, path)))
			lines[len(lines)-1] = forge(t, lines[len(lines)-1], false)
			edit{path: bytes.Join(lines, nil)}.apply(t)
		},
	} {
		dir := restoredJournal(t, all)
		change(dir)
		written(t, dir, plenty, 2, 1)
		if problems := verified(t, dir).Problems; !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("the problems are %q, want %q", problems, want)
		}
	}
}

// Whatever happens to one record or file, the peer gets no forged record, and gives back the genuine ones.
func TestPeerRepairsEditsAndGetsNone(t *testing.T) {
	all := shortRecords(6, time.Hour)
	peerDir := writeRecords(t, all)
	peer := openLoaded(t, peerDir, "b", plenty)
	want := sharedKeys(t, peerDir)
	for _, how := range []string{
		"line 3 deleted", "line 3 damaged", "line 3 forged", "line 3 after a forged one", "line 3 before a forged one",
		"line 7 forged", "line 7 before a forged one", "file added",
	} {
		dir := writeRecords(t, all)
		written(t, dir, plenty, 1, 1)
		editsOf(t, pathsIn(t, dir)[0], false, rand.New(rand.NewPCG(1, 2)))[how].apply(t)
		if how == "file added" {
			forged := all[4]
			forged.ID++
			must(t, writeBackfilled(dir, "a", "b", []Record{forged}))
			if diff := cmp.Diff(want, sharedKeys(t, dir)); diff != "" {
				t.Errorf("reports use the added file (-want +got):\n%s", diff)
			}
		}
		j := openLoaded(t, dir, "a", plenty)
		valueOf(t, func() (int, error) { return peer.Backfill("a", j.Answer) })
		if diff := cmp.Diff(want, sharedKeys(t, peerDir)); diff != "" {
			t.Fatalf("%s: the peer's records (-want +got):\n%s", how, diff)
		}
		valueOf(t, func() (int, error) { return j.Backfill("b", peer.Answer) })
		got := sharedKeys(t, dir)
		if slices.ContainsFunc(want, func(id uint64) bool { return !slices.Contains(got, id) }) {
			t.Errorf("%s: the node has %v after the comparison, want all of %v", how, got, want)
		}
	}
}

func TestCrashDuringRecoveryIsNoEdit(t *testing.T) {
	all := shortRecords(18, 72*time.Hour)
	dir := restoredJournal(t, all)
	paths := pathsIn(t, filepath.Join(dir, backfillDir))
	unnamed := backfillPath(dir, "1-1"+suffix+pendingSuffix)
	edit{paths[0]: nil, paths[0] + pendingSuffix: contentOf(t, paths[0]), unnamed: contentOf(t, paths[1])}.apply(t)
	for range 2 {
		wantIntact(t, dir)
		if got := len(sharedKeys(t, dir)); got != len(all) {
			t.Errorf("reports have %d records, want %d", got, len(all))
		}
		written(t, dir, plenty, 1, 1)
	}
	if left := valueOf(t, func() ([]os.DirEntry, error) { return os.ReadDir(filepath.Dir(unnamed)) }); len(left) != len(paths) {
		t.Errorf("the folder has %v after a start, want %v", left, paths)
	}
}

func TestUpgradeChainsTheRecoveredFiles(t *testing.T) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("../../../test/compat/testdata/7e878be1/recovered/state/journal")))
	if c := verified(t, dir); len(c.Problems) > 0 || c.UnchainedFiles != 1 {
		t.Errorf("the journal of 0.6.0: %+v", c)
	}
	j := Open(dir, "n1", Keep{Age: 1 << 62, Bytes: 1 << 30}, quiet())
	j.Add(control.Event{Time: time.Now(), Kind: "daemon"})
	must(t, j.Close(t.Context()))
	if c := verified(t, dir); len(c.Problems) > 0 || c.UnchainedFiles != 0 || c.BackfilledFiles != 1 {
		t.Errorf("after the first start: %+v", c)
	}
	must(t, os.RemoveAll(filepath.Join(dir, backfillDir)))
	if c := verified(t, dir); len(c.Problems) != 1 {
		t.Errorf("without the backfilled file: %+v", c)
	}
}

func TestLinkProvesTheChain(t *testing.T) {
	dir := t.TempDir()
	j := openLoaded(t, dir, "a", plenty)
	j.Add(control.Event{Time: time.Now(), Kind: "intent"})
	j.AwaitWritten(t.Context())
	link, isWritten := j.LinkOf("a", j.LastID())
	if c := verified(t, dir, link); !isWritten || len(c.Problems) > 0 || link != (Link{N: c.Last, Hash: c.Hash}) {
		t.Errorf("the link is %v, and the journal %+v", link, c)
	}
	rewritten := t.TempDir()
	written(t, rewritten, plenty, 1, 3)
	for _, link := range []Link{link, {N: 99, Hash: link.Hash}} {
		if c := verified(t, rewritten, link); len(c.Problems) != 1 {
			t.Errorf("a rewritten journal has the problems %q with the link %v", c.Problems, link)
		}
	}
}

func FuzzParseLink(f *testing.F) {
	for _, seed := range []string{"", "1:", "0:" + hashOf(nil), "12:" + hashOf(nil)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if link, err := ParseLink(text); err == nil {
			if again, err := ParseLink(link.String()); again != link || err != nil {
				t.Errorf("%q gives %v, and that gives %v, %v", text, link, again, err)
			}
		}
	})
}
