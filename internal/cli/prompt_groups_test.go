package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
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
		cmd := new(cobra.Command)
		cmd.SetIn(terminal) // reads the echo of the question, which is no "yes"
		cmd.SetOut(&screen{w: terminal})
		if err := confirmServiceDrain(cmd, tt.subject); (err != nil && strings.Contains(err.Error(), "cancelled")) != tt.cancelled {
			t.Errorf("%s: %v, want cancelled %v", tt.subject, err, tt.cancelled)
		}
	}
}
