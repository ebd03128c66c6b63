package memlock

import (
	"testing"

	"github.com/google/go-cmp/cmp"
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
