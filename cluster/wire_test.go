package cluster

import (
	"net/netip"
	"strings"
	"testing"

	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
)

// Parsing any body terminates, and an accepted body is within the limits.
func FuzzBody(f *testing.F) {
	for _, text := range []string{
		`{}`, `{"load":1,"services":{"atm":{"readiness":"ready","since":"2026-01-02T03:04:05Z"}}}`,
		`{"sees":["a"],"certainty":"settled"}`, `{"kind":"drain","subject":"x","for":5}`,
		`{"services":{"` + strings.Repeat("x", 600) + `":{}}}`,
	} {
		b, err := wire.Pack([]byte(text))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint8(1), b)
		f.Add(uint8(3), b)
	}
	f.Fuzz(func(t *testing.T, kind uint8, b []byte) {
		r := &record.Record{Key: record.Kind(kind%4 + 1).Of("drain/x"), Body: b}
		text, err := wire.Unpack(b)
		if err != nil {
			return
		}
		if len(text) > wire.MaxUnpacked {
			t.Fatalf("%d bytes became %d", len(b), len(text))
		}
		v, err := parseBody(r, text)
		if err != nil {
			return
		}
		if s, ok := v.(*stateBody); ok {
			if _, _, err := s.encodeOwn(s.Leaving); err != nil {
				t.Fatalf("what was taken cannot be published: %v", err)
			}
		}
	})
}

func TestSettings(t *testing.T) {
	good := func() Settings {
		return Settings{Cluster: "c", Self: "n0", Nodes: nodeList(2), Port: 1, Keys: [][]byte{make([]byte, 16)}}
	}
	for _, tt := range []struct {
		name   string
		change func(*Settings)
		want   string
	}{
		{"good", func(*Settings) {}, ""},
		{"detection", func(s *Settings) { s.Detection = "soon" }, `detection "soon": must be fast, lan or wan`},
		{"no name", func(s *Settings) { s.Cluster = "" }, "cluster name"},
		{"port", func(s *Settings) { s.Port = 0 }, "port 0"},
		{"self", func(s *Settings) { s.Self = "x" }, `this node, "x", is not among`},
		{"twice", func(s *Settings) { s.Nodes[1].Name = "n0" }, "node n0 is listed twice"},
		{"same address", func(s *Settings) { s.Nodes[1].Address = s.Nodes[0].Address }, "nodes n0 and n1 have the same address"},
		{"no address", func(s *Settings) { s.Nodes[1].Address = netip.Addr{} }, "is not an address for gossip"},
		{"no key", func(s *Settings) { s.Keys = nil }, "several nodes need a key"},
		{"no key, as asked", func(s *Settings) {
			s.Keys = nil
			s.Insecure = true
		}, ""},
		{"keys", func(s *Settings) { s.Keys = make([][]byte, 17) }, "17 keys"},
	} {
		s := good()
		tt.change(&s)
		_, err := s.complete()
		if tt.want == "" != (err == nil) || (err != nil && !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
	}
}
