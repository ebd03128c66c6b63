package replication

import (
	"strings"
	"testing"

	"rhid/cluster"
	"rhid/internal/monitoring/audit/journal"
)

func TestPushedRecordsLeaveNoGap(t *testing.T) {
	push := journalPush{After: 10, Records: make([]journal.Record, 2)}
	for _, tt := range []struct {
		name   string
		push   journalPush
		copied uint64
		want   bool
	}{
		{"in step", push, 10, true},
		{"some were fetched", push, 20, true},
		{"an earlier push was missed", push, 9, false},
		{"without records", journalPush{}, 10, false},
	} {
		if got := tt.push.continues(tt.copied); got != tt.want {
			t.Errorf("%s: continues is %v", tt.name, got)
		}
	}
}

func TestLargePushIsLeftToAFetch(t *testing.T) {
	for size, fits := range map[int]bool{100: true, cluster.MaxArgument: false} {
		push := journalPush{Records: make([]journal.Record, 1)}
		push.Records[0].Detail = strings.Repeat("x", size)
		if got := push.encode(); (got != "") != fits {
			t.Errorf("a detail of %d bytes gives an argument of %d", size, len(got))
		}
	}
}
