package cluster

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster/memnet"
)

// During a key rotation, no node is declared dead and every state change arrives.
func TestRotateKey(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		w.keys = append(w.keys, []byte("a second key....")) // two to be removed, of two sizes
		saved := map[string][][]byte{}
		var mu sync.Mutex
		list := w.startAll(func(s *Settings) {
			name := s.Self
			s.SaveKeys = func(keys [][]byte) error {
				mu.Lock()
				defer mu.Unlock()
				saved[name] = keys
				return nil
			}
		})
		w.ready(list)
		key := GenerateKey()
		done := make(chan error, 1)
		go func() { done <- list[1].RotateKey(w.t.Context(), key) }()
		for i := range 40 {
			w.publish(list[i%4], 10+i)
			w.within(gossipTimeout, "changes arrive", all(list, func(m *member) bool { return m.see(w.nodes[i%4].Name).State.Load == 10+i }))
		}
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		w.pass(10 * time.Second)
		for _, m := range list {
			if got := m.GossipKeys(); len(got) != 1 || !bytes.Equal(got[0], key) {
				t.Errorf("%s: %d keys", m.name, len(got))
			}
			if d := cmp.Diff([][]byte{key}, saved[m.name]); d != "" {
				t.Errorf("%s kept:\n%s", m.name, d)
			}
			if p := m.gone() + m.problemSummary(); p != "" {
				t.Errorf("%s:\n%s", m.name, p)
			}
		}
	})
}

// The nodes far from each other are near the one that rotates the key, so its steps overtake their messages.
func TestRotateKeyWaitsForSlowMessages(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		list := w.whole()
		w.net.Set(w.nodes[1].Address, w.nodes[2].Address, memnet.Path{Delay: 45 * time.Millisecond})
		done := make(chan error, 1)
		go func() { done <- list[0].RotateKey(w.t.Context(), GenerateKey()) }()
		for load := 1; len(done) == 0; load++ {
			w.publish(list[1], load)
			w.pass(5 * time.Millisecond)
		}
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		w.pass(time.Second)
		if problems := list[2].problemSummary(); problems != "" {
			t.Error(problems)
		}
	})
}

func TestRotateKeyRefused(t *testing.T) {
	key := []byte("0123456789012345")
	for _, tt := range []struct {
		name string
		make func(w *world) *member
		want string
	}{
		{"no keys", func(w *world) *member {
			w.keys = nil
			list := w.whole(func(s *Settings) { s.Insecure = true })
			return list[0]
		}, "not encrypted"},
		{"one is away", func(w *world) *member {
			list := w.whole()
			list[2].kill()
			w.pass(2 * time.Second)
			return list[0]
		}, "nodes unreachable: n2"},
		{"one cannot save", func(w *world) *member {
			list := w.startAll(func(s *Settings) {
				if s.Self == "n2" {
					s.SaveKeys = func([][]byte) error { return errors.New("disk full") }
				}
			})
			w.ready(list)
			return list[0]
		}, "nothing was changed: make ready for key " + KeyID(key) + " on n2: save the keys: disk full"},
		{"one does not answer", func(w *world) *member {
			list := w.startAll(func(s *Settings) {
				s.Detection = "wan"
				s.SettleTimeout = time.Second
			})
			w.ready(list)
			list[2].kill()
			return list[0]
		}, "nothing was changed: make ready for key " + KeyID(key) + " on n2: no answer"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				m := tt.make(w)
				ctx, cancel := context.WithTimeout(w.t.Context(), 4*time.Second)
				defer cancel()
				err := m.RotateKey(ctx, key)
				if err == nil || !strings.Contains(err.Error(), tt.want) {
					t.Errorf("error %v, want %q", err, tt.want)
				}
				w.publish(m, 9)
				w.within(gossipTimeout, "the cluster goes on", func() bool { return w.live["n1"].see("n0").State.Load == 9 })
			})
		})
	}
}

