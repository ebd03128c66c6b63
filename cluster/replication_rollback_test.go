package cluster

import (
	"crypto/aes"
	"crypto/cipher"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/message"
	"rhid/cluster/memnet"
)

// release is a version of rhid that a test node imitates.
type release string

const (
	v08     release = "0.8.0"
	v09     release = "0.9.0"
	current release = "current"
)

func (r release) hiddenFeatures() uint8 {
	switch r {
	case v08:
		return message.FeatureFragments | message.FeatureMetadata
	case v09:
		return message.FeatureMetadata
	default:
		return 0
	}
}

// v08Transport treats fragments and receipts as release 0.8.0 does: it drops them, and takes one without a valid signature
// for a forgery.
type v08Transport struct {
	*memnet.Transport

	packets            chan *memberlist.Packet
	dropped, forgeries atomic.Int32
}

func (t *v08Transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// filter passes packets on until done is closed.
func (t *v08Transport) filter(done <-chan struct{}, gcm cipher.AEAD, self string, sender *identity.Keys) {
	for {
		select {
		case <-done:
			return
		case packet := <-t.Transport.PacketCh():
			b := userMessage(gcm, sender.Cluster, packet.Buf)
			if !message.IsFragmentOrReceipt(b) {
				t.packets <- packet
				continue
			}
			t.dropped.Add(1)
			m, err := message.Decode(b, 1, 1)
			if err != nil || !sender.Verify(sender.Public(), identity.DomainMessage, m.Signature, m.Receiver(self, 0), b[:m.Signed]) {
				t.forgeries.Add(1)
			}
		}
	}
}

// userMessage returns the message that a packet of memberlist carries, or nil if the packet is of another type.
func userMessage(gcm cipher.AEAD, label string, packet []byte) []byte {
	const typeUser, typeChecksum = 8, 12
	sealed := packet[2+len(label)+1:] // The label has a type and a length, and the version of the encryption follows it.
	text, err := gcm.Open(nil, sealed[:gcm.NonceSize()], sealed[gcm.NonceSize():], []byte(label))
	if err != nil {
		return nil
	}
	if text[0] == typeChecksum {
		text = text[1+4:]
	}
	if text[0] != typeUser {
		return nil
	}
	return text[1:]
}

// restartAs replaces a node at once, so that its only peer sees no failure. The transport is used only for v08.
func (m *member) restartAs(r release, peer *member) (*member, *v08Transport) {
	w := m.w
	m.kill()
	transport := &v08Transport{packets: make(chan *memberlist.Packet, inboxSize)}
	if r == v08 {
		block, err := aes.NewCipher(w.keys[0])
		w.must(err)
		gcm, err := cipher.NewGCM(block)
		w.must(err)
		transport.Transport = w.net.Transport(m.s.self().Address, testPort)
		go transport.filter(w.t.Context().Done(), gcm, m.name, &peer.ids.Keys)
	}
	next := w.start(m.name, func(s *Settings) {
		s.Dir = m.s.Dir
		s.hiddenFeatures = r.hiddenFeatures()
		if r == v08 {
			s.Transport = transport
		}
	})
	w.publish(next, 1)
	return next, transport
}

func (w *world) awaitLargeState(limit time.Duration, from, to *member, load int) {
	w.t.Helper()
	w.must(from.Publish(stateOfSize(200, load)))
	w.within(limit, "the large state arrives", func() bool {
		state := to.see(from.name).State
		return state != nil && state.Load == load
	})
}

// No knowledge of a peer's features can prevent this: the packets leave before any sign of the restart has arrived.
func TestPacketsForAnEarlierRunAreNoForgeries(t *testing.T) {
	for name, services := range map[string]struct{ n0, n1 int }{"fragments": {n0: 200}, "receipts": {n1: 200}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 2, func(w *world) {
				list := w.whole(withKeys(t))
				w.net.SetAll(memnet.Path{Delay: 10 * time.Millisecond})
				w.must(list[1].Publish(stateOfSize(services.n1, 2)))
				w.pass(time.Millisecond) // If n1 has sent fragments, their receipts will reach its next run.
				_, transport := list[1].restartAs(v08, list[0])
				w.must(list[0].Publish(stateOfSize(services.n0, 2)))
				w.pass(time.Second)
				if dropped, forgeries := transport.dropped.Load(), transport.forgeries.Load(); dropped == 0 || forgeries > 0 {
					t.Errorf("0.8.0 has dropped %d packets, and takes %d for forgeries", dropped, forgeries)
				}
			})
		})
	}
}

func TestLargeStatesFollowEveryChangeOfRelease(t *testing.T) {
	for _, jitter := range []time.Duration{0, 15 * time.Millisecond} { // Jitter reorders hellos and notices.
		t.Run(fmt.Sprint("jitter ", jitter), func(t *testing.T) {
			inWorld(t, 2, func(w *world) {
				list := w.whole(withKeys(t))
				n0, n1 := list[0], list[1]
				for i, r := range []release{v08, current, v09, v09, v08, v09, current, current, v08, v08, current} {
					w.net.SetAll(memnet.Path{Delay: 200 * time.Microsecond, Jitter: jitter})
					var transport *v08Transport
					n1, transport = n1.restartAs(r, n0)
					w.awaitLargeState(400*time.Millisecond, n0, n1, 10+i) // A transfer without receipts would last 0.5 s.
					w.pass(3 * time.Second)
					if r != v08 {
						w.withoutTCP(memnet.Path{MTU: 1232}) // Only fragments can carry the state.
					}
					dropped := transport.dropped.Load()
					w.awaitLargeState(100*time.Millisecond, n0, n1, 100+i)
					if transport.dropped.Load() > dropped || transport.forgeries.Load() > 0 {
						t.Errorf("run %d of %s: %d fragments, %d forgeries", i, r, transport.dropped.Load()-dropped, transport.forgeries.Load())
					}
					if problems := n0.problemSummary() + n1.problemSummary(); problems != "" {
						t.Errorf("run %d of %s:\n%s", i, r, problems)
					}
				}
			})
		})
	}
}

// The next run has none of the fragments that the earlier one has confirmed, so the transfer must begin again.
func TestRestartEndsATransfer(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		list := w.whole(withKeys(t))
		w.net.SetAll(memnet.Path{Delay: 2 * time.Millisecond})
		w.must(list[0].Publish(stateOfSize(MaxServices, 2)))
		w.pass(5 * time.Millisecond) // One window of fragments is confirmed.
		n1, _ := list[1].restartAs(current, list[0])
		w.within(300*time.Millisecond, "the state arrives", func() bool { return n1.see("n0").State != nil })
	})
}

// memberlist can miss a quick restart for seconds. The hello of the older release must then suffice to choose TCP.
func TestOlderHelloPutsTCPFirst(t *testing.T) {
	inCluster(t, 2, func(w *world, list []*member) {
		w.net.SetAll(memnet.Path{CutPackets: true}) // No fragment gets a receipt.
		list[0].inject("n1", &message.Message{Kind: message.Hello, Nonce: 7, Features: message.FeatureDeltas})
		w.awaitLargeState(10*time.Millisecond, list[0], list[1], 2)
	})
}
