//go:build integration

package probe

import (
	"context"
	"log/slog"
	"syscall"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
)

// The held check against socat and openssl: failures to connect, and the loss of an open connection.
func TestHeldFailureModes(t *testing.T) {
	ca := newAuthority(t, "ours")
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		good, goodKey := ca.certFiles(t, -time.Hour, 90*day, "held.example")
		old, oldKey := ca.certFiles(t, -72*time.Hour, -25*time.Hour, "held.example")
		socat := checktest.StartServer(t, "tcp 7101", "socat", "TCP4-LISTEN:7101,fork,reuseaddr", "SYSTEM:cat >/dev/null")
		s1 := checktest.StartServer(t, "tcp 7102", "openssl", "s_server", "-accept", "7102", "-cert", good, "-key", goodKey, "-quiet")
		checktest.StartServer(t, "tcp 7103", "openssl", "s_server", "-accept", "7103", "-cert", old, "-key", oldKey, "-quiet")
		plain := &heldOptions{}
		secure := &heldOptions{CAFile: ca.file, ServerName: "held.example", TLS: true}
		wantStates(t, []state{
			{"healthy", plain, 7101, "ok: ...connected, and held..."},
			{"healthy, TLS", secure, 7102, "ok: ...connected, and held..."},
			{"hung process, TLS", secure, while{7102, s1.Hung}, "timeout: ...TLS handshake did not end..."},
			{"certificate expired", secure, 7103, "tls: certificate expired 25 hours ago"},
		})
		checktest.StartServer(t, "tcp 7106", "socat", "TCP4-LISTEN:7106,fork,reuseaddr", "SYSTEM:cat >/dev/null")
		killed := func(s *checktest.Server) func(*testing.T) func() {
			return func(*testing.T) func() { s.End(); return func() {} }
		}
		wantBreaks(t, []state{
			{"process killed", plain, while{7101, killed(socat)}, "network: the held connection broke after ..."},
			{"process killed, TLS", secure, while{7102, killed(s1)}, "network: the held connection broke after ..."},
			{"black hole", plain, while{limited{7106, 30 * time.Second}, checktest.Dropped("tcp dport 7106")},
				"timeout: ...the kernel gave up waiting..."},
		})
	})
}

// wantBreaks connects, injects each fault, and waits for the prober to report the loss without a probe.
func wantBreaks(t *testing.T, states []state) {
	t.Helper()
	for _, s := range states {
		breaks := s.at.(while)
		to := place(t, breaks.at, probeLimit)
		h, broke := heldProber(t, s.opts.(*heldOptions), to)
		if res := h.Probe(t.Context()); !res.OK {
			t.Errorf("%s: not healthy before: %+v", s.name, res)
			continue
		}
		begin := time.Now()
		heal := breaks.makes(t)
		select {
		case res := <-broke:
			checktest.WantOutcome(t, res, s.want)
			t.Logf("held, %s: told after %s, without a probe", s.name, time.Since(begin).Round(time.Millisecond))
		case <-time.After(to.Limit):
			t.Errorf("%s: nothing was told within %s", s.name, to.Limit)
		}
		heal()
	}
}

// The Runner reports a killed server at once, although the check's interval is 10 s.
func TestHeldServerKilled(t *testing.T) {
	const port = 17107
	s := checktest.StartServer(t, "tcp 17107", "socat", "TCP4-LISTEN:17107,fork,reuseaddr", "SYSTEM:cat >/dev/null")
	p, err := newProber(&heldOptions{}, on(port, 400*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	spec := specOf("held", p)
	spec.Timing = checks.Timing{Interval: 10 * time.Second, FastInterval: 500 * time.Millisecond, Timeout: 400 * time.Millisecond, Rise: 1,
		Fall: 1}
	r := checks.NewRunner(slog.New(slog.DiscardHandler), checks.RunnerOptions{})
	if err := r.Update([]checks.Spec{spec}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	for ev := range r.Events() { // the first probe may have come too late on a busy machine
		if ev.State == checks.Up {
			break
		}
	}
	begin := time.Now()
	if err := syscall.Kill(-s.Cmd.Process.Pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	ev := <-r.Events()
	took := time.Since(begin)
	t.Logf("interval 10 s, server killed: %s after %s: %s", ev.State, took.Round(100*time.Microsecond), ev.Result.Detail)
	if ev.State != checks.Down || took > 3*time.Second {
		t.Errorf("event %+v after %s, want down at once", ev, took)
	}
}
