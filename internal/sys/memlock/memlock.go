// Package memlock keeps the kernel from reclaiming the pages of this process. A host that is short of memory drops the
// pages of programs, even without swap, and reading them back from a busy disk takes longer than BFD waits.
package memlock

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/async"
)

// Lock locks as much of this process as it may, and returns an error if that is not the whole executable.
//
// The executable is read and locked completely, because the code of a failover has usually never run before. All other
// memory is locked when it is first used, so the address space that Go only reserves costs nothing. Under a limit
// (RLIMIT_MEMLOCK) that memory is left alone: the kernel would refuse every allocation beyond the limit.
// The lock of the executable is renewed until ctx ends.
func Lock(ctx context.Context) error {
	if isUnlimited() {
		if err := unix.Mlockall(unix.MCL_CURRENT | unix.MCL_FUTURE | unix.MCL_ONFAULT); err != nil {
			return fmt.Errorf("locking the memory: %w", err)
		}
	}
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return fmt.Errorf("finding the executable's pages: %w", err)
	}
	segments := fileMappings(string(maps))
	if err := lockAll(segments); err != nil {
		return errors.Join(fmt.Errorf("locking the executable's pages: %w", err), unix.Munlockall())
	}
	go renew(ctx, append(segments, lockBorders(segments)...))
	return nil
}

// renewalInterval is short, because a host that compacts its memory may be about to reclaim some.
const renewalInterval = time.Second

// renew locks mappings again and again. When Linux compacts memory, it splits the large folios that it cannot move. That unmaps
// their pages in spite of the lock, and they can be reclaimed until they are mapped again.
func renew(ctx context.Context, mappings []mapping) {
	for async.Sleep(ctx, renewalInterval) {
		_ = lockAll(mappings) //nolint:errcheck // what is locked stays locked, and the next round tries again
	}
}

// lockAll locks mappings, and reads those of their pages that are absent.
func lockAll(mappings []mapping) error {
	for _, m := range mappings {
		if _, _, errno := unix.Syscall(unix.SYS_MLOCK, m.start, m.end-m.start, 0); errno != 0 {
			return errno
		}
	}
	return nil
}

// isUnlimited reports whether this process may lock any amount of memory. It tries a locked mapping above the limit,
// because CAP_IPC_LOCK lifts the limit, but not in a user namespace. The mapping is inaccessible, and so has no pages.
func isUnlimited() bool {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_MEMLOCK, &limit); err != nil {
		return false
	}
	if limit.Cur > math.MaxInt/2 { // This includes RLIM_INFINITY.
		return true
	}
	trial, err := unix.Mmap(-1, 0, int(limit.Cur)+os.Getpagesize(), unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS|unix.MAP_LOCKED)
	return err == nil && unix.Munmap(trial) == nil
}

// mapping is a range of addresses, without its end, that shows a part of a file.
type mapping struct {
	start, end uintptr
	inode      uint64
	offset     int64 // in the file
}

// fileMappings returns the readable mappings of files in the text of /proc/self/maps.
func fileMappings(maps string) (found []mapping) {
	for line := range strings.Lines(maps) {
		var m mapping
		var permissions, device string
		_, err := fmt.Sscanf(line, "%x-%x %s %x %s %d", &m.start, &m.end, &permissions, &m.offset, &device, &m.inode)
		if err == nil && m.inode != 0 && m.start < m.end && strings.HasPrefix(permissions, "r") {
			found = append(found, m)
		}
	}
	return found
}

// Extent is how much of a process is locked.
type Extent uint8

// The extents that Lock can reach.
const (
	Nothing    Extent = iota
	Executable        // The heap can still be swapped out.
	Everything
)

// Locked returns how much of this process is locked.
func Locked() (Extent, error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return Nothing, err
	}
	kibibytes := func(field string) (n uint64) {
		_, value, _ := strings.Cut(string(status), "\n"+field+":")
		_, _ = fmt.Sscan(value, &n) //nolint:errcheck // a missing field counts as 0
		return n
	}
	switch locked := kibibytes("VmLck"); {
	case locked == 0:
		return Nothing, nil
	case locked < kibibytes("VmSize")/2: // Most of the address space is what Go has reserved.
		return Executable, nil
	default:
		return Everything, nil
	}
}
