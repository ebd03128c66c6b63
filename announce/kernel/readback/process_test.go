package readback

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var vip = netip.MustParsePrefix("10.255.0.20/32")

// daemon is a fake ospfd.
type daemon struct {
	mu          sync.Mutex
	has         bool
	adjacencies string        // its neighbours; "" means one that has acknowledged everything
	frozen      chan struct{} // responses block until it is closed
	delay       time.Duration // how long it takes to list its database
	refuses     error
	question    int
	inspect     func(*Instance, *conn) error
}

func (d *daemon) dial(context.Context) (net.Conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.refuses != nil {
		return nil, d.refuses
	}
	ours, theirs := net.Pipe()
	go d.serve(theirs)
	return ours, nil
}

func (d *daemon) serve(c net.Conn) {
	defer c.Close()
	r := bufio.NewReader(c)
	for {
		question, err := r.ReadString(0)
		if err != nil {
			return
		}
		if strings.Contains(question, "neighbor") {
			d.mu.Lock()
			adjacencies := cmp.Or(d.adjacencies, neighbours(0))
			d.mu.Unlock()
			if _, err := c.Write([]byte(adjacencies + "\x00\x00\x00\x00")); err != nil {
				return
			}
			continue
		}
		d.mu.Lock()
		d.question++
		frozen := d.frozen
		delay := d.delay
		d.mu.Unlock()
		<-time.After(delay)
		if frozen != nil {
			<-frozen
		}
		d.mu.Lock()
		reply := "{}"
		if d.has {
			reply = ospfdReply
		}
		if d.has && strings.Contains(question, "nssa-external") {
			reply = "LS age: 11\nLink State ID: 10.255.0.20\nNetwork Mask: /32\n"
		}
		d.mu.Unlock()
		if _, err := c.Write([]byte(reply + "\x00\x00\x00\x00")); err != nil {
			return
		}
	}
}

// neighbours returns ospfd's response for neighbours with the given numbers of unacknowledged LSAs.
func neighbours(unacked ...int) string {
	var all []string
	for _, n := range unacked {
		all = append(all, fmt.Sprintf(`{"nbrState":"Full\/-","optionsCounter":2,"linkStateRetransmissionListCounter":%d}`, n))
	}
	return `{"neighbors":{"10.2.0.1":[` + strings.Join(all, ",") + `]}}`
}

func (d *daemon) set(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

// countQueries returns the number of queries during a period.
func (d *daemon) countQueries(during time.Duration) int {
	synctest.Wait()
	d.mu.Lock()
	before := d.question
	d.mu.Unlock()
	synctest.Sleep(during)
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.question - before
}

// startReadback runs a Readback of one daemon in virtual time.
func startReadback(t *testing.T, d *daemon) (*Readback, func() Answer) {
	t.Helper()
	r := New(Settings{From: []string{FRR}, Interval: time.Second, FRRDirectory: "/nowhere"}, slog.New(slog.DiscardHandler))
	frr := r.Daemons[0]
	frr.processes = frr.processes[:1]
	r.processes = frr.processes
	frr.processes[0].dial = d.dial
	frr.processes[0].inspect = d.inspect
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		d.set(func() {
			if d.frozen != nil {
				close(d.frozen)
			}
		})
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	return r, func() Answer {
		synctest.Wait()
		return frr.Answer(vip)
	}
}

func heard(r *Readback) bool {
	synctest.Wait()
	select {
	case <-r.Changes():
		return true
	default:
		return false
	}
}

func TestPollsFastWhileChangeIsPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &daemon{}
		r, answer := startReadback(t, d)
		if a := answer(); a.Has || a.Asked.IsZero() || a.Fault != "" {
			t.Fatalf("at first: %+v", a)
		}
		if n := d.countQueries(10 * time.Second); n != 10 {
			t.Errorf("at rest: asked %d times in 10 s, want 10", n)
		}
		heard(r)
		changed := time.Now()
		r.Expect(vip, true)
		if !heard(r) || answer().Asked.Before(changed) {
			t.Error("not asked at once after a change")
		}
		if n := d.countQueries(fastPollPeriod); n < 50 || n > 70 {
			t.Errorf("after a change: asked %d times in %v", n, fastPollPeriod)
		}
		if n := d.countQueries(10 * time.Second); n < 38 || n > 42 {
			t.Errorf("while lost: asked %d times in 10 s, want some 40", n)
		}
		d.set(func() { d.has = true })
		<-time.After(pendingPollInterval)
		if !heard(r) || !answer().Has {
			t.Errorf("the change was not heard: %+v", answer())
		}
		d.countQueries(time.Second)
		if n := d.countQueries(10 * time.Second); n != 10 {
			t.Errorf("at rest again: asked %d times in 10 s, want 10", n)
		}
	})
}

