package haproxy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/checks/internal/tick"
)

func TestHAProxyIsReadInFullIfCheaper(t *testing.T) {
	for _, tt := range []struct {
		name            string
		probes, proxies int
		fails           bool
		want            int // full readings in 20 s, at four ticks a second
	}{
		{name: "one check", probes: 1, proxies: 1, want: 0},
		{name: "a check for each backend", probes: 4, proxies: 4, want: 80},
		{name: "a check for every fifth backend", probes: 4, proxies: 20, want: 80},
		{name: "most backends have no check", probes: 4, proxies: 1000, want: 1},
		{name: "the reading fails", probes: 4, fails: true, want: 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			reading := &fullReading{stats: statistics{}}
			for i := range tt.proxies {
				reading.stats[fmt.Sprint("app", i)] = &proxyStats{}
			}
			if tt.fails {
				reading = nil
			}
			cache := sourceCache{sources: map[string]*sourceState{}}
			got := 0
			for range 80 {
				cache.readIfCheaper("socket", tt.probes, func() *fullReading {
					got++
					return reading
				})
				<-time.After(checks.ConfirmedInterval)
			}
			if got != tt.want {
				t.Errorf("%s: %d full readings, want %d", tt.name, got, tt.want)
			}
		})
	}
}

// serveHAProxySocket answers "show stat" with full, and any other command with statsText. It reports the commands.
func serveHAProxySocket(t *testing.T, full string) (socket string, commands chan string) {
	t.Helper()
	socket = filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	commands = make(chan string, 100)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			command, _ := bufio.NewReader(conn).ReadString('\n')
			commands <- strings.TrimSpace(command)
			answer := statsText
			if command == "show stat\n" {
				answer = full
			}
			_, _ = io.WriteString(conn, answer)
			conn.Close()
		}
	}()
	return socket, commands
}

// probeTogether probes each backend in one tick, and returns whether it is up.
func probeTogether(t *testing.T, socket string, backends ...string) []bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var together tick.Tick
	var probes sync.WaitGroup
	areUp := make([]bool, len(backends))
	for i, backend := range backends {
		options := options{Socket: socket, Backend: backend, WatchServers: true, WatchExit: true}
		p, err := options.newProbe(checks.Target{Limit: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		joined := together.Join(ctx, p.SharedSource())
		probes.Go(func() {
			res := p.Probe(joined)
			areUp[i] = res.OK
			if res.PID == 0 {
				t.Errorf("%s: the result names no process to watch: %+v", backend, res)
			}
		})
	}
	together.Close()
	probes.Wait()
	return areUp
}

func TestHAProxyChecksShareOneReading(t *testing.T) {
	const full, app, sql, names = "show stat", "show stat app -1 -1", "show stat sql -1 -1", "show backend"
	const states = "show servers state app" // Each check of app asks whether its failed server has been drained.
	upTo := func(text string) string {
		before, _, _ := strings.Cut(statsText, text)
		return before
	}
	for name, tt := range map[string]struct {
		answer string
		want   map[string]int // requests
	}{
		"a whole answer":       {statsText, map[string]int{full: 1, states: 2}},
		"a backend is missing": {upTo("sql,d"), map[string]int{full: 1, sql: 1, names: 1, states: 2}},
		"a line breaks off":    {upTo("UP,2,1,50"), map[string]int{full: 2, app: 2, sql: 1, names: 3, states: 2}},
		"no answer":            {"", map[string]int{full: 2, app: 2, sql: 1, names: 3, states: 2}},
	} {
		socket, commands := serveHAProxySocket(t, tt.answer)
		if diff := cmp.Diff([]bool{true, false, true}, probeTogether(t, socket, "app", "sql", "app")); diff != "" {
			t.Errorf("%s: the backends that are up (-want +got):\n%s", name, diff)
		}
		got := map[string]int{}
		for len(commands) > 0 {
			got[<-commands]++
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: the requests (-want +got):\n%s", name, diff)
		}
	}
}

// A proxy that is slow must not get a further request from each check, and the next tick must share its reading again.
func TestHAProxyChecksShareATimeout(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	requests := make(chan net.Conn, 100)
	checktest.Accept(t, "unix", socket, func(conn net.Conn) { requests <- conn })
	const ticks = 2
	for range ticks {
		ctx, cancel := context.WithTimeout(t.Context(), checktest.ShortLimit)
		var together tick.Tick
		var probes sync.WaitGroup
		for range 5 {
			p, err := (&options{Socket: socket, Backend: "app"}).newProbe(checks.Target{Limit: checktest.ShortLimit})
			if err != nil {
				t.Fatal(err)
			}
			joined := together.Join(ctx, p.SharedSource())
			probes.Go(func() { checktest.WantOutcome(t, p.Probe(joined), "timeout: ...within 300ms") })
		}
		together.Close()
		probes.Wait()
		cancel()
	}
	checktest.Eventually(t, "each tick has sent a request", func() bool { return len(requests) >= ticks })
	if len(requests) != ticks {
		t.Errorf("HAProxy has got %d requests, want %d", len(requests), ticks)
	}
	for len(requests) > 0 {
		(<-requests).Close()
	}
}

func TestHAProxyCheckLeavesTheSharedReadingUnchanged(t *testing.T) {
	stats, err := readProxies(strings.NewReader(statsText), func(string) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	stats.backendWithFrontend("app", "app").assumeDown(func(*statsRow) bool { return true })
	if b := stats.backendWithFrontend("app", "app"); !b.sum.up() || !b.servers[0].up() {
		t.Errorf("another check finds %+v", b)
	}
}
