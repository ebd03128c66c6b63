package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"rhid/internal/api/control"
)

func TestGroupDrainAsksOnATerminal(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	for _, tt := range []struct {
		subject   string
		cancelled bool
	}{{"group:payments@a1", false}, {"group:payments", true}} {
		cmd := withSocketFlag(new(cobra.Command))
		cmd.SetContext(t.Context())
		if err := cmd.ParseFlags([]string{"--socket", serving(t, new(troubledPair))}); err != nil {
			t.Fatal(err)
		}
		drain := control.Intent{Kind: "drain", Subject: tt.subject}
		cmd.SetIn(terminal) // reads the echo of the question, which is no "yes"
		cmd.SetOut(&screen{w: terminal})
		if err := confirmOverride(cmd, new(control.Status), drain); (err != nil && strings.Contains(err.Error(), "cancelled")) != tt.cancelled {
			t.Errorf("%s: %v, want cancelled %v", tt.subject, err, tt.cancelled)
		}
	}
}
