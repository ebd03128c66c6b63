package identity

import (
	"slices"
	"testing"

	"rhid/cluster/internal/record"
)

// Node metadata can be decoded, including that of other versions.
func TestMeta(t *testing.T) {
	id := newKeys(1)
	m := Meta{Low: 1, High: 2, Incarnation: 1<<64 - 1}
	plain := new(Keys).SignMeta("n1", m)
	full := id.SignMeta("n1", m)
	unsigned := m
	signed := m
	unsigned.signed = len(plain) - 1
	signed.Key = id.Public()
	signed.signed = len(full) - 65
	signed.signature = string(full[len(full)-64:])
	if len(full) > 112 {
		t.Errorf("%d bytes: %x", len(full), full)
	}
	for _, tt := range []struct {
		name string
		b    []byte
		want Meta
		ok   bool
	}{
		{"without a key", plain, unsigned, true},
		{"signed", full, signed, true},
		{"with more behind it", append(slices.Clone(full), 1, 2), signed, true},
		{"with half a key", full[:30], Meta{}, false},
		{"cut", full[:8], Meta{}, false},
		{"of something else", []byte("X123456"), Meta{}, false},
		{"versions the wrong way round", []byte{metaMagic, 2, 1, 0, 0, 0}, Meta{}, false},
	} {
		if got, ok := ParseMeta(tt.b); got != tt.want || ok != tt.ok {
			t.Errorf("%s: %+v, %t", tt.name, got, ok)
		}
	}
}

func FuzzMeta(f *testing.F) {
	id := newKeys(1)
	f.Add(new(Keys).SignMeta("n1", Meta{Low: 1, High: 2, Incarnation: 7 << record.StartCountShift}))
	f.Add(id.SignMeta("n1", Meta{Low: 1, High: 1, Incarnation: 5}))
	f.Fuzz(func(t *testing.T, b []byte) {
		m, ok := ParseMeta(b)
		if !ok {
			return
		}
		again, ok := ParseMeta(id.SignMeta("n1", m))
		if !ok || again.Low != m.Low || again.High != m.High || again.Incarnation != m.Incarnation || again.signed > 112-65 {
			t.Fatalf("%+v became %+v", m, again)
		}
	})
}
