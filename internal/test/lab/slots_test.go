package lab

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestLabWaitsForAFreeSlot(t *testing.T) {
	limit := slots{t.TempDir(), 2}
	synctest.Test(t, func(t *testing.T) {
		booted := make(chan *os.File, 3)
		start := func() {
			slot, err := limit.acquire(func() {})
			if err != nil {
				t.Error(err)
			}
			booted <- slot
		}
		start()
		start()
		first, second := <-booted, <-booted
		defer second.Close()
		go start()
		select {
		case <-booted:
			t.Fatal("a third lab booted with a limit of two")
		case <-time.After(time.Minute):
		}
		first.Close()
		(<-booted).Close()
	})
}

func TestLabLimitFromEnvironment(t *testing.T) {
	for text, want := range map[string]int{"1": 1, "12": 12, "0": 0, "-1": 0, "many": 0} {
		t.Setenv("RHID_LABS", text)
		if got, err := machineSlots(); got.limit != want || (err != nil) != (want == 0) {
			t.Errorf("RHID_LABS=%s: limit %d, error %v; want limit %d", text, got.limit, err, want)
		}
	}
}
