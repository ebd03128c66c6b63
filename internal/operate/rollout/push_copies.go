package rollout

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
)

// workingCopies is the operator's directory on one node. Each node has the files there, so that the operator can work on any.
type workingCopies struct {
	*pushChange
	files installation
}

// edited names the copies that have neither the content of the previous push, nor the new one, nor that which the directory last got.
// Pushes from other directories may have come since then, so filesOf looks a revision up. Without a previous push, none is edited.
func (c *workingCopies) edited(previous fileSet, filesOf func(revision int) fileSet) (names []string) {
	if previous == nil {
		return nil
	}
	present, _ := readFileSet(c.Directory, c.Sites) //nolint:errcheck // update meets the same error
	pushed := []fileSet{previous, c.Files}
	if b, err := readBase(filepath.Join(c.Directory, pushBaseName)); err == nil && b != nil {
		if b.Latest.Hash == hashOf(present) { // This holds even if the history has dropped that revision.
			return nil
		}
		pushed = append(pushed, filesOf(b.Latest.Number))
	}
	for _, f := range present {
		hasIt := func(set fileSet) bool {
			content, found := set.content(f.Path)
			return found && bytes.Equal(content, f.Content)
		}
		if !slices.ContainsFunc(pushed, hasIt) {
			names = append(names, f.Path)
		}
	}
	return names
}

// update writes the files of a revision, and records that they are derived from it.
func (c *workingCopies) update(revision Revision) error {
	present, err := readFileSet(c.Directory, c.Sites)
	errs := []error{err}
	for _, f := range present {
		if _, isKept := c.Files.content(f.Path); !isKept { // It would be pushed from here again.
			path := filepath.Join(c.Directory, f.Path)
			errs = append(errs, os.Rename(path, path+".old"))
		}
	}
	monitor := filepath.Join(c.Directory, monitorName)
	if _, isKept := fileSet(c.Lists).content(monitorName); !isKept { // The next push from here would bring it back.
		if err := os.Rename(monitor, monitor+".old"); !errors.Is(err, os.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	for _, f := range c.Files {
		errs = append(errs, c.files.writeOwn(filepath.Join(c.Directory, f.Path), f.Content, c.Modes.of(f.Path, privateMode)))
	}
	for _, f := range c.Lists {
		errs = append(errs, c.files.writeOwn(filepath.Join(c.Directory, f.Path), f.Content, publicMode))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return savePushBase(c.Directory, revision)
}

func savePushBase(dir string, revision Revision) error {
	b := base{Running: revision.version(), Latest: revision}
	return b.save(filepath.Join(dir, pushBaseName))
}
