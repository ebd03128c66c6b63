package cli

import (
	"errors"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestTimerSlack(t *testing.T) {
	read := func() time.Duration {
		slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
		if err != nil {
			t.Fatal(err)
		}
		return time.Duration(slack)
	}
	want := read()
	switch err := setTimerSlack(); {
	case err == nil:
		want = timerSlack
	case !errors.Is(err, unix.ENOTSUP): // The race detector needs cgo.
		t.Fatal(err)
	}
	if got := read(); got != want {
		t.Errorf("the timer slack is %v, want %v", got, want)
	}
}
