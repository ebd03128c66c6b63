package cluster

import (
	"bytes"
	"compress/flate"
	"errors"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/cluster/internal/keyring"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/transport"
	"rhid/cluster/internal/wire"
)

// A connection that closes before sending data raises no problem.
func TestClassify(t *testing.T) {
	for line, want := range map[string]ProblemCode{
		`discarding stream with unacceptable label "other": from=10.0.0.4:7946`:  ProblemWrongCluster,
		`discarding packet with unacceptable label "": from=10.0.0.4:7946`:       ProblemWrongCluster,
		`discarding stream with unacceptable label "": from=10.0.0.4:40286`:      "",
		`Decrypt packet failed: No installed keys could decrypt from=10.0.0.4:1`: ProblemWrongKey,
	} {
		if got := new(Settings).classify(line).Code; ProblemCode(got) != want {
			t.Errorf("%s: problem %q, want %q", line, got, want)
		}
	}
}

func TestPacketRefusedJustBeforeItsNodeWasAddedIsNoFlood(t *testing.T) {
	inCluster(t, 2, func(_ *world, list []*member) {
		from := list[0].see("n1").Address
		list[0].reportRefusedSource(from, transport.NotConfigured)
		if got := list[0].problemSummary(); got != "" {
			t.Errorf("got the problems %q", got)
		}
		list[0].reportRefusedSource(from, "it has too many connections open")
		if got := list[0].problemSummary(); !strings.Contains(got, "flood n1") {
			t.Errorf("got the problems %q, want a flood from n1", got)
		}
	})
}

// A misconfigured node is reported, and does not disturb the others.
func TestMisconfiguredNodesAreRejected(t *testing.T) {
	otherKey := []byte("fedcba9876543210fedcba9876543210")
	for _, tt := range []struct {
		name   string
		change func(w *world, s *Settings) // of n3
		want   []string                    // in n0's problems
		n3     Liveness                    // as n0 sees it
		own    string                      // in n3's own problems
	}{
		{
			name:   "wrong key",
			change: func(_ *world, s *Settings) { s.Keys = [][]byte{otherKey} },
			want:   []string{"wrong-key n3 10.0.0.4: no gossip key of this node decrypts its messages"},
			n3:     Unknown,
			own:    "wrong-key n0 10.0.0.1: no gossip key of this node decrypts its messages",
		},
		{
			name: "no key",
			change: func(_ *world, s *Settings) {
				s.Keys = nil
				s.Insecure = true
			},
			want: []string{"wrong-key n3 10.0.0.4: it sends without encryption"},
			n3:   Unknown,
			own:  "wrong-key n0 10.0.0.1: it encrypts, this node has no keys",
		},
		{
			name:   "wrong cluster",
			change: func(_ *world, s *Settings) { s.Cluster = "other" },
			want:   []string{`wrong-cluster n3 10.0.0.4: it sends for cluster "other"`},
			n3:     Unknown,
			own:    `wrong-cluster n0 10.0.0.1: it sends for cluster "test"`,
		},
		{
			name: "unknown node",
			change: func(_ *world, s *Settings) {
				s.Nodes = append(s.Nodes, Node{Name: "n9", Site: "a", Address: netip.MustParseAddr("10.0.0.99")})
				s.Self = "n9"
			},
			want: []string{"unknown-node n9 10.0.0.99:7946: node n9 at 10.0.0.99:7946 is not in the configuration"},
			n3:   Unknown,
		},
		{
			name: "name of another node",
			change: func(_ *world, s *Settings) {
				s.Nodes = slices.Clone(s.Nodes[:3])
				s.Nodes[1].Address = netip.MustParseAddr("10.0.0.99")
				s.Self = "n1"
			},
			want: []string{"name-conflict n1 10.0.0.99:7946: node n1 is at 10.0.0.99:7946, by the configuration at 10.0.0.2:7946"},
			n3:   Unknown,
		},
		{
			name:   "clock an hour ahead",
			change: func(_ *world, s *Settings) { s.Wall = func() time.Time { return time.Now().Add(time.Hour) } },
			want:   []string{"clock-off n3 10.0.0.4: its clock is 1h0m0s off this node's"},
			n3:     Alive,
			own:    "clock-off n3 10.0.0.4: the clock of this node differs from those of 3 of 3 others",
		},
		{
			name:   "clock of 1970",
			change: func(_ *world, s *Settings) { s.Wall = func() time.Time { return time.Unix(0, 0) } },
			want:   []string{"clock-off n3"},
			n3:     Alive,
			own:    "clock-off n3 10.0.0.4: the clock of this node differs",
		},
		{
			name: "protocol of the far future",
			change: func(_ *world, s *Settings) {
				s.protocolMin = 3
				s.protocolMax = 4
			},
			want: []string{"protocol-version n3 10.0.0.4:7946: it speaks protocol versions 3 to 4, this node 1 to 1"},
			n3:   Alive,
			own:  "protocol-version n0 10.0.0.1:7946: it speaks protocol versions 1 to 1, this node 3 to 4",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inWorld(t, 4, func(w *world) {
				list := []*member{w.start("n0"), w.start("n1"), w.start("n2")}
				w.within(4*time.Second, "three are settled", all(list, settled))
				w.ready(list)
				odd := w.start("n3", func(s *Settings) { tt.change(w, s) })
				odd.name = "odd"
				w.live["odd"] = odd
				delete(w.live, "n3")
				w.live["n1"] = list[1]
				w.publish(odd, 666)
				w.pass(5 * time.Second)
				for _, want := range tt.want {
					if got := list[0].problemSummary(); !strings.Contains(got, want) {
						t.Errorf("problems of n0:\n%swant %s", got, want)
					}
				}
				if got := odd.problemSummary(); tt.own != "" && !strings.Contains(got, tt.own) {
					t.Errorf("problems of the odd one:\n%swant %s", got, tt.own)
				}
				if got := list[0].see("n3").Liveness; got != tt.n3 {
					t.Errorf("n3 is %s, want %s", got, tt.n3)
				}
				for _, m := range list {
					if !settled(m) {
						t.Errorf("%s is %s", m.name, m.View().Certainty)
					}
					for _, o := range list {
						if v := m.see(o.name); v.Liveness != Alive || v.State == nil || v.State.Load != 1 {
							t.Errorf("%s: %s is %s with state %+v", m.name, o.name, v.Liveness, v.State)
						}
					}
				}
				w.publish(list[0], 2)
				w.within(gossipTimeout, "changes go on", all(list, func(m *member) bool { return m.see("n0").State.Load == 2 }))
				w.publish(list[0], 1)
				odd.kill()
				delete(w.live, "odd")
				w.pass(time.Second) // let messages in flight arrive
				list[0].mu.Lock()
				list[0].events.Expire(time.Now().Add(time.Hour))
				list[0].mu.Unlock()
				w.pass(2 * time.Second)
				if got := list[0].problemSummary(); got != "" {
					t.Errorf("problems that nobody makes any more:\n%s", got)
				}
			})
		})
	}
}

