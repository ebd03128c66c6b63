package haproxy

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Each word of a case is a quarter of a second at a backend with one server, and may be repeated as in "c*8". Its letters are events:
//
//	c  a client comes     r  an attempt fails, and is retried     l  HAProxy gives a client up     g  a client leaves
//	k  a check fails      q  a client waits in the queue          n  HAProxy is reloaded           .  nothing happens
func TestWhenClientsFailBehindHAProxy(t *testing.T) {
	const impatient = "c . r . r . g "
	for name, tt := range map[string]struct {
		events    string
		everFails bool
		stillDoes bool
	}{
		"served clients":                          {"ccc*40", false, false},
		"a lost packet now and then":              {"c . r . c . r . cccc*8 r cccc*8", false, false},
		"a server whose check fails too":          {"ccrrrk*20 ccrrr*3", false, false},
		"a timeout in the queue":                  {"q*4 l .*8", false, false},
		"a reload":                                {"ccccr*8 n cc*8", false, false},
		"every client fails":                      {"cc*8 ccrrrr*8", true, true},
		"the same across a reload":                {"ccrrrr*8 n ccrrrr*2", true, true},
		"the servers are repaired":                {"ccrrrr*8 ccc*5", true, false},
		"the checks notice it too":                {"ccrrrr*8 ccrrrrk", true, false},
		"a few of many clients are given up":      {"cccccccc*8 ccccccccl", true, true},
		"a rare client gives up":                  {impatient + ".*240", true, true},
		"and so does the next":                    {impatient + ".*240 c . . r . r", true, true},
		"the next is served":                      {impatient + ".*240 c .*6", true, false},
		"no other comes":                          {impatient + ".*720", true, false},
		"a rare client is served after two tries": {"c . r . r .*6", true, false},
	} {
		var clients clientTracker
		server := statsRow{name: "one", status: "UP", active: 1, weight: 1}
		total := statsRow{status: "UP"}
		now, pid := time.Unix(1000, 0), 1
		everFails := false
		for word := range strings.FieldsSeq(". " + tt.events) {
			events, count, _ := strings.Cut(word, "*")
			repeats := 1
			_, _ = fmt.Sscan(count, &repeats) // A word without a count happens once.
			for range repeats {
				number := func(event string) uint64 { return uint64(strings.Count(events, event)) } //nolint:gosec // a count
				if number("n") > 0 {
					pid++
					server.attempts = connectionAttempts{}
				}
				server.attempts.made += number("c") + number("r")
				server.attempts.opened = server.attempts.made
				server.attempts.retried += number("r")
				server.attempts.lost += number("l")
				server.attempts.failedChecks += number("k")
				total.attempts = server.attempts
				total.queued = number("q")
				total.sessions = subtractOrZero(total.sessions+number("c"), number("g")+number("l"))
				now = now.Add(250 * time.Millisecond)
				clients.observe(&backendStats{sum: total, servers: []statsRow{server}}, pid, now)
				everFails = everFails || clients.failure.lasts()
			}
		}
		if everFails != tt.everFails || clients.failure.lasts() != tt.stillDoes {
			t.Errorf("%s: clients have failed: %t; they still do: %t", name, everFails, clients.failure.lasts())
		}
	}
}
