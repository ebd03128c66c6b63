package memlock

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
)

const sampleMaps = `00400000-01200000 r-xp 00000000 fe:00 1234    /usr/bin/rhid
01200000-02500000 r--p 00e00000 fe:00 1234    /opt/two words/rhid (deleted)
02600000-04700000 rw-p 00000000 00:00 0
7f0000000000-7f0000001000 ---p 00001000 fe:00 77    /usr/lib/libc.so.6
7ffc00000000-7ffc00002000 r-xp 00000000 00:00 0    [vdso]
`

func TestFileMappings(t *testing.T) {
	want := []mapping{{0x400000, 0x1200000, 1234, 0}, {0x1200000, 0x2500000, 1234, 0xe00000}}
	if diff := cmp.Diff(want, fileMappings(sampleMaps), cmp.AllowUnexported(mapping{})); diff != "" {
		t.Error(diff)
	}
}

func TestSplitFolios(t *testing.T) {
	mappings := []mapping{
		{start: 0x400000, end: 0x1618000, inode: 1},
		{start: 0x1618000, end: 0x2885000, inode: 1, offset: 0x1218000},
		{start: 0x2885000, end: 0x2a00000, inode: 1, offset: 0x2485000},
		{start: 0x7000000, end: 0x7001000, inode: 2, offset: 0x1000},
	}
	if diff := cmp.Diff([]int64{0x1200000, 0x2400000}, splitFolios(mappings, 1)); diff != "" {
		t.Error(diff)
	}
}

// absentPage maps a page of a file, and does not read it.
func absentPage(t *testing.T) []byte {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "executable"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Truncate(int64(os.Getpagesize())); err != nil {
		t.Fatal(err)
	}
	page, err := unix.Mmap(int(file.Fd()), 0, os.Getpagesize(), unix.PROT_READ, unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Munmap(page); err != nil {
			t.Error(err)
		}
	})
	return page
}

func TestRenewReadsAbsentPages(t *testing.T) {
	page := absentPage(t)
	start := reflect.ValueOf(page).Pointer()
	isResident := func() bool {
		smaps, err := os.ReadFile("/proc/self/smaps")
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(fmt.Sprintf(`(?m)^%x-.*\n(?:[^R].*\n)*Rss: +[1-9]`, start)).Match(smaps)
	}
	synctest.Test(t, func(t *testing.T) {
		go renew(t.Context(), []mapping{{start: start, end: start + uintptr(len(page))}})
		synctest.Wait()
		if isResident() {
			t.Fatal("the page is in memory before the first renewal")
		}
		<-time.After(renewalInterval)
		synctest.Wait()
		if !isResident() {
			t.Error("the page is still absent after a renewal")
		}
	})
}

func FuzzFileMappings(f *testing.F) {
	f.Add(sampleMaps)
	f.Fuzz(func(t *testing.T, maps string) {
		for _, m := range fileMappings(maps) {
			if m.start >= m.end {
				t.Errorf("%+v is empty", m)
			}
		}
	})
}
