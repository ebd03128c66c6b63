package cluster

import (
	"testing"
	"time"
)

func TestConfigMismatchAtStartIsNotARollout(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		list := w.startAll()
		expect := func(when, first, second string, want bool) {
			t.Helper()
			w.must(list[0].Publish(State{Digest: first}))
			w.must(list[1].Publish(State{Digest: second}))
			w.pass(3 * time.Second)
			if a, b := list[0].see("n1").NeverMatched, list[1].see("n0").NeverMatched; a != want || b != want {
				t.Errorf("%s: NeverMatched is %v on n0 and %v on n1, want %v", when, a, b, want)
			}
		}
		expect("started with different files", "d", "e", true)
		expect("corrected", "d", "d", false)
		expect("rolling reload", "f", "d", false)
		list[1].kill()
		list[1] = w.start("n1")
		expect("rolling restart", "f", "g", false)
	})
}
