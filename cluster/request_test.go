package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rhid/cluster/internal/message"
	"rhid/cluster/internal/wire"
	"rhid/cluster/memnet"
)

// answering sets Settings.Answer.
func answering(f func(ctx context.Context, from, subject, argument string) ([]byte, error)) func(*Settings) {
	return func(s *Settings) { s.Answer = f }
}

// sized answers with the requested number of bytes.
func sized(_ context.Context, from, subject, argument string) ([]byte, error) {
	var n int
	if _, err := fmt.Sscan(argument, &n); err != nil {
		return nil, fmt.Errorf("%s asks about %s, which is unknown", from, subject)
	}
	return []byte(`"` + strings.Repeat("0123456789 10.9.1.1:9100 HTTP 200 ", n/30+1)[:n-2] + `"`), nil
}

// pendingRequests counts a node's outbound and inbound requests in progress.
func pendingRequests(m *member) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.requests.pending) + m.requests.answering
}

func TestAsk(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		list := w.whole(answering(sized))
		for _, tt := range []struct {
			name, argument string
			size           int
			err            string
		}{
			{"small", "20", 20, ""},
			{"more than a packet", "100000", 100000, ""},
			{"all that a body may have", fmt.Sprint(wire.MaxUnpacked), wire.MaxUnpacked, ""},
			{"more than that", fmt.Sprint(wire.MaxUnpacked + 1), 0, "n2 answers: an answer of 4194305 bytes: a body that is neither"},
			{"unknown", "checks", 0, "n2 answers: n0 asks about size, which is unknown"},
			{"too long to ask", strings.Repeat("1", MaxArgument+1), 0, "a question has at most 255 bytes of subject and 4096 of argument"},
		} {
			began := time.Now()
			text, err := list[0].Ask(w.t.Context(), "n2", "size", tt.argument)
			took := time.Since(began)
			t.Logf("%s: %d bytes after %s", tt.name, len(text), took)
			if len(text) != tt.size || (err == nil) != (tt.err == "") ||
				(err != nil && !strings.Contains(err.Error(), tt.err)) || errors.Is(err, ErrUnanswered) {
				t.Errorf("%s: %d bytes, %v; want %d, %q", tt.name, len(text), err, tt.size, tt.err)
			}
			if took > 100*time.Millisecond {
				t.Errorf("%s: after %s", tt.name, took)
			}
		}
		synctest.Wait()
		for _, m := range list {
			if p, n := m.problemSummary(), pendingRequests(m); p != "" || n > 0 {
				t.Errorf("%s: %d questions are left; %s", m.name, n, p)
			}
		}
	})
}

// The error for an unanswered request describes the node's status.
func TestUnanswered(t *testing.T) {
	never := func(ctx context.Context, _, _, _ string) ([]byte, error) {
		<-ctx.Done()
		<-time.After(time.Second) // overruns the deadline
		return nil, ctx.Err()
	}
	for _, tt := range []struct {
		name   string
		n2     func(*Settings)
		before func(w *world, list []*member)
		ask    string
		want   string
		after  time.Duration
	}{
		{
			name: "dead", n2: answering(sized), ask: "n2", want: "n2 does not answer: it is dead since 2000-01-01T00:0",
			before: func(w *world, list []*member) {
				list[2].kill()
				w.within(2*time.Second, "n2 is dead", func() bool { return list[0].see("n2").Liveness == Dead })
				w.pass(8 * time.Second)
			},
		},
		{
			name: "dead, and nobody has noticed yet", n2: answering(sized), ask: "n2",
			want: "n2 does not answer: it is dead since", after: time.Second,
			before: func(_ *world, list []*member) { list[2].kill() },
		},
		{
			name: "left", n2: answering(sized), ask: "n2", want: "n2 does not answer: it left at 2000-01-01T00:00:03Z, 0s ago: upgrade",
			before: func(w *world, list []*member) {
				w.must(list[2].Leave(w.t.Context(), "upgrade"))
				list[2].kill()
				w.within(time.Second, "n2 has left", func() bool { return list[0].see("n2").Liveness == Left })
			},
		},
		{name: "not seen yet", n2: answering(sized), ask: "n3", want: "n3 does not answer: it was not seen since this node started: " +
			"failed to join 10.0.0.4:7946: dial 10.0.0.4:7946: connection refused"},
		{name: "not configured", n2: answering(sized), ask: "n9", want: "n9 does not answer: it is not another node of this cluster"},
		{name: "itself", n2: answering(sized), ask: "n0", want: "n0 does not answer: it is not another node of this cluster"},
		{name: "hung", n2: answering(never), ask: "n2", want: "n2 does not answer: asked 3s ago, last heard ", after: askTimeout},
		{
			name: "no connection", n2: answering(sized), ask: "n2", want: "ago, dial 10.0.0.3:7946: i/o timeout", after: askTimeout,
			before: func(w *world, _ []*member) {
				from, to := w.nodes[2].Address, w.nodes[0].Address
				w.net.Set(from, to, memnet.Path{CutStreams: true})
			},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inWorld(t, 4, func(w *world) {
				list := []*member{w.start("n0"), w.start("n1"), w.start("n2", tt.n2)}
				w.within(4*time.Second, "three are settled", all(list, settled))
				w.ready(list)
				if tt.before != nil {
					tt.before(w, list)
				}
				began := time.Now()
				_, err := list[0].Ask(w.t.Context(), tt.ask, "size", "20")
				if !errors.Is(err, ErrUnanswered) || !strings.Contains(err.Error(), tt.want) {
					t.Errorf("error %v, want %q", err, tt.want)
				}
				t.Log(err)
				if took := time.Since(began); took > tt.after || (tt.after == askTimeout && took < askTimeout) {
					t.Errorf("after %s, want %s", took, tt.after)
				}
			})
		})
	}
}