func TestUnresponsiveDaemon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &daemon{has: true}
		r, answer := startReadback(t, d)
		answer()
		frozen := time.Now()
		d.set(func() { d.frozen = make(chan struct{}) })
		r.Expect(vip, false)
		synctest.Wait()
		heard(r)
		<-time.After(responseTimeout)
		a := answer()
		if want := "ospfd does not answer since " + formatClock(frozen); !heard(r) || a.Fault != want || a.Gone || !a.Has {
			t.Errorf("frozen: %+v, want fault %q", a, want)
		}
		if n := d.countQueries(30 * time.Second); n != 0 {
			t.Errorf("frozen: asked again %d times", n)
		}
		if heard(r) || answer() != a {
			t.Errorf("frozen, later: %+v, want %+v", answer(), a)
		}
		d.set(func() {
			close(d.frozen)
			d.frozen = nil
			d.has = false
		})
		if a := answer(); !heard(r) || a.Fault != "" || a.Has || a.Asked.Before(frozen) {
			t.Errorf("as it goes on: %+v", a)
		}
		// The 30 s stall must not count as query cost, or the next query would be minutes away.
		if n := d.countQueries(minPauseRatio * responseTimeout); n == 0 {
			t.Errorf("not asked again within %v", minPauseRatio*responseTimeout)
		}
		if n := d.countQueries(10 * time.Second); n != 10 {
			t.Errorf("at rest again: asked %d times in 10 s, want 10", n)
		}
	})
}

// Acknowledgements are tracked while a route is announced and withdrawn, and neighbours come and go.
func TestAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &daemon{}
		r, answer := startReadback(t, d)
		answer()
		for _, step := range []struct {
			name        string
			has         bool
			adjacencies string
			full        int
			ack         Ack
			lone        bool
		}{
			{"sent", true, neighbours(1), 1, Unacked, false},
			{"acknowledged", true, neighbours(0), 1, Acked, false},
			{"another LSA is under way", true, neighbours(1), 1, Acked, false},
			{"withdrawn", false, neighbours(2), 1, Unacked, false},
			{"the withdraw acknowledged", false, neighbours(0), 1, Acked, false},
			{"sent again", true, neighbours(1), 1, Unacked, false},
			{"in an NSSA", true, strings.Replace(neighbours(1), `"optionsCounter":2`, `"optionsCounter":8`, 1), 1, Unacked, false},
			{"in a stub area by now", true, strings.Replace(neighbours(0), `"optionsCounter":2`, `"optionsCounter":0`, 1), 0, Unacked, true},
			{"the neighbour is gone", true, "{}", 0, Unacked, true},
			{"it is back, and not in Full", true, strings.Replace(neighbours(0), "Full", "Exchange", 1), 0, Unacked, true},
			{"it is back", true, neighbours(0), 1, Acked, false},
			{"another one, which acknowledges nothing", true, neighbours(0, 9), 2, Acked, false},
			{"and now alone", true, neighbours(9), 1, Unacked, false},
			{"gone, and the route too", false, "{}", 0, Unacked, true}, // the neighbour missed the withdrawal
		} {
			<-time.After(700 * time.Millisecond) // avoid coinciding with a query
			d.set(func() {
				d.has = step.has
				d.adjacencies = step.adjacencies
			})
			r.Expect(vip, step.has)
			if a := answer(); a.Has != step.has || a.Full != step.full || a.Ack != step.ack {
				t.Errorf("%s: %+v", step.name, a)
			}
			if alone := r.Alone(); (len(alone) == 1) != step.lone || (step.lone && (alone[0].Name != "ospfd" || !alone[0].Affects(vip))) {
				t.Errorf("%s: alone: %+v", step.name, alone)
			}
		}
		<-time.After(deadInterval + pendingPollInterval)
		if a := answer(); a.Ack != Acked {
			t.Errorf("after the dead interval: %+v", a)
		}
	})
}

