package state

import (
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestFlushCoversEveryEarlierPut(t *testing.T) {
	d := NewDir(t.TempDir())
	var mu sync.Mutex
	var counter int
	var writers sync.WaitGroup
	for range 32 {
		writers.Go(func() {
			mu.Lock()
			counter++
			own := counter
			d.PutJSON("counter", own)
			mu.Unlock()
			if err := d.Flush(); err != nil {
				t.Error(err)
			}
			content, err := os.ReadFile(d.Path("counter"))
			if stored, _ := strconv.Atoi(string(content)); stored < own {
				t.Errorf("flushed %d, but the file has %q (%v)", own, content, err)
			}
		})
	}
	writers.Wait()
}

func TestFailedWritesAreRetriedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := NewDir(t.TempDir())
		must(t, os.Mkdir(d.Path("data"), 0o700)) // a file cannot replace a directory
		go d.Run(t.Context(), 0)
		d.PutJSON("data", 1)
		d.PutJSON("marker", true)
		d.PutJSON("data", 2)
		synctest.Wait()
		if len(d.Faults()) != 1 || d.Exists("marker") {
			t.Fatalf("faults %v; marker written before its data: %v", d.Faults(), d.Exists("marker"))
		}
		must(t, os.Remove(d.Path("data")))
		<-time.After(2 * retryInterval)
		if got, _ := LoadJSON[int](d, "data"); got != 2 || !d.Exists("marker") || len(d.Faults()) > 0 {
			t.Errorf("after the retry: data %d, marker %v, faults %v", got, d.Exists("marker"), d.Faults())
		}
	})
}

func TestDamagedFileIsAFaultUntilRemoved(t *testing.T) {
	for _, content := range []string{"", "[1,", `[1,"two"]`, "[1]]", "\x00\x00"} {
		synctest.Test(t, func(t *testing.T) {
			path := t.TempDir()
			must(t, os.WriteFile(filepath.Join(path, "list"), []byte(content), 0o600))
			var d *Dir
			for start := range 2 {
				d = NewDir(path)
				if got, result := LoadJSON[[]int](d, "list"); got != nil || result != Damaged || len(d.Faults()) != 1 {
					t.Fatalf("%q, start %d: value %v, result %d, faults %v", content, start, got, result, d.Faults())
				}
			}
			go d.Run(t.Context(), 0)
			must(t, os.Remove(d.Path("list.unreadable")))
			<-time.After(2 * retryInterval)
			if faults := d.Faults(); len(faults) > 0 {
				t.Errorf("%q: faults after removal: %v", content, faults)
			}
		})
	}
}

func TestLoadRemovesOnlyItsOwnTempFiles(t *testing.T) {
	d := NewDir(t.TempDir())
	kept := map[string]bool{".list.123": false, ".list.swp": true, ".list.copy.123": true}
	for name := range kept {
		must(t, os.WriteFile(d.Path(name), nil, 0o600))
	}
	LoadJSON[[]int](d, "list")
	for name, want := range kept {
		if got := d.Exists(name); got != want {
			t.Errorf("%s exists: %v, want %v", name, got, want)
		}
	}
}

func TestStalledDiskIsAFaultAndBlocksNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := NewDir(t.TempDir())
		thawed := make(chan struct{})
		d.replace = func(path string, content []byte, mode os.FileMode, owner *Owner) error {
			<-thawed
			return ReplaceFile(path, content, mode, owner)
		}
		start := time.Now()
		for value := range 3 {
			d.PutJSON("data", value)
			if err := d.Flush(); err == nil || len(d.Faults()) != 1 || time.Since(start) != stallLimit {
				t.Fatalf("flush %d gives %v after %s, with faults %v", value, err, time.Since(start), d.Faults())
			}
		}
		close(thawed)
		synctest.Wait()
		must(t, d.Flush())
		if got, _ := LoadJSON[int](d, "data"); got != 2 || len(d.Faults()) > 0 {
			t.Errorf("after the stall: data %d, faults %v", got, d.Faults())
		}
	})
}