// Two processes share a name and address, as after cloning a host, and keep raising their incarnations. The
// original reports this as soon as it learns of the clone.
func TestDuplicateNodeNameIsReported(t *testing.T) {
	inCluster(t, 3, func(w *world, list []*member) {
		w.pass(10 * time.Second)
		// The clone gets n2's packets, n2 can still send.
		clone := w.start("n2")
		clone.name = "clone"
		w.live["clone"] = clone
		w.live["n2"] = list[2]
		w.within(10*time.Second, "the first one knows of the clone", func() bool {
			return strings.Contains(list[2].problemSummary(), "name-conflict n2")
		})
		for i := range 20 {
			w.publish(list[2], 100+i)
			w.publish(clone, 200+i)
			w.pass(2 * time.Second)
		}
		if got := list[2].problemSummary() + clone.problemSummary(); !strings.Contains(got, "name-conflict n2") {
			t.Errorf("problems:\n%s", got)
		}
		if !settled(list[0]) || list[0].see("n1").Liveness != Alive {
			t.Error("the others are the worse for it")
		}
	})
}

func TestDigestDiffers(t *testing.T) {
	inCluster(t, 3, func(w *world, list []*member) {
		w.must(list[1].Publish(State{Site: "a", Digest: "e"}))
		w.within(gossipTimeout, "n0 says so", func() bool {
			return strings.Contains(list[0].problemSummary(), `digest-differs n1 10.0.0.2: its configuration has digest "e", this node's "d"`)
		})
		publish := func(n int, s State) {
			w.must(list[n].Publish(s))
		}
		publish(0, State{Site: "a", Digest: "d", Keys: map[string]string{"checks": "1", "nodes": "1"}})
		publish(2, State{Site: "a", Digest: "d", Keys: map[string]string{"checks": "1", "nodes": "1"}})
		publish(1, State{Site: "a", Digest: "e", Keys: map[string]string{"checks": "2", "nodes": "1", "services": "1"}})
		w.within(gossipTimeout, "n0 names the keys", func() bool {
			return strings.Contains(list[0].problemSummary(), `its configuration differs from this node's in checks, services`)
		})
		publish(1, State{Site: "a", Digest: "e", Keys: map[string]string{"checks": "1", "nodes": "1"}})
		w.within(gossipTimeout, "what is a node's own is no difference", func() bool { return list[0].problemSummary() == "" })
	})
}

