package feed

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/dns/clients"
	"rhid/internal/dns/policy"
)

var discard = slog.New(slog.DiscardHandler)

// recorder is a Subscriber that rejects tables without zones, and reports its confirmations as queries.
type recorder struct {
	applied               chan Snapshot
	confirmations         uint64
	plans, latencyReports atomic.Uint64
}

func (r *recorder) Apply(s Snapshot) error {
	if len(s.Table.Zones) == 0 {
		return errors.New("no zones")
	}
	r.applied <- s
	return nil
}
func (r *recorder) Confirm()       { r.confirmations++ }
func (r *recorder) Report() Report { return Report{Counters: Counters{UDPQueries: r.confirmations}} }

func snapshotOf(zone string, locations *clients.Map) Snapshot {
	return Snapshot{Table: policy.Table{Zones: []policy.Zone{{Zone: zone}}}, Clients: locations}
}

// connectInMemory joins both ends, for use in virtual time.
func connectInMemory(t *testing.T) (*Publisher, *recorder) {
	p := &Publisher{pending: make(chan struct{}, 1)}
	r := &recorder{applied: make(chan Snapshot)}
	daemon, process := net.Pipe()
	go func() { _ = p.serve(t.Context(), daemon) }()
	go func() { _ = receive(t.Context(), process, r, discard) }()
	return p, r
}

func TestSlowSubscriberSkipsToTheLatest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, r := connectInMemory(t)
		for _, zone := range []string{"first", "skipped", "last"} {
			p.Publish(snapshotOf(zone, nil))
			synctest.Wait()
		}
		for _, want := range []string{"first", "last"} {
			if got := (<-r.applied).Table.Zones[0].Zone; got != want {
				t.Errorf("applied %s, want %s", got, want)
			}
		}
	})
}

func TestClientMapIsSentOnlyWhenChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		locations, err := clients.New([]clients.Entry{{Prefix: netip.MustParsePrefix("10.0.0.0/8"), ISP: "a"}})
		if err != nil {
			t.Fatal(err)
		}
		p, r := connectInMemory(t)
		var got []*clients.Map
		for _, sent := range []*clients.Map{locations, locations, nil} {
			p.Publish(snapshotOf("zone", sent))
			got = append(got, (<-r.applied).Clients)
		}
		if got[0].Len() != 1 || got[1] != got[0] || got[2] != nil {
			t.Errorf("received %v, want one map twice, then none", got)
		}
	})
}

func TestOnlyTheLatestSnapshotIsConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, r := connectInMemory(t)
		expect := func(generation, confirmations uint64, problem string) {
			t.Helper()
			<-time.After(2500 * time.Millisecond)
			if s := p.Status(); s.Generation != generation || s.Counters.UDPQueries != confirmations || s.Error != problem {
				t.Errorf("status %+v, want generation %d, %d confirmations, error %q", s, generation, confirmations, problem)
			}
		}
		expect(0, 0, "")
		p.Publish(snapshotOf("zone", nil))
		<-r.applied
		expect(1, 3, "")
		p.Publish(Snapshot{})
		expect(1, 3, "answer table rejected: no zones")
		p.Publish(snapshotOf("zone", nil))
		<-r.applied
		expect(3, 6, "")
	})
}

func TestFaultySubscriberIsDisconnected(t *testing.T) {
	for want, reply := range map[string][]byte{
		"timeout": nil, "decoding a report": []byte("hello\n"), "too long": bytes.Repeat([]byte(" "), maxReportSize+1),
	} {
		synctest.Test(t, func(t *testing.T) {
			daemon, process := net.Pipe()
			go func() {
				bufio.NewScanner(process).Scan()
				_, _ = process.Write(reply)
			}()
			if err := new(Publisher).serve(t.Context(), daemon); !strings.Contains(err.Error(), want) {
				t.Errorf("error %v, want %q", err, want)
			}
		})
	}
}

func TestRestartedSubscriberGetsTheSnapshot(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	p, err := Listen(path, discard)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	waitFor := func(connected bool, generation uint64) {
		t.Helper()
		for s := p.Status(); s.Connected != connected || s.Generation != generation; s = p.Status() {
			select {
			case <-p.changed:
			case <-time.After(time.Minute):
				t.Fatalf("status %+v, want connected %t, generation %d", s, connected, generation)
			}
		}
	}
	p.Publish(snapshotOf("zone", nil))
	for range 2 {
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { Subscribe(ctx, path, &recorder{applied: make(chan Snapshot, 8)}, discard) })
		waitFor(true, 1)
		stop()
		running.Wait()
		waitFor(false, 0)
	}
}
