package lab

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// SharedFixtures is a file among a release's compatibility fixtures. It lists the files of that release which are stored in
// the directory of another one. Its lines have the format of sha256sum: "CHECKSUM  ../COMMIT/PATH".
const SharedFixtures = "shared.sha256"

// CopyFixtures copies all compatibility fixtures of a release into a directory, including those that it shares with
// another release. It fails if a shared file is no longer what this release has recorded.
func CopyFixtures(commit, to string) error {
	root, err := moduleRoot()
	if err != nil {
		return fmt.Errorf("finding the fixtures of %s: %w", commit, err)
	}
	from := filepath.Join(root, "internal/test/compat/testdata", commit)
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return fmt.Errorf("copying the fixtures of %s: %w", commit, err)
	}
	list, err := os.ReadFile(filepath.Join(from, SharedFixtures))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("reading the shared fixtures of %s: %w", commit, err)
	}
	for line := range strings.Lines(string(list)) {
		if err := copySharedFixture(strings.TrimSpace(line), from, to); err != nil {
			return fmt.Errorf("copying a shared fixture of %s: %w", commit, err)
		}
	}
	return os.Remove(filepath.Join(to, SharedFixtures))
}

// copySharedFixture copies the file that a line of SharedFixtures names.
func copySharedFixture(line, from, to string) error {
	checksum, source, _ := strings.Cut(line, "  ../")
	_, name, ok := strings.Cut(source, "/")
	if !ok {
		return fmt.Errorf("%q is not of the form CHECKSUM  ../COMMIT/PATH", line)
	}
	content, err := os.ReadFile(filepath.Join(from, "..", source))
	if err != nil {
		return err
	}
	if fmt.Sprintf("%x", sha256.Sum256(content)) != checksum {
		return fmt.Errorf("%s has changed since it was recorded; restore it from git", source)
	}
	target := filepath.Join(to, name)
	if err := os.MkdirAll(filepath.Dir(target), 0o750); err != nil {
		return err
	}
	return os.WriteFile(target, content, 0o600)
}
