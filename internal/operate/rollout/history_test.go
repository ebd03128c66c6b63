package rollout

import (
	"fmt"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestHistoryKeepsTheLastRevisions(t *testing.T) {
	h := history(t.TempDir() + "/history")
	for number := 1; number <= keptRevisions+2; number++ {
		files := []file{{Path: "/etc/rhid/rhid.yaml", Content: fmt.Append(nil, number)}}
		if err := h.add(storedRevision{Revision{Number: number, Hash: hashOf(files)}, files}); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(h.path(22), []byte(`{"number": 22`), 0o600); err != nil {
		t.Fatal(err)
	}
	if all := h.list(); len(all) != keptRevisions || all[0].Number != 3 || all[19].Number != 22 || all[19].Hash != "" {
		t.Errorf("%+v", all)
	}
	if r, err := h.read(21); err != nil || string(r.Files[0].Content) != "21" {
		t.Errorf("%+v, %v", r, err)
	}
	if _, err := h.read(2); err == nil {
		t.Error("a deleted revision can be read")
	}
}

func revisionWith(number int, text string) storedRevision {
	return storedRevision{Revision{Number: number, Why: text, Hash: hashOf(asFiles(text))}, asFiles(text)}
}

func TestHistoryStoresEachDataFileOnce(t *testing.T) {
	h := history(t.TempDir() + "/history")
	for number := 1; number <= keptRevisions+1; number++ {
		must(t, h.add(revisionWith(number, "text"), file{Path: "/srv/clients.csv", Content: fmt.Append(nil, min(number, 3))}))
	}
	if entries, err := os.ReadDir(h.dataDir()); err != nil || len(entries) != 2 {
		t.Errorf("want the data files of revisions 2 and 3, got %v, %v", entries, err)
	}
	second := h.list()[0]
	if data, err := h.readData(second); err != nil || string(data[0].Content) != "2" {
		t.Errorf("%v, %v", data, err)
	}
	write(t, h.dataDir()+"/"+checksum([]byte("2")), "other")
	_, err := h.readData(second)
	wantError(t, err, "damaged")
}

func TestHistorySurvivesUpgradeAndDowngrade(t *testing.T) {
	daemonDir := t.TempDir()
	former, h := history(daemonDir+"/history"), history(t.TempDir()+"/history")
	wantAfterImport := func(want ...string) {
		t.Helper()
		for range 2 {
			must(t, h.importFrom(former, disk{daemonDirs: []string{daemonDir}}))
			var got []string
			for _, r := range h.list() {
				got = append(got, fmt.Sprint(r.Number, " ", r.Why))
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatal(diff)
			}
		}
	}
	must(t, former.add(revisionWith(1, "old")))
	stored := readText(t, former.path(1))
	wantAfterImport("1 old")
	if readText(t, former.path(1)) != stored {
		t.Error("the older release's file has changed")
	}
	must(t, h.add(revisionWith(2, "upgraded")))
	must(t, former.add(revisionWith(2, "downgraded")))
	wantAfterImport("1 old", "2 upgraded", "3 downgraded")

	elsewhere := history(t.TempDir() + "/history")
	must(t, elsewhere.add(revisionWith(4, "behind a link")))
	must(t, os.Symlink(elsewhere.path(4), former.path(4)))
	must(t, former.add(revisionWith(5, "others can write it")))
	must(t, os.Chmod(former.path(5), 0o660))
	wantAfterImport("1 old", "2 upgraded", "3 downgraded")
}