// In a rolling upgrade, the cluster uses the oldest node's protocol version until all support the new one.
func TestUpgrade(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		speaks := func(low, high uint8) func(*Settings) {
			return func(s *Settings) {
				s.protocolMin = low
				s.protocolMax = high
			}
		}
		list := w.whole(speaks(1, 1))
		for i := range list {
			list[i].kill()
			list[i] = w.start(w.nodes[i].Name, speaks(1, 2))
			w.ready(list)
			want := uint8(1)
			if i == len(list)-1 {
				want = 2
			}
			w.within(gossipTimeout, "they agree", all(list, func(m *member) bool {
				m.mu.Lock()
				defer m.mu.Unlock()
				return m.members.ProtocolVersion() == want
			}))
			w.publish(list[i], 5)
			w.within(gossipTimeout, "they understand each other", all(list, func(m *member) bool { return m.see(w.nodes[i].Name).State.Load == 5 }))
			w.publish(list[i], 1)
			w.within(gossipTimeout, "back", all(list, func(m *member) bool { return m.see(w.nodes[i].Name).State.Load == 1 }))
		}
		for _, m := range list {
			if p := m.problemSummary(); p != "" {
				t.Errorf("%s:\n%s", m.name, p)
			}
		}
	})
}

// Older nodes relay the fields that a newer version adds to a state.
func TestUnknownFieldsAreRelayed(t *testing.T) {
	inCluster(t, 4, func(w *world, list []*member) {
		a, b := w.nodes[0].Address, w.nodes[3].Address
		w.cut(func(from, to netip.Addr) bool { return (from == a && to == b) || (from == b && to == a) })
		m := list[0]
		m.mu.Lock()
		err := m.replicator.PublishState(&stateBody{Load: 42}, []byte(`{"load":42,"moon":{"phase":["new"]}}`))
		m.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
		w.within(gossipTimeout, "n3 has it", func() bool { return list[3].see("n0").State.Load == 42 })
		list[3].mu.Lock()
		body := string(list[3].replicator.Store.Entries[record.State.Of("n0")].Body)
		list[3].mu.Unlock()
		if !strings.Contains(body, `"moon":{"phase":["new"]}`) {
			t.Errorf("n3 was given %q", body)
		}
	})
}

// A node that lost its state directory restarts its count. It learns its last version from peers and raises its
// incarnation above that.
func TestStateDirectoryLost(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		dir := t.TempDir()
		keep := func(s *Settings) { s.Dir = dir }
		for range 5 {
			w.start("n2", keep).kill()
		}
		list := []*member{w.start("n0"), w.start("n1"), w.start("n2", keep)}
		w.ready(list)
		was := list[0].version("n2").Hi
		if was>>record.StartCountShift != 6 {
			t.Errorf("life %d after 6 starts", was>>record.StartCountShift)
		}
		list[2].kill()
		empty := t.TempDir()
		list[2] = w.start("n2", func(s *Settings) { s.Dir = empty })
		w.publish(list[2], 77)
		took := w.within(gossipTimeout, "its state is believed", all(list[:2], func(m *member) bool {
			v := m.see("n2")
			return v.State != nil && v.State.Load == 77 && m.version("n2").Hi > was
		}))
		t.Log("believed after", took)
		w.pass(time.Second)
		list[2].kill()
		list[2] = w.start("n2", func(s *Settings) { s.Dir = empty })
		if got := list[2].replicator.Incarnation >> record.StartCountShift; got != 8 {
			t.Errorf("life %d, want 8: what was learned is kept", got)
		}
		if p := list[2].problemSummary(); p != "" {
			t.Error(p)
		}
	})
}

