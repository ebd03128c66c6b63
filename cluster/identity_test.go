package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/keyring"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/overrides"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/replication"
	"rhid/cluster/internal/wire"
	"rhid/internal/sys/state"
)

func testIdentity(t testing.TB) *identity.Keys {
	t.Helper()
	own, err := identity.LoadOrCreate(state.NewDir(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	return &identity.Keys{Cluster: "test", Private: own}
}

// withKeys gives each node a state directory, and with it a key of its own.
func withKeys(t *testing.T) func(*Settings) {
	t.Helper()
	base := t.TempDir()
	return func(s *Settings) { s.Dir = filepath.Join(base, s.Self) }
}

// send delivers a message that a holder of the gossip key sends in a node's name.
func (m *member) send(from string, msg *message.Message, with *identity.Keys) {
	msg.From = from
	msg.Incarnation = m.replicator.Incarnation
	b := msg.Encode(1)
	if with != nil {
		b = wire.AppendString(b, with.Sign(identity.DomainMessage, msg.Receiver(m.name, m.replicator.Incarnation), b))
	}
	m.delegate().NotifyMsg(b)
}

// A leaked gossip key or one compromised node must not suffice to withdraw VIPs in other nodes' names.
func TestGossipKeyAloneCannotImpersonateANode(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		list := w.whole(withKeys(t))
		w.set(list[2], "drain", "node:n1", time.Hour)
		w.pass(time.Second)
		m := list[0]
		thief := testIdentity(t)
		state := record.State.Of("n2")
		drain := overrides.Key("drain", "node:n0")
		for _, signed := range []*identity.Keys{nil, thief} {
			text := func(s record.Stamp, text string) []byte {
				if signed != nil {
					return append([]byte{wire.BodyPlain}, signed.SignRecord(s.Encode(nil), []byte(text))...)
				}
				return append([]byte{wire.BodyPlain}, text...)
			}
			life := m.version("n2").Hi
			s, i := stampOf(state, life, 1<<40, "n2"), stampOf(drain, 9, 0, "n2")
			m.send("n2", &message.Message{Kind: message.Records, Records: []record.Record{{Stamp: s, Body: text(s, `{"load":66}`)}}}, signed)
			m.send("n1", &message.Message{Kind: message.Records, Records: []record.Record{{Stamp: s, Body: text(s, `{"load":66}`)}}}, signed)
			forged := record.Record{Stamp: i, Body: text(i, `{"kind":"drain","subject":"node:n0"}`)}
			m.send("n1", &message.Message{Kind: message.Records, Records: []record.Record{forged}}, signed)
			m.send("n2", &message.Message{Kind: message.KeyChange, Nonce: 1 << 60, Op: keyring.Add, Key: []byte("the thief's key.")}, signed)
			// Forge the expiry of a genuine drain.
			over, _ := m.replicator.Store.Get(overrides.Key("drain", "node:n1"), time.Now())
			over.TTL.Left = 0
			m.send("n1", &message.Message{Kind: message.Records, Records: []record.Record{over}}, signed)
			w.pass(2 * time.Second)
			if got := m.see("n2").State.Load; got != 1 {
				t.Errorf("signed %t: load %d is believed", signed != nil, got)
			}
			if got := intentSummary(m); got != "drain node:n1 by anna at n2" {
				t.Errorf("signed %t: intents: %s", signed != nil, got)
			}
			if n := len(m.GossipKeys()); n != 1 {
				t.Errorf("signed %t: %d keys", signed != nil, n)
			}
			if p := m.problemSummary(); !strings.Contains(p, "wrong-identity n2") {
				t.Errorf("problems:\n%s", p)
			}
		}
		w.publish(list[2], 7)
		w.within(gossipTimeout, "the cluster goes on", all(list, func(m *member) bool { return m.see("n2").State.Load == 7 && settled(m) }))
	})
}

// A replayed key change must not restore removed keys.
func TestReplayedKeyChangeIsRejected(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		keep := withKeys(t)
		list := w.whole(keep)
		old := &message.Message{Kind: message.KeyChange, Nonce: 1<<record.StartCountShift + 1, Op: keyring.Add, Key: []byte("a key that leaks")}
		life := list[0].replicator.Incarnation
		from := list[1].ids
		old.From = "n1"
		old.Incarnation = life
		b := old.Encode(1)
		b = wire.AppendString(b, from.Sign(identity.DomainMessage, old.Receiver("n0", life), b))
		w.must(list[1].RotateKey(w.t.Context(), []byte("a key that is ok")))
		w.keys = [][]byte{[]byte("a key that is ok")}
		for range 2 {
			list[0].delegate().NotifyMsg(b)
			w.pass(time.Second)
			if n := len(list[0].GossipKeys()); n != 1 {
				t.Errorf("%d keys", n)
			}
			list[0].kill()
			list[0] = w.start("n0", keep)
			w.ready(list)
		}
	})
}

