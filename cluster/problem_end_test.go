package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
)

func hasNoProblem(m *member) bool { return m.problemSummary() == "" }

// neverReports lets time pass, and fails if a member reports a problem meanwhile, however briefly.
func (w *world) neverReports(code ProblemCode, list []*member, d time.Duration) {
	w.t.Helper()
	const step = 5 * time.Millisecond
	for range d / step {
		for _, m := range list {
			for _, p := range m.View().Problems {
				if p.Code == code {
					w.t.Fatalf("%s reports:\n%s", m.name, m.problemSummary())
				}
			}
		}
		w.pass(step)
	}
}

// laterReport returns the stamp of a report that a peer has announced, and that m has not received.
func laterReport(m *member, peer string) record.Stamp {
	return stampOf(record.PeerReport.Of(peer), m.version(peer).Hi+10<<record.StartCountShift, 1, peer)
}

// The records of a node with an untrusted key are not fetched, so the time for which they were missing says nothing about the path.
func TestTrustingAReinstalledNodeRaisesNoMTUProblem(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		list := w.whole(withKeys(t))
		list[1].kill()
		list[0].send("n1", &message.Message{Kind: message.Notice, Stamps: []record.Stamp{laterReport(list[0], "n1")}}, nil)
		list[1] = w.start("n1", func(s *Settings) { s.Dir = t.TempDir() })
		w.publish(list[1], 66)
		w.pass(lostAfter + 5*time.Second)
		_, err := list[0].Trust("n1")
		w.must(err)
		w.neverReports(ProblemMTU, list, 3*time.Second)
		w.within(gossipTimeout, "no problem is left", all(list, hasNoProblem))
	})
}

func TestRefusedRecordRaisesNoMTUProblem(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		list := w.whole(withKeys(t))
		stamp := laterReport(list[0], "n1")
		list[0].send("n1", &message.Message{Kind: message.Notice, Stamps: []record.Stamp{stamp}}, nil)
		w.pass(time.Second)
		list[0].send("n1", &message.Message{Kind: message.Records, Records: []record.Record{{Stamp: stamp, Body: []byte("?")}}}, nil)
		w.pass(lostAfter)
		w.neverReports(ProblemMTU, list, time.Second)
	})
}

func TestRestoredNodeKeyEndsWrongIdentity(t *testing.T) {
	for _, restored := range []string{"the state directory", "only the key"} {
		t.Run(restored, func(t *testing.T) {
			inWorld(t, 2, func(w *world) {
				backup := withKeys(t)
				list := w.whole(backup)
				key, err := os.ReadFile(filepath.Join(list[1].s.Dir, identity.KeyFile))
				w.must(err)
				for range 2 {
					dir := t.TempDir()
					reinstalled := func(s *Settings) { s.Dir = dir }
					list[1].kill()
					list[1] = w.start("n1", reinstalled)
					w.pass(5 * time.Second)
					if got := list[0].problemSummary(); !strings.Contains(got, "wrong-identity n1") {
						w.t.Fatalf("the new key is not reported:\n%s", got)
					}
					list[1].kill()
					if restored == "only the key" {
						w.must(os.WriteFile(filepath.Join(dir, identity.KeyFile), key, 0o600))
						list[1] = w.start("n1", reinstalled)
					} else {
						list[1] = w.start("n1", backup)
					}
					w.publish(list[1], 7)
					w.within(5*time.Second, "the node is back, and no problem is left", all(list, func(m *member) bool {
						return m.see("n1").Liveness == Alive && settled(m) && hasNoProblem(m)
					}))
				}
			})
		})
	}
}

func TestClockProblemFollowsTheClock(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		var lead atomic.Int64
		wall := func() time.Time { return time.Now().Add(time.Duration(lead.Load())) }
		list := []*member{w.start("n0"), w.start("n1", func(s *Settings) { s.Wall = wall })}
		w.ready(list)
		for range 2 {
			lead.Store(int64(time.Hour))
			w.within(15*time.Second, "the wrong clock is reported", all(list, func(m *member) bool {
				return strings.HasPrefix(m.problemSummary(), string(ProblemClock))
			}))
			lead.Store(0)
			w.within(15*time.Second, "the corrected clock is not", all(list, hasNoProblem))
		}
	})
}

func TestUpgradeEndsTheProtocolProblem(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		list := []*member{w.start("n0"), w.start("n1", func(s *Settings) { s.protocolMin, s.protocolMax = 3, 4 })}
		w.within(5*time.Second, "the version is reported", func() bool {
			return strings.Contains(list[0].problemSummary(), "protocol-version n1")
		})
		list[1].kill()
		list[1] = w.start("n1")
		w.within(5*time.Second, "the problem ends", func() bool { return !strings.Contains(list[0].problemSummary(), "protocol-version n1") })
	})
}
