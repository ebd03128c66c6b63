package state

import (
	"maps"
	"os"
	"slices"
	"strings"
	"time"
)

// Fault is a storage problem that needs an operator.
type Fault struct {
	Path   string // of a damaged file, or of the directory when writes fail
	Detail string // cause and correction
	Since  time.Time

	damagedFile string // removing it resolves the fault
}

// Faults returns the current faults, sorted by path. It does no I/O.
func (d *Dir) Faults() []Fault {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.SortedFunc(maps.Values(d.faults), func(a, b Fault) int { return strings.Compare(a.Path, b.Path) })
}

func (d *Dir) setFault(f Fault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f.Since = time.Now()
	if earlier, ok := d.faults[f.Path]; ok {
		f.Since = earlier.Since
	}
	d.faults[f.Path] = f
}

func (d *Dir) clearFault(path string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.faults, path)
}

func (d *Dir) clearResolvedFaults() {
	for _, f := range d.Faults() {
		if f.damagedFile == "" {
			continue
		}
		if _, err := os.Lstat(f.damagedFile); isMissing(err) {
			d.clearFault(f.Path)
		}
	}
}

// ReportFault records a fault of a file that lasts until the process ends.
func (d *Dir) ReportFault(name, detail string) {
	d.setFault(Fault{Path: d.Path(name), Detail: detail})
}
