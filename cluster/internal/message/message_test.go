package message

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/cluster/internal/keyring"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
)

func samples() []*Message {
	st := record.Stamp{Key: record.State.Of("n1"), Ver: record.Version{Hi: 7 << 32, Lo: 3, Origin: "n1"}}
	return []*Message{
		{Kind: Records, From: "n1", Records: []record.Record{
			{Stamp: st, Body: []byte{0, '{', '}'}},
			{Key: record.Intent.Of("drain/node:x"), Ver: record.Version{Hi: 9, Origin: "n2"},
				Body: []byte{1}, TTL: record.TTL{Bounded: true, Left: 90 * time.Second, Estimated: true}},
		}},
		{Kind: Digest, From: "n2", Nonce: 1 << 63, Clock: time.UnixMilli(-5), Stamps: []record.Stamp{st, st}},
		{Kind: Hello, From: "n3", Nonce: 5, Sum: 1<<64 - 1},
		{Kind: Same, From: "n3", Nonce: 5, Clock: time.UnixMilli(1)},
		{Kind: Want, From: "n3", Stamps: []record.Stamp{st}},
		{Kind: Notice, From: "n3", Stamps: []record.Stamp{st}},
		{Kind: KeyChange, From: "n3", Nonce: 8, Op: keyring.Use, Key: []byte("0123456789abcdef")},
		{Kind: Ask, From: "n3", Nonce: 9, Subject: "checks", Argument: `{"of":"atm"}`},
		{Kind: Answer, From: "n3", Nonce: 9, Text: "not found", Body: []byte{wire.BodyPlain, '[', ']'}},
		{Kind: Fragment, From: "n3", Nonce: 1 << 63, Index: 2, Count: 300, Flags: flagRepeated, Body: []byte{1, 2}},
		{Kind: Receipt, From: "n3", Nonce: 1 << 63, Index: 2, Arrived: 0b110},
	}
}

var messageOptions = cmp.Options{
	cmp.AllowUnexported(Message{}, record.Record{}, record.Stamp{}, record.Key{}, record.Version{}, record.TTL{}), cmpopts.EquateEmpty(),
}

func TestMessages(t *testing.T) {
	for _, m := range samples() {
		if !m.Kind.IsKnown() {
			t.Errorf("kind %d is unknown", m.Kind)
		}
		b := m.Encode(1)
		got, err := Decode(b, 1, 1)
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(m, got, messageOptions); d != "" {
			t.Errorf("kind %d (-want +got):\n%s", m.Kind, d)
		}
		// A trailing field from a later version is ignored.
		if got, err = Decode(append(b, 1, 2, 3), 1, 1); err != nil || !cmp.Equal(m, got, messageOptions) {
			t.Errorf("kind %d with more behind it: %v", m.Kind, err)
		}
		for i := range b {
			if _, err := Decode(b[:i], 1, 1); err == nil {
				t.Errorf("kind %d cut after %d bytes was taken", m.Kind, i)
			}
		}
		if _, err := Decode(m.Encode(3), 1, 2); !errors.Is(err, ErrVersion) || err.Error() != "protocol version 3, this node understands 1 to 2" {
			t.Errorf("version 3: %v", err)
		}
	}
	if _, err := Decode(make([]byte, wire.MaxMessage+1), 1, 1); !errors.Is(err, errMessage) {
		t.Error(err)
	}
}

// Counts and lengths that exceed the input allocate nothing.
func TestCountsAreBounded(t *testing.T) {
	huge := []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1}
	for _, kind := range []Kind{Records, Want, Digest} {
		b := (&Message{Kind: kind, From: "n1"}).Encode(1)
		b = append(b[:len(b)-1], huge...)
		allocs := testing.AllocsPerRun(10, func() {
			if _, err := Decode(b, 1, 1); err == nil {
				t.Errorf("kind %d was taken", kind)
			}
		})
		if allocs > 30 {
			t.Errorf("kind %d: %v allocations", kind, allocs)
		}
	}
	for more, want := range []bool{true, false} {
		m := &Message{Kind: Want, From: "n1",
			Stamps: slices.Repeat([]record.Stamp{{Key: record.State.Of("n"), Ver: record.Version{Hi: 1, Lo: 1, Origin: "n"}}},
				wire.MaxListItems+more)}
		if _, err := Decode(m.Encode(1), 1, 1); (err == nil) != want {
			t.Errorf("%d stamps: %v", wire.MaxListItems+more, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, m := range samples() {
		f.Add(m.Encode(1))
	}
	f.Add([]byte{wireMagic, 1, 1, 0, 0xff, 0xff, 3})
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := Decode(b, 1, 2)
		if err != nil {
			return
		}
		again, err := Decode(m.Encode(1), 1, 1)
		if err != nil {
			t.Fatalf("what was read cannot be written: %v", err)
		}
		if d := cmp.Diff(m, again, messageOptions); d != "" {
			t.Fatal(d)
		}
	})
}