// A peer that has not noticed a restart signs its key change for the earlier run.
func TestKeyChangeForAnotherRunIsDropped(t *testing.T) {
	for _, tt := range []struct {
		name                string
		isEarlier, isForged bool
		keys                int
		isReported          bool
	}{
		{name: "for this run", keys: 2},
		{name: "for the earlier run", isEarlier: true, keys: 1},
		{name: "forged for this run", isForged: true, keys: 1, isReported: true},
		{name: "forged for the earlier run", isEarlier: true, isForged: true, keys: 1, isReported: true},
	} {
		inWorld(t, 2, func(w *world) {
			list := w.whole(withKeys(t))
			run := list[0].version("n0").Hi
			list[0] = list[0].restartWithState()
			w.ready(list)
			if !tt.isEarlier {
				run = list[0].version("n0").Hi
			}
			change := &message.Message{Kind: message.KeyChange, Nonce: 1, Op: keyring.Add, Key: []byte("a key that is ok")}
			if tt.isForged {
				change.From = "n1"
				change.Incarnation = run
				b := change.Encode(1)
				list[0].delegate().NotifyMsg(wire.AppendString(b, testIdentity(t).Sign(identity.DomainMessage, change.Receiver("n0", run), b)))
			} else {
				list[0].delegate().NotifyMsg(list[1].encodeSigned(change, 1, "n0", run))
			}
			w.pass(time.Second)
			keys, problems := len(list[0].GossipKeys()), list[0].problemSummary()
			if keys != tt.keys || strings.Contains(problems, string(ProblemIdentity)) != tt.isReported {
				t.Errorf("%s: %d keys, problems: %q", tt.name, keys, problems)
			}
		})
	}
}

// A reinstalled host has a new key. Peers reject it and report the remedy, and accept it once the operator trusts it.
func TestReinstalledHostNeedsItsNewKeyTrusted(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		keep := withKeys(t)
		list := w.whole(keep)
		w.set(list[2], "drain", "node:n1", 0)
		w.pass(2 * time.Second)
		list[2].kill()
		list[0].kill()
		list[0] = w.start("n0", keep) // pinned keys survive a restart
		w.pass(5 * time.Second)
		list[2] = w.start("n2", func(s *Settings) { s.Dir = t.TempDir() })
		w.publish(list[2], 66)
		w.pass(20 * time.Second)
		for _, m := range list[:2] {
			if v := m.see("n2"); v.Liveness == Alive || (v.State != nil && v.State.Load == 66) {
				t.Errorf("%s takes it: %s, %+v", m.name, v.Liveness, v.State)
			}
			if p := m.problemSummary(); !strings.Contains(p, "wrong-identity n2") || !strings.Contains(p, "rhid keys trust n2") {
				t.Errorf("%s says:\n%s", m.name, p)
			}
		}
		if p := list[2].problemSummary(); !strings.Contains(p, "wrong-identity n2") {
			t.Errorf("n2 does not know:\n%s", p)
		}
		for _, m := range list[:2] {
			if key, err := m.Trust("n2"); err != nil || key != list[2].ids.Public() {
				t.Errorf("%s trusts %q: %v", m.name, KeyID([]byte(key)), err)
			}
		}
		w.within(gossipTimeout, "it is one of them", all(list, func(m *member) bool {
			v := m.see("n2")
			return v.Liveness == Alive && v.State != nil && v.State.Load == 66 && strings.HasPrefix(intentSummary(m), "drain node:n1 by anna at n")
		}))
		w.pass(2 * time.Minute)
		for _, m := range list {
			if p := m.problemSummary(); p != "" {
				t.Errorf("%s:\n%s", m.name, p)
			}
		}
	})
}

// No intent is lost when a cluster gains a gossip key, and with it node keys, or when a node is then replaced by
// one with another name.
func TestDrainSurvivesEnablingKeys(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		nodes := w.nodes
		w.nodes = nodes[:3]
		keep := withKeys(t)
		list := w.whole(keep, func(s *Settings) {
			s.Keys = nil
			s.Insecure = true
		})
		w.set(list[0], "drain", "node:n1", 0)
		w.set(list[1], "freeze", "cluster", 0)
		w.pass(time.Second)
		for _, m := range list {
			m.kill()
		}
		list = w.whole(keep)
		list[0].kill()
		w.nodes = nodes[1:]
		for _, m := range list[1:] {
			w.must(m.SetNodes(w.nodes))
		}
		list[0] = w.start("n3", keep)
		w.ready(list)
		for _, m := range list {
			if got := intentSummary(m); !strings.Contains(got, "drain node:n1 by anna") || !strings.Contains(got, "freeze cluster by anna at n1") {
				t.Errorf("%s: %s", m.name, got)
			}
		}
	})
}