// A neighbour's retransmission list may never drain, on a busy network or because it rejects one LSA. Any
// acknowledgement may then be for the route.
func TestRetransmissionListNeverDrains(t *testing.T) {
	for _, tt := range []struct {
		name  string
		later int // unacknowledged LSAs one second after the announcement
		want  Ack
	}{
		{"it acknowledges nothing", 3, Unacked},
		{"more is left", 4, Unacked},
		{"it acknowledges something", 2, Presumed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := &daemon{adjacencies: neighbours(2)}
				r, answer := startReadback(t, d)
				answer()
				d.set(func() {
					d.has = true
					d.adjacencies = neighbours(3)
				})
				r.Expect(vip, true)
				answer()
				<-time.After(time.Second)
				d.set(func() { d.adjacencies = neighbours(tt.later) })
				<-time.After(retransmitAckTime - time.Second - pendingPollInterval)
				if a := answer(); a.Ack != Unacked {
					t.Errorf("before it was sent again: %+v", a)
				}
				<-time.After(2 * pendingPollInterval)
				if a := answer(); a.Ack != tt.want {
					t.Errorf("after that: %+v, want %v", a, tt.want)
				}
				d.set(func() { d.adjacencies = neighbours(0) })
				<-time.After(time.Second)
				if a := answer(); a.Ack != Acked {
					t.Errorf("nothing is left: %+v", a)
				}
			})
		})
	}
}

func TestDaemonNotListening(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &daemon{refuses: &net.OpError{Op: "dial", Err: errors.New("connection refused")}}
		r, answer := startReadback(t, d)
		a := answer()
		if !heard(r) || !a.Gone || !strings.HasPrefix(a.Fault, "ospfd has been unreachable since ") ||
			!strings.HasSuffix(a.Fault, ": connection refused") {
			t.Errorf("refused: %+v", a)
		}
		d.set(func() { d.refuses = nil })
		<-time.After(redial)
		if a := answer(); !heard(r) || a.Fault != "" || a.Asked.IsZero() {
			t.Errorf("later: %+v", a)
		}
	})
}

// Queries occupy at most a tenth of a slow daemon's time.
func TestSlowDaemon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 400 * time.Millisecond
		d := &daemon{delay: delay}
		startReadback(t, d)
		<-time.After(5 * time.Second)
		if n := d.countQueries(110 * delay); n != 10 {
			t.Errorf("asked %d times in the time of 110 answers, want 10", n)
		}
	})
}

func TestOneSlowAnswerDoesNotHideAnAcknowledgement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 400 * time.Millisecond
		d := &daemon{}
		r, answer := startReadback(t, d)
		<-time.After(3500 * time.Millisecond) // between two polls at rest
		d.set(func() {
			d.has = true
			d.adjacencies = neighbours(1)
			d.delay = delay
		})
		r.Expect(vip, true)
		<-time.After(delay)
		if a := answer(); !a.Has || a.Ack != Unacked {
			t.Fatalf("the slow answer: %+v, want an unacknowledged route", a)
		}
		d.set(func() {
			d.adjacencies = neighbours(0)
			d.delay = 0
		})
		<-time.After(fastPollInterval)
		if a := answer(); a.Ack != Acked {
			t.Errorf("one poll later: %+v, want an acknowledged route", a)
		}
	})
}

func TestSettings(t *testing.T) {
	good := Settings{From: []string{FRR, BIRD}, Interval: time.Second}
	if good.Equal(Settings{From: []string{FRR}, Interval: time.Second}) ||
		!good.Equal(Settings{From: []string{FRR, BIRD}, Interval: time.Second}) {
		t.Error("Equal")
	}
}
