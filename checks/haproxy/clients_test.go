package haproxy

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// Each word of a case is a quarter of a second at a backend with one server, and may be repeated as in "c*8". Its letters are events:
//
//	c  a client comes           r  an attempt fails, and is retried     a  the server answers a request    n  HAProxy is reloaded
//	q  a client is in a queue   l  HAProxy gives a client up            k  the server fails its check      .  nothing happens
//	o  rhid can connect         t  another node asks for a test
func TestWhenServersCountAsDown(t *testing.T) {
	withControl := testTarget{server: "one", control: netip.MustParseAddrPort("10.9.1.1:9001")}
	plain, withTLS := testTarget{server: "one"}, testTarget{server: "one", usesTLS: true}
	for name, tt := range map[string]struct {
		target            testTarget
		events            string
		tests             bool
		everDown, endDown bool
	}{
		"served clients":                             {withControl, "ccc*40", false, false, false},
		"a timeout in the queue":                     {withControl, "q*4 l .*8", false, false, false},
		"retries of a broken page":                   {withControl, "crra*40", false, false, false},
		"a wrong host name":                          {withTLS, "clo*40", true, false, false},
		"every client fails":                         {withControl, "cc*8 ccrrrr*8", true, true, true},
		"the same across a reload":                   {withControl, "ccrrrr*8 n .*8", true, true, true},
		"one client gives up":                        {withControl, "c . r .*2000", true, true, true},
		"the test shows the repair":                  {withControl, "c . r .*80 o*5", true, true, false},
		"the clients show that the test is wrong":    {withControl, "cr c*8", true, true, false},
		"HAProxy's checks notice it too":             {plain, "crk*8", true, false, false},
		"one failure where only rhid cannot connect": {plain, "cr .*50", true, false, false},
		"a brief one there":                          {plain, "cr*4 .*50", true, true, false},
		"a wrong host name there":                    {withTLS, "cl*40", true, false, false},
		"a server without a check keeps failing":     {plain, "cr*20 .*2000", true, true, true},
		"a standby is asked":                         {plain, "t .*2000", true, true, true},
		"its own checks have begun to fail":          {plain, "tk k*8", true, true, true},
		"a standby whose servers work":               {plain, "to o .*8", true, false, false},
	} {
		var counters clientTracker
		var test serverTest
		server := statsRow{name: "one", status: "UP", active: 1, weight: 1}
		var total statsRow
		now, pid := time.Unix(1000, 0), 1
		var tests, everDown bool
		for word := range strings.FieldsSeq(". " + tt.events) {
			events, count, _ := strings.Cut(word, "*")
			repeats := 1
			_, _ = fmt.Sscan(count, &repeats)                                                   // A word without a count happens once.
			number := func(event string) uint64 { return uint64(strings.Count(events, event)) } //nolint:gosec // a count
			for range repeats {
				now = now.Add(250 * time.Millisecond)
				if number("n") > 0 {
					pid++
					server.attempts = connectionAttempts{}
					total = statsRow{}
				}
				if number("t") > 0 {
					test.request(now)
				}
				server.attempts.retried += number("r")
				server.attempts.lost += number("l")
				server.counters.answers += number("a")
				server.queued = number("q")
				total.attempts = server.attempts
				total.counters.sessions += number("c")
				latest := counters.observe(&backendStats{sum: total, servers: []statsRow{server}}, pid)
				test.observe(&latest, true, now)
				if test.isDue(now) {
					tests = true
					test.record(&testRound{failed: []testTarget{tt.target}[number("o"):]}, now)
				}
				test.judge(func(string) bool { return number("k") > 0 }, now)
				everDown = everDown || test.findsDown()
			}
		}
		if tests != tt.tests || everDown != tt.everDown || test.findsDown() != tt.endDown {
			t.Errorf("%s: rhid has tested: %t; the server was down: %t; it still is: %t", name, tests, everDown, test.findsDown())
		}
	}
}

const targetsState = `1
# be_name srv_name srv_addr srv_port srv_use_ssl srv_check_port srv_check_addr
atm plain 10.9.1.1 9000 0 0 -
atm page 10.9.1.2 9000 1 9001 -
atm portless 10.9.1.3 0 0 8001 -
atm slot - 9000 0 0 -
`

func TestTargetsOfServers(t *testing.T) {
	targets := parseTestTargets([]byte(targetsState), []uint16{8001, 8002})
	for server, want := range map[string]string{
		"plain":    "8001:10.9.1.1:9000 8002:10.9.1.1:9000",
		"page":     "8001:10.9.1.2:9000,tls,10.9.1.2:9001 8002:10.9.1.2:9000,tls,10.9.1.2:9001",
		"portless": "8001:10.9.1.3:8001 8002:10.9.1.3:8002,10.9.1.3:8001",
		"slot":     "",
	} {
		var got []string
		for _, target := range targets[server] {
			text := fmt.Sprint(target.clientPort, ":", target.address)
			if target.usesTLS {
				text += ",tls"
			}
			if target.hasControl() {
				text += "," + target.control.String()
			}
			got = append(got, text)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s has the targets %q, want %q", server, got, want)
		}
	}
}

func FuzzTestTargets(f *testing.F) {
	f.Add([]byte(targetsState))
	f.Fuzz(func(t *testing.T, answer []byte) {
		for _, targets := range parseTestTargets(answer, []uint16{8001}) {
			for _, target := range targets {
				if !target.address.IsValid() || target.address.Addr().IsUnspecified() {
					t.Errorf("%+v has no address", target)
				}
			}
		}
	})
}