// Slow requests are limited in number and block nothing else.
func TestConcurrentRequestsAreLimited(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		goOn := make(chan struct{})
		slow := func(ctx context.Context, from, _, _ string) ([]byte, error) {
			select {
			case <-goOn:
			case <-ctx.Done():
			}
			return []byte(`"` + from + `"`), nil
		}
		list := w.whole(answering(slow))
		var wg sync.WaitGroup
		for i := range maxAnswering {
			wg.Go(func() {
				text, err := list[i%2].Ask(w.t.Context(), "n2", "who", "")
				if want := `"` + list[i%2].name + `"`; err != nil || string(text) != want {
					t.Errorf("answer %s, %v; want %s", text, err, want)
				}
			})
		}
		w.within(time.Second, "all are being answered", func() bool { return pendingRequests(list[2]) == maxAnswering })
		_, err := list[0].Ask(w.t.Context(), "n2", "who", "")
		if err == nil || !strings.Contains(err.Error(), "n2 answers: it answers 4 other questions at this moment, ask again") {
			t.Errorf("one more: %v", err)
		}
		w.publish(list[2], 7)
		if took := w.within(time.Second, "a change is there",
			all(list, func(m *member) bool { return m.see("n2").State.Load == 7 })); took > 50*time.Millisecond {
			t.Errorf("a change took %s meanwhile", took)
		}
		close(goOn)
		wg.Wait()
		w.within(time.Second, "room again", func() bool { return pendingRequests(list[2]) == 0 })
		if text, err := list[1].Ask(w.t.Context(), "n2", "who", ""); string(text) != `"n1"` {
			t.Errorf("afterwards: %s, %v", text, err)
		}
	})
}

// Covers answers that are unsolicited, from the wrong node or malformed, and message kinds of later versions.
func TestUnexpectedAnswers(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		list := []*member{w.start("n0"), w.start("n1"), w.start("n2", answering(func(ctx context.Context, _, _, _ string) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}))}
		w.ready(list)
		hear := func(m *message.Message) { list[0].inbox <- inbound{bytes: m.Encode(1), queuedAt: time.Now()} }
		ask := func() chan error {
			done := make(chan error, 1)
			go func() {
				_, err := list[0].Ask(w.t.Context(), "n2", "who", "")
				done <- err
			}()
			synctest.Wait()
			return done
		}
		pending := func() (id uint64) {
			list[0].mu.Lock()
			defer list[0].mu.Unlock()
			for id = range list[0].requests.pending {
			}
			return id
		}
		hear(&message.Message{Kind: message.Answer, From: "n2", Nonce: 5, Body: []byte("?")})
		done := ask()
		hear(&message.Message{Kind: message.Answer, From: "n1", Nonce: pending(), Text: "I am not n2"})
		hear(&message.Message{Kind: message.Answer, From: "n2", Nonce: pending() + 1, Text: "of another question"})
		hear(&message.Message{Kind: message.Kind(99), From: "n2"})
		synctest.Wait()
		if len(done) > 0 {
			t.Errorf("it was taken: %v", <-done)
		}
		for range 3 { // only one is expected
			hear(&message.Message{Kind: message.Answer, From: "n2", Nonce: pending(), Body: []byte{wire.BodyDeflate, 0xff, 0xff}})
		}
		if err := <-done; err == nil || !strings.Contains(err.Error(), "the answer of n2: inflate a body") {
			t.Errorf("a body that cannot be read: %v", err)
		}
		w.pass(time.Second)
		if p := list[0].problemSummary(); p != "" {
			t.Errorf("problems:\n%s", p)
		}
	})
}
