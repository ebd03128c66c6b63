package doctor

import (
	"testing"

	"rhid/internal/sys/memlock"
)

func TestJudgeMemoryLock(t *testing.T) {
	for _, tt := range []struct {
		locked   memlock.Extent
		hasSwap  bool
		findings int
	}{
		{memlock.Nothing, false, 1},
		{memlock.Executable, false, 0},
		{memlock.Executable, true, 1},
		{memlock.Everything, true, 0},
	} {
		var r report
		judgeMemoryLock(&r, tt.locked, tt.hasSwap)
		if len(r.findings) != tt.findings {
			t.Errorf("%+v: got %+v", tt, r.findings)
		}
	}
}