// Malformed messages from a member are rejected and reported.
func TestHostileMessages(t *testing.T) {
	inCluster(t, 3, func(w *world, list []*member) {
		bomb, err := wire.Pack([]byte(`{"site":"` + strings.Repeat("x", wire.MaxUnpacked-20) + `"}`))
		if err != nil {
			t.Fatal(err)
		}
		at := func(name string, hi uint64) record.Stamp {
			return stampOf(record.State.Of(name), hi, 9, name)
		}
		list[1].mu.Lock()
		high := list[1].replicator.Incarnation
		list[1].mu.Unlock()
		for _, m := range []*message.Message{
			{Kind: message.Records, Records: []record.Record{{Stamp: at("n1", high), Body: bomb}}},
			{Kind: message.Records, Records: []record.Record{{Stamp: at("n1", high), Body: []byte{7, 1, 2}}}},
			{Kind: message.Records, Records: []record.Record{{Stamp: at("n1", high), Body: nil}}},
			{Kind: message.Records, Records: []record.Record{{Stamp: at("n1", 1<<63), Body: []byte("\x00{}")}}},
			{Kind: message.Records, Records: []record.Record{{Stamp: at("nobody", 1), Body: []byte("\x00{}")}}},
			{Kind: message.Records,
				Records: []record.Record{{Stamp: stampOf(record.Intent.Of("drain/x"), 1<<61, 0, "n1"), Body: []byte("\x00{}")}}},
			{Kind: message.Records, Records: []record.Record{{Stamp: stampOf(record.Intent.Of("drain/x"), 5, 0, "n1"),
				Body: []byte(`` + "\x00" + `{"kind":"drain","subject":"y"}`)}}},
			{Kind: message.Records, Records: []record.Record{{Stamp: stampOf(record.Kind(99).Of("x"), 1, 1, "n1")}}},
			{Kind: message.Digest, Stamps: []record.Stamp{
				at("n0", 1<<63), at("n1", 1<<63), at("nobody", 3), stampOf(record.Kind(99).Of("x"), 1, 1, "n1"),
			}},
			{Kind: message.Notice, Stamps: []record.Stamp{at("n0", 1<<63), at("nobody", 3), stampOf(record.Kind(99).Of("x"), 1, 1, "n1")}},
			{Kind: message.KeyChange, Op: 99, Key: []byte("short")},
			{Kind: message.KeyChange, Op: keyring.Add, Key: []byte("short")},
			{Kind: 200},
		} {
			m.From = "n1"
			list[0].delegate().NotifyMsg(m.Encode(1))
		}
		list[0].delegate().NotifyMsg([]byte("GET / HTTP/1.1"))
		list[0].delegate().NotifyMsg(nil)
		(&message.Message{Kind: message.Hello, From: "mallory"}).Encode(1)
		list[0].delegate().NotifyMsg((&message.Message{Kind: message.Hello, From: "mallory"}).Encode(1))
		w.pass(time.Second)
		got := list[0].problemSummary()
		for _, want := range []string{"bad-message", `unknown-node mallory : a message from "mallory"`} {
			if !strings.Contains(got, want) {
				t.Errorf("problems:\n%swant %s", got, want)
			}
		}
		w.set(list[0], "freeze", "cluster", 0)
		if intents := list[0].View().Intents; intents[len(intents)-1].Clock > 100 {
			t.Errorf("a Lamport time was believed: %+v", intents)
		}
		if n := len(list[0].GossipKeys()); n != 1 {
			t.Errorf("%d keys", n)
		}
		w.publish(list[1], 2)
		w.publish(list[0], 3)
		w.within(gossipTimeout, "the cluster goes on", all(list, func(m *member) bool {
			return m.see("n1").State.Load == 2 && m.see("n0").State.Load == 3 && settled(m)
		}))
	})
}

// A decompression bomb allocates no more than the limit.
func TestDecompressionIsBounded(t *testing.T) {
	var buf bytes.Buffer
	buf.WriteByte(wire.BodyDeflate)
	z, err := flate.NewWriter(&buf, flate.BestSpeed)
	if err != nil {
		t.Fatal(err)
	}
	for range 64 {
		if _, err := z.Write(make([]byte, 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if buf.Len() > wire.MaxPacked {
		t.Fatalf("%d bytes: not even taken", buf.Len())
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err = wire.Unpack(buf.Bytes())
	runtime.ReadMemStats(&after)
	if !errors.Is(err, wire.ErrBody) {
		t.Errorf("error %v", err)
	}
	if mb := (after.TotalAlloc - before.TotalAlloc) >> 20; mb > 40 {
		t.Errorf("%d MiB were allocated", mb)
	}
}
