package cli

import (
	"strings"
	"testing"
)

func TestSwitchRejectsBadShiftFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--to a --percent 101":                     "--percent must be from 0 to 100",
		"--to a --percent -1":                      "--percent must be from 0 to 100",
		"--to a --percent 30 --step 10":            "steps need all of",
		"--to a --step 10 --every 1m":              "steps need all of",
		"--to a --percent 30 --step 0 --every 0s":  "--step must be from 1 to 100",
		"--to a --percent 30 --step -5 --every 1m": "--step must be from 1 to 100",
		"--to a --percent 30 --step 5 --every 9ms": "--every must be from 1s to 24h",
		"--auto --percent 0":                       "--percent needs --to",
	} {
		cmd := newSwitchCmd()
		if err := cmd.ParseFlags(strings.Fields(flags)); err != nil {
			t.Fatal(err)
		}
		if err := cmd.RunE(cmd, []string{"atm"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", flags, err, want)
		}
	}
}
