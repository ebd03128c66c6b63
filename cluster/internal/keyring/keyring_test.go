package keyring

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Keys can be removed while the keyring is being read.
func TestKeyRemovalDuringReads(t *testing.T) {
	k := func(names string) (keys [][]byte) {
		for _, c := range names {
			keys = append(keys, bytes.Repeat([]byte{byte(c)}, 16))
		}
		return keys
	}
	for want, steps := range map[string]string{"abcde": "+e", "cabd": "=c", "abd": "-c", "abc": "-d", "bacd": "=b",
		"b": "=b !b", "abcd": "+c -x", "": "-a"} {
		ring, err := NewRing(k("abcd"), nil)
		if err != nil {
			t.Fatal(err)
		}
		r := ring.Memberlist
		held := r.GetKeys()
		for step := range strings.FieldsSeq(steps) {
			op := map[byte]Op{'+': Add, '=': Use, '-': Remove, '!': KeepOnly}[step[0]]
			var next [][]byte
			if next, err = op.Apply(r.GetKeys(), op.Argument(k(step[1:])[0])); err == nil {
				err = Install(r, next)
			}
		}
		if d := cmp.Diff(k("abcd"), held); d != "" {
			t.Errorf("%s: the slice of a reader changed:\n%s", steps, d)
		}
		if want == "" != (err != nil) || (want != "" && !cmp.Equal(k(want), r.GetKeys())) {
			t.Errorf("%s: %q, %v", steps, r.GetKeys(), err)
		}
	}
}

func TestRingIsBounded(t *testing.T) {
	var keys [][]byte
	for i := range byte(MaxKeys) {
		keys = append(keys, bytes.Repeat([]byte{i}, 16))
	}
	if _, err := Add.Apply(keys[1:], keys[0]); err != nil {
		t.Error(err)
	}
	if _, err := Add.Apply(keys, []byte("one key too many")); err == nil {
		t.Errorf("%d keys were taken", MaxKeys+1)
	}
}

func FuzzKeys(f *testing.F) {
	f.Add([]byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"))
	f.Add([]byte("# c\n\nx\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		keys, err := Parse("f", string(b))
		if (err == nil) != (len(keys) > 0) {
			t.Fatalf("%d keys and %v", len(keys), err)
		}
		if err == nil {
			if _, err := NewRing(keys, nil); err != nil {
				t.Fatal(err)
			}
		}
	})
}
