package haproxy

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const infoText = "Name: HAProxy\nUlimit-n: 230\nMaxsock: 230\nMaxconn: 100\nCurrConns: 10\nConnRate: 19\nConnRateLimit: 0\n"

func TestHAProxyProcessIsFull(t *testing.T) {
	for _, tt := range []struct {
		changes string
		usesTLS bool
		want    string
	}{
		{"", true, ""},
		{"CurrConns: 100", false, "100 connections of all services, the global maxconn is 100"},
		{"Ulimit-n: 50", false, "10 connections of all services, the limit of open files is 50"},
		{"Ulimit-n: 52", false, ""},
		{"Ulimit-n: 50\nCurrConns: 30", false, ""},
		{"ConnRateLimit: 20", false, "19 connections a second, maxconnrate is 20"},
		{"SessRate: 5\nSessRateLimit: 5", false, "5 sessions a second, maxsessrate is 5"},
		{"CurrSslConns: 8\nMaxSslConns: 8", true, "8 TLS connections, maxsslconn is 8"},
		{"CurrSslConns: 8\nMaxSslConns: 8", false, ""},
		{"SslRate: 8\nSslRateLimit: 8", true, "8 TLS sessions a second, maxsslrate is 8"},
	} {
		process, err := readProcessInfo(strings.NewReader(infoText + tt.changes))
		if got := process.whyFull(tt.usesTLS); err != nil || got != tt.want {
			t.Errorf("%q: got %q and %v, want %q", tt.changes, got, err, tt.want)
		}
	}
}

func FuzzReadHAProxyProcess(f *testing.F) {
	f.Add(infoText)
	f.Add("Maxconn: 1\nUlimit-n: 1\nMaxsock: 900\n")
	f.Add("Unknown command\n")
	f.Fuzz(func(t *testing.T, text string) {
		process, err := readProcessInfo(strings.NewReader(text))
		if process.capacity() > process.connections.limit || (err != nil && process.whyFull(true) != "") {
			t.Errorf("%+v, %v", process, err)
		}
	})
}

func TestHAProxyProcessIsRarelyReadAtRest(t *testing.T) {
	for sessions, want := range map[uint64]int{0: 4, 45: 20} {
		synctest.Test(t, func(t *testing.T) {
			cache := sourceCache{sources: map[string]*sourceState{}}
			reads := 0
			fetch := func() (processInfo, error) {
				reads++
				return readProcessInfo(strings.NewReader(infoText))
			}
			ticker := time.NewTicker(time.Second / 4)
			defer ticker.Stop()
			for range 80 {
				cache.process("/run/haproxy.sock", &frontendStats{sessions: sessions}, fetch)
				<-ticker.C
			}
			if reads != want {
				t.Errorf("%d sessions: %d readings in 20 s, want %d", sessions, reads, want)
			}
		})
	}
}

func TestQueueIsFullOnlyWhileSeveralClientsTimeOut(t *testing.T) {
	var queue queueOverflow
	for second, step := range []struct {
		situation string
		latest    reading
		want      bool
	}{
		{"one client has timed out", reading{timedOut: 1, hasQueue: true}, false},
		{"another has timed out", reading{timedOut: 1, hasQueue: true}, true},
		{"clients still wait", reading{hasQueue: true}, true},
		{"the last of them has timed out", reading{timedOut: 1}, true},
		{"the queue stays empty", reading{}, false},
	} {
		queue.observe(&step.latest, time.Unix(int64(second), 0))
		if queue.isFull != step.want {
			t.Errorf("%s: full is %t, want %t", step.situation, queue.isFull, step.want)
		}
	}
}
