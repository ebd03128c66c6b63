package rollout

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/testfile"
)

func TestFilesThatUndoAChange(t *testing.T) {
	set := func(lines string) fileSet {
		return fileSet{{Path: commonProxyName, Content: []byte(strings.ReplaceAll(lines, " ", "\n"))}}
	}
	for _, c := range []struct {
		before, after, pushed string
		undoes                bool
	}{
		{"a b0", "a b0 c d", "a b", true},
		{"a b0", "a b0 c d", "a b c d", false},
		{"a b0", "a b0 c d", "a b c d2", false},
		{"a b0", "a b1", "a b", true},
		{"a b c", "a b", "a2 b c", true},
		{"a b c", "a b", "a2 b", false},
		{"a x", "a x x", "a2 x", true},
		{"a", "a", "b", false},
	} {
		if got := set(c.pushed).undoes(set(c.before), set(c.after)); got != c.undoes {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestOnlyPushesDuringAJobAreGuarded(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	all := []Revision{{Who: "old", Time: now.Add(-2 * jobLength)}, {Who: "me", Time: now.Add(-time.Hour)}, {Who: "other", Time: now}}
	for who, want := range map[string]int{"me": 1, "other": 0, "old": 0, "new": 0} {
		if got := pushedDuringJob(all, who, now); len(got) != want {
			t.Errorf("%s: got %v", who, got)
		}
	}
}

func TestPrivateFileStaysPrivate(t *testing.T) {
	dir := t.TempDir()
	files := installation{archive: filepath.Join(dir, "archive")}
	testfile.Write(t, filepath.Join(dir, "same"), "secret", 0o644)
	testfile.Write(t, filepath.Join(dir, "changed"), "old", 0o644)
	for _, name := range []string{"same", "changed", "new"} {
		path := filepath.Join(dir, name)
		if err := files.writeOwn(path, []byte("secret"), privateMode); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode()&0o007 != 0 {
			t.Errorf("%s: %v, %v", name, info.Mode(), err)
		}
	}
}

func TestHugeFileIsRefusedUnread(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, firewallName)
	testfile.Write(t, path, "", 0o644)
	if err := os.Truncate(path, 100<<20); err != nil {
		t.Fatal(err)
	}
	if _, err := readFileSet(dir, nil); err == nil || !strings.Contains(err.Error(), "at most 8 MiB") {
		t.Errorf("got %v", err)
	}
}
