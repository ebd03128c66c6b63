package memlock

import (
	"reflect"
	"slices"

	"golang.org/x/sys/unix"
)

// largestFolio is the size and the alignment of the largest unit in which a kernel with pages of 4 KiB caches a file.
const largestFolio = 2 << 20

// lockBorders maps the executable again around each border between its segments, and returns those mappings that it could lock.
//
// Linux locks a folio only if it lies within one mapping. It would still reclaim the folio in which the code ends, and
// that part of the code is rhid's own. The mappings share their pages with the segments, so they need no more memory.
// They do count against RLIMIT_MEMLOCK. A border that cannot be locked is left out, so that the rest stays locked.
func lockBorders(segments []mapping) (locked []mapping) {
	executable, err := unix.Open("/proc/self/exe", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(executable)
	var file unix.Stat_t
	if unix.Fstat(executable, &file) != nil {
		return nil
	}
	for _, offset := range splitFolios(segments, file.Ino) {
		length := int(min(largestFolio, file.Size-offset))
		border, err := unix.Mmap(executable, offset, length, unix.PROT_READ, unix.MAP_PRIVATE)
		if err == nil && unix.Mlock(border) == nil {
			start := reflect.ValueOf(border).Pointer()
			locked = append(locked, mapping{start: start, end: start + uintptr(len(border)), inode: file.Ino, offset: offset})
		}
	}
	return locked
}

// splitFolios returns the offsets in a file of the folios that may reach beyond one of its mappings.
func splitFolios(mappings []mapping, inode uint64) (offsets []int64) {
	for _, m := range mappings {
		for _, border := range []int64{m.offset, m.offset + int64(m.end-m.start)} {
			if within := border % largestFolio; m.inode == inode && within != 0 {
				offsets = append(offsets, border-within)
			}
		}
	}
	slices.Sort(offsets)
	return slices.Compact(offsets)
}
