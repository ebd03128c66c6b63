package procexit

import (
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"
)

// A proxy's old worker exits by itself after a reload, and a stalled proxy may go on. Neither is killed.
func TestOnlyAFatalSignalCountsAsKilled(t *testing.T) {
	for script, want := range map[string]bool{
		"kill -KILL $$": true,
		"kill -TERM $$": true,
		"kill -STOP $$": false,
		"exit 0":        false,
	} {
		t.Run(script, func(t *testing.T) {
			cmd := exec.Command("sh", "-c", script)
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				_ = cmd.Process.Kill()
				_ = cmd.Wait()
			})
			var info unix.Siginfo
			if err := unix.Waitid(unix.P_PID, cmd.Process.Pid, &info, unix.WEXITED|unix.WSTOPPED|unix.WNOWAIT, nil); err != nil {
				t.Fatal(err)
			}
			if got := IsKilled(cmd.Process.Pid); got != want {
				t.Errorf("IsKilled is %t, want %t", got, want)
			}
		})
	}
}
