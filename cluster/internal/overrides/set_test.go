package overrides

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/record"
	"rhid/internal/sys/state"
)

func newSet(self string) *Set {
	queue := events.NewQueue(time.Now)
	store := record.NewStore(self)
	s := NewSet(self, time.Now, store, identity.NewRegistry(self, identity.Keys{}, queue), queue)
	s.Spread = func(r record.Record, value any, from string, now time.Time) {
		if store.Merge(r, value, from, now) {
			s.Merged(store.Entries[r.Key], from, now)
		}
	}
	return s
}

func drain(subject string) *Body { return &Body{Kind: "drain", Subject: subject} }

func TestIntentsAreBounded(t *testing.T) {
	s := newSet("n0")
	for i := range maxIntents {
		b := drain("node:" + strconv.Itoa(i))
		s.Spread(record.Record{Key: Key(b.Kind, b.Subject)}, b, "n0", time.Now())
	}
	if err := s.Add(drain("one too many"), 0); !errors.Is(err, ErrFull) {
		t.Errorf("one too many: %v", err)
	}
	cleared := drain("node:7")
	cleared.Cleared = true
	if err := errors.Join(s.Add(cleared, 0), s.Add(drain("in its place"), 0)); err != nil {
		t.Fatal(err)
	}
	if n := len(s.Active(time.Now())); n != maxIntents {
		t.Errorf("%d intents, want %d", n, maxIntents)
	}
}

func TestIntentExpiresAcrossARestart(t *testing.T) {
	disk := Disk{state.NewDir(t.TempDir())}
	synctest.Test(t, func(t *testing.T) {
		before := newSet("n0")
		b := drain("node:n1")
		b.For = time.Hour
		if err := before.Add(b, b.For); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(disk.Save(File{Saved: time.Now()}, before.ToSave(time.Now())), disk.Flush()); err != nil {
			t.Fatal(err)
		}
		<-time.After(40 * time.Minute)
		after := newSet("n0")
		after.Restore(disk.Load(time.Now()), nil)
		if got := after.Active(time.Now()); len(got) != 1 || got[0].Left != 20*time.Minute {
			t.Fatalf("after the restart: %+v", got)
		}
		<-time.After(20 * time.Minute)
		if got := after.Active(time.Now()); got != nil {
			t.Errorf("after its hour: %+v", got)
		}
	})
}
