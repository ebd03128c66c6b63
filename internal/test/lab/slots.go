package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// slotDir holds one lock file for each lab that may run. scripts/run-tier.sh uses it too.
const slotDir = "/run/lock/rhid-lab"

// labsPerCPU is two because a lab uses up to half a core. On a saturated machine the daemons miss heartbeats, which
// looks like a failure of rhid.
const labsPerCPU = 2

// slots limits how many labs run at once, across all test processes of the machine. It uses
// file locks, which the kernel releases when a test process dies.
type slots struct {
	dir   string
	limit int
}

// machineSlots returns the limit for this machine, which RHID_LABS overrides.
func machineSlots() (slots, error) {
	text := os.Getenv("RHID_LABS")
	if text == "" {
		return slots{dir: slotDir, limit: labsPerCPU * runtime.NumCPU()}, nil
	}
	limit, err := strconv.Atoi(text)
	if err != nil || limit < 1 {
		return slots{}, fmt.Errorf("RHID_LABS=%q: want the number of labs that may run at once, at least 1", text)
	}
	return slots{dir: slotDir, limit: limit}, nil
}

// acquire waits for a free slot and calls boot. Closing the file frees the slot.
// One lab boots at a time, because starting its routers takes a whole core.
func (s slots) acquire(boot func()) (*os.File, error) {
	if err := os.MkdirAll(s.dir, 0o750); err != nil {
		return nil, err
	}
	queue, err := s.lock("queue", unix.LOCK_EX)
	if err != nil {
		return nil, err
	}
	defer queue.Close()
	for poll := time.Tick(100 * time.Millisecond); ; <-poll {
		for i := range s.limit {
			slot, err := s.lock(strconv.Itoa(i), unix.LOCK_EX|unix.LOCK_NB)
			if errors.Is(err, unix.EWOULDBLOCK) {
				continue
			}
			if err == nil {
				boot()
			}
			return slot, err
		}
	}
}

func (s slots) lock(name string, how int) (*os.File, error) {
	file, err := os.OpenFile(filepath.Join(s.dir, name), os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return nil, err
	}
	for err = unix.EINTR; errors.Is(err, unix.EINTR); {
		err = unix.Flock(int(file.Fd()), how)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("locking %s: %w", file.Name(), err), file.Close())
	}
	return file, nil
}
