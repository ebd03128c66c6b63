package cli

import (
	"strings"
	"testing"
	"time"
)

func TestDurationFlagsAcceptDays(t *testing.T) {
	root := newRootCmd(testBuild)
	acceptDays(root)
	for command, flag := range map[string]string{"drain": "for", "switch": "wait", "reload": "wait", "report": "latency"} {
		cmd, _, err := root.Find([]string{command})
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.ParseFlags([]string{"--" + flag, "1d12h"}); err != nil {
			t.Fatal(err)
		}
		if got, err := cmd.Flags().GetDuration(flag); got != 36*time.Hour {
			t.Errorf("%s --%s: got %v, %v", command, flag, got, err)
		}
	}
	var out strings.Builder
	if code := run([]string{"drain", "--for", "1d", "--help"}, &out, &out); code != 0 || strings.Contains(out.String(), "(default 0") {
		t.Errorf("exit status %d: %s", code, &out)
	}
}

func TestSinceAcceptsDays(t *testing.T) {
	now := time.Now()
	want := now.Add(-48 * time.Hour)
	if got, err := parseTime("--since", "2d", now); !got.Equal(want) {
		t.Errorf("audit: got %v, %v", got, err)
	}
	var filter eventFilter
	if err := filter.since("2d", now); !filter.from.Equal(want) {
		t.Errorf("events: got %v, %v", filter.from, err)
	}
}