// A node key that is readable by others or invalid raises a problem until it is fixed.
func TestExposedOrInvalidNodeKeyIsReported(t *testing.T) {
	for text, want := range map[string]string{"": "chmod 600", "not a key": "holds none"} {
		inWorld(t, 2, func(w *world) {
			keep := withKeys(t)
			m := w.start("n0", keep)
			path := filepath.Join(m.s.Dir, identity.KeyFile)
			m.kill()
			if text != "" {
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if err := os.Chmod(path, 0o644); err != nil {
				t.Fatal(err)
			}
			m = w.start("n0", keep)
			w.pass(time.Hour)
			if p := m.problemSummary(); !strings.Contains(p, want) {
				t.Errorf("problems:\n%s", p)
			}
		})
	}
}

// Signed data survives a round trip, and nothing else verifies.
func FuzzSigned(f *testing.F) {
	id := testIdentity(f)
	s := stampOf(record.State.Of("n1"), 1, 2, "n1")
	f.Add([]byte(`{"load":1}`))
	f.Add([]byte(`{}`))
	f.Add(id.SignRecord(s.Encode(nil), []byte(`{"load":1}`)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if id.VerifyRecord(id.Public(), record.Stamp{}.Encode(nil), b) {
			t.Fatalf("%q is taken for signed", b)
		}
		identity.StripSignature(b)
		if len(b) < 2 || b[0] != '{' || b[len(b)-1] != '}' {
			return
		}
		full := id.SignRecord(s.Encode(nil), b)
		if !id.VerifyRecord(id.Public(), s.Encode(nil), full) || id.VerifyRecord(id.Public(), record.Stamp{}.Encode(nil), full) {
			t.Fatalf("%q is signed as %q", b, full)
		}
	})
}

func TestOneLateReportIsNoSignOfDistrust(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		m := w.whole(withKeys(t))[0]
		w.pass(10 * time.Second)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.replicator.Peers["n2"].AliveAt = time.Now()
		m.replicator.Store.Entries[record.PeerReport.Of("n1")].Value = new(replication.PeerReport)
		if m.replicator.Sync.IsDistrusted(time.Now()) {
			t.Error("distrusted, although the peer that has just joined accepts it")
		}
		m.replicator.Store.Entries[record.PeerReport.Of("n2")].Value = new(replication.PeerReport)
		if !m.replicator.Sync.IsDistrusted(time.Now()) {
			t.Error("trusted, although no peer lists it")
		}
	})
}

// Gossip loses the first report in which n0 lists n1. The next exchange of digests is over 5 s away.
func TestLostPeerReportIsNoSignOfDistrust(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		keys := withKeys(t)
		first := w.start("n0", keys)
		w.publish(first, 1)
		w.pass(10 * time.Millisecond) // n0 reports that it sees no peer.
		joiner := w.start("n1", keys)
		w.publish(joiner, 1)
		w.pass(480 * time.Millisecond) // The next report of n0 is almost due.
		first.step(time.Now())         // n0 settles, so no further report will follow.

		first.mu.Lock()
		first.replicator.PublishPeerReport(time.Now().Add(time.Second), first.configurations.hasNeverMatched)
		first.replicator.Queue.Reset()
		first.mu.Unlock()

		for range 60 {
			w.pass(100 * time.Millisecond)
			if problems := joiner.problemSummary(); problems != "" {
				w.t.Fatal(problems)
			}
		}
	})
}

func TestOnlyAForgedMessageOfAKnownKindIsReported(t *testing.T) {
	const retired, future message.Kind = 7, 200
	for kind, isReported := range map[message.Kind]bool{
		0: false, retired: false, message.Receipt + 1: false, future: false,
		message.Digest: true, message.Same: true, message.KeyChange: true, message.Ask: true, message.Answer: true, message.Removed: true,
	} {
		for _, key := range []*identity.Keys{nil, testIdentity(t)} {
			inWorld(t, 2, func(w *world) {
				m := w.whole(withKeys(t))[0]
				m.send("n1", &message.Message{Kind: kind, Nonce: 1}, key)
				w.pass(time.Second)
				problems := m.problemSummary()
				if (problems != "") != isReported || strings.Contains(problems, "wrong-identity n1") != isReported {
					t.Errorf("kind %d, signed %t: problems: %q", kind, key != nil, problems)
				}
			})
		}
	}
}
