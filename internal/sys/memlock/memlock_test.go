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
	want := []mapping{{0x400000, 0x1200000}, {0x1200000, 0x2500000}}
	if diff := cmp.Diff(want, fileMappings(sampleMaps), cmp.AllowUnexported(mapping{})); diff != "" {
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
