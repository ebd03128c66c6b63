package rollout

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
)

// workingCopies is the operator's directory on one node. Each node has the files there, so that the operator can work on any.
type workingCopies struct {
	*pushChange
	files installation
}

// editedSince names the copies that have neither the content of the previous push nor the new one. Without a previous push, there are none.
func (c *workingCopies) editedSince(previous fileSet) (edited []string) {
	present, _ := readFileSet(c.Directory, c.Sites) //nolint:errcheck // update meets the same error
	for _, f := range present {
		isIn := func(set fileSet) bool {
			content, found := set.content(f.Path)
			return found && bytes.Equal(content, f.Content)
		}
		if previous != nil && !isIn(previous) && !isIn(c.Files) {
			edited = append(edited, f.Path)
		}
	}
	return edited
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