// An interrupted rotation is reported, and can be completed from another node with another key. One that fails
// before the new key is used is rolled back.
func TestInterruptedRotationCanBeCompleted(t *testing.T) {
	for _, tt := range []struct {
		name  string
		saves int // saves that succeed on n2
		keys  int // expected keys on n1
	}{
		{"before the key is used", 1, 1},
		{"before the old one is removed", 2, 2},
		{"while it is removed", 3, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				left := tt.saves
				list := w.startAll(func(s *Settings) {
					if s.Self == "n2" {
						s.SaveKeys = func([][]byte) error {
							if left--; left < 0 {
								return errors.New("disk full")
							}
							return nil
						}
					}
				})
				w.ready(list)
				if err := list[0].RotateKey(w.t.Context(), []byte("a first new key.")); err == nil {
					t.Error("a node could not save, and nobody says so")
				}
				w.pass(2 * time.Second)
				if n := len(list[1].GossipKeys()); n != tt.keys {
					t.Errorf("n1 has %d keys", n)
				}
				half := slices.ContainsFunc(list, func(m *member) bool { return len(m.GossipKeys()) > 1 })
				if told := strings.Contains(list[0].problemSummary()+list[1].problemSummary()+list[2].problemSummary(), "keys-half-way"); told != half {
					t.Errorf("half-way %t, told %t", half, told)
				}
				left = 100
				key := []byte("another new key.")
				w.must(list[1].RotateKey(w.t.Context(), key))
				w.pass(2 * time.Second)
				for _, m := range list {
					if got := m.GossipKeys(); len(got) != 1 || !bytes.Equal(got[0], key) || m.problemSummary() != "" {
						t.Errorf("%s: %d keys\n%s", m.name, len(got), m.problemSummary())
					}
				}
			})
		})
	}
}

func TestLoadKeys(t *testing.T) {
	enc := base64.StdEncoding.EncodeToString
	a, b := []byte("0123456789abcdef"), []byte("0123456789abcdef0123456789abcdef")
	for _, tt := range []struct {
		name, text string
		want       [][]byte
		err        string
	}{
		{name: "two", text: "# first\n" + enc(b) + "  # since May\n\n\t" + enc(a) + "\n", want: [][]byte{b, a}},
		{name: "no newline", text: enc(a), want: [][]byte{a}},
		{name: "carriage returns", text: enc(a) + "\r\n" + enc(b) + "\r\n", want: [][]byte{a, b}},
		{name: "empty", text: "# nothing\n", err: "FILE: no key in it"},
		{name: "all wrong", text: "secret!\n" + enc([]byte("short")) + "\n" + enc(a) + "\n" + enc(a) + "\n",
			err: "FILE:1: not base64\nFILE:2: a key of 5 bytes, must be 16, 24 or 32\nFILE:4: the same key as in line 3"},
		{name: "long line", text: strings.Repeat("A", 70000), err: "FILE:1: a key of 52500 bytes, must be 16, 24 or 32"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "keys")
			if err := os.WriteFile(path, []byte(tt.text), 0o600); err != nil {
				t.Fatal(err)
			}
			got, err := LoadKeys(path)
			text := ""
			if err != nil {
				text = strings.ReplaceAll(err.Error(), path, "FILE")
			}
			if text != tt.err {
				t.Errorf("error %q, want %q", text, tt.err)
			}
			if d := cmp.Diff(tt.want, got); d != "" {
				t.Error(d)
			}
		})
	}
	if _, err := LoadKeys(filepath.Join(t.TempDir(), "none")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("no file: %v", err)
	}
}

func TestWriteKeys(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	a := GenerateKey()
	for _, mode := range []os.FileMode{0o600, 0o400} {
		if err := WriteKeys(path, [][]byte{a, []byte("0123456789abcdef")}); err != nil {
			t.Fatal(err)
		}
		got, err := LoadKeys(path)
		if err != nil || len(got) != 2 || !bytes.Equal(got[0], a) {
			t.Errorf("read back %d keys, %v", len(got), err)
		}
		if fi, err := os.Stat(path); err != nil || fi.Mode().Perm() != mode {
			t.Errorf("mode %v, %v; want %v", fi.Mode(), err, mode)
		}
		if err := os.Chmod(path, 0o400); err != nil {
			t.Fatal(err)
		}
	}
	if err := WriteKeys(filepath.Join(path, "x"), nil); err == nil {
		t.Error("written below a file")
	}
}

// After a leak, operators install the new key on each node, because a holder of the old key could read it on the
// wire. No node is declared dead meanwhile.
func TestPreinstalledKeyIsNeverSent(t *testing.T) {
	key := []byte("carried by hand.")
	inWorld(t, 3, func(w *world) {
		list := w.whole(withKeys(t))
		for _, m := range list[:2] {
			w.must(m.AddKey(key))
		}
		err := list[0].RotateKey(w.t.Context(), key)
		if err == nil || !strings.Contains(err.Error(), "nothing was changed: find key "+KeyID(key)+" on n2: it was not given this key") {
			t.Errorf("n2 lacks it: %v", err)
		}
		if n := len(list[2].GossipKeys()); n != 1 {
			t.Errorf("n2 was sent the key: it has %d", n)
		}
		w.must(list[2].AddKey(key))
		w.must(list[0].RotateKey(w.t.Context(), key))
		w.pass(10 * time.Second)
		for _, m := range list {
			if got := m.GossipKeys(); len(got) != 1 || !bytes.Equal(got[0], key) || m.problemSummary() != "" || !settled(m) {
				t.Errorf("%s: %d keys\n%s", m.name, len(got), m.problemSummary())
			}
		}
	})
}
