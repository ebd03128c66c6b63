package daemon

import (
	"testing"
	"time"
)

func TestDaemonUsesOneThreadOnlyWhileCalm(t *testing.T) {
	start := time.Now()
	oneThread := false
	p := threadPolicy{apply: func(one bool) { oneThread = one }}
	for _, step := range []struct {
		millisecond, cpuMilliseconds int
		want                         bool
	}{
		{0, 0, false}, {4750, 100, false}, {5000, 110, true}, {5250, 150, true}, {5500, 250, false}, {10250, 300, false}, {10500, 310, true},
	} {
		p.observe(start.Add(time.Duration(step.millisecond)*time.Millisecond), time.Duration(step.cpuMilliseconds)*time.Millisecond)
		if oneThread != step.want {
			t.Errorf("%+v: one thread is %t", step, oneThread)
		}
	}
}
