package daemon

import (
	"strings"
	"testing"
	"unicode/utf8"

	"rhid/internal/failover"
)

func TestLongReasonOfAShiftIsCutBetweenCharacters(t *testing.T) {
	for _, start := range []string{"", "a", "ab"} {
		why := clearingIntent(failover.EndedShift{Reason: start + strings.Repeat("故障", maxShiftReason)}).Why
		if !utf8.ValidString(why) || len(why) > maxShiftReason || !strings.HasPrefix(why, start+"故障") {
			t.Errorf("the reason has %d bytes: %q", len(why), why)
		}
	}
}
