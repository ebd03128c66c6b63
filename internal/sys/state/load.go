package state

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

const damagedSuffix = ".unreadable"

// LoadResult is the outcome of loading a file.
type LoadResult uint8

// The outcomes of Load.
const (
	Missing LoadResult = iota
	Loaded
	Damaged // now, or at an earlier start and not replaced since
)

// Load passes the content of a file to parse. Call it before the first Put of that file.
// A file that cannot be read or parsed is renamed to NAME.unreadable, and is a fault,
// across restarts, until an operator removes it.
func (d *Dir) Load(name string, parse func([]byte) error) LoadResult {
	if d.path == "" {
		return Missing
	}
	path := d.Path(name)
	removeTempFiles(path)
	ifMissing := Missing
	if _, err := os.Lstat(path + damagedSuffix); err == nil {
		d.reportDamage(path, "the file was damaged at an earlier start")
		ifMissing = Damaged
	}
	content, err := os.ReadFile(path)
	if isMissing(err) {
		return ifMissing
	}
	if err == nil {
		err = parse(content)
	}
	if err == nil {
		return Loaded
	}
	cause := fmt.Sprintf("read %s: %v", path, withoutPath(err))
	if err := os.Rename(path, path+damagedSuffix); err != nil {
		d.setFault(Fault{Path: path, Detail: fmt.Sprintf("%s; %v; fix the permissions and restart rhid", cause, withoutPath(err))})
	} else {
		d.reportDamage(path, cause)
	}
	return Damaged
}

func (d *Dir) reportDamage(path, cause string) {
	aside := path + damagedSuffix
	d.setFault(Fault{Path: path, damagedFile: aside, Detail: cause + "; check the overrides in rhid status, then remove " + aside})
}

// Exists reports whether the directory has a file of that name.
func (d *Dir) Exists(name string) bool {
	if d.path == "" {
		return false
	}
	_, err := os.Lstat(d.Path(name))
	return err == nil
}

func isMissing(err error) bool {
	return errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}
