package message

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func randomBytes(random *rand.Rand, size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(random.Uint32())
	}
	return b
}

// exchange sends a message over a path that reorders packets, and loses a share of them in both directions.
// It returns what the receiver has completed, and how many fragments and timeouts that took.
func exchange(t *testing.T, random *rand.Rand, transfer *Transfer, a *Assembly, loss float64) (got [][]byte, sent, timeouts int) {
	t.Helper()
	for !transfer.IsComplete() {
		fragments := transfer.Next()
		if len(fragments) > Window || timeouts > 10_000 {
			t.Fatalf("%d fragments at once, after %d timeouts", len(fragments), timeouts)
		}
		if len(fragments) == 0 {
			timeouts++
			transfer.Rewind()
		}
		sent += len(fragments)
		random.Shuffle(len(fragments), func(i, j int) { fragments[i], fragments[j] = fragments[j], fragments[i] })
		for _, fragment := range fragments {
			if random.Float64() < loss {
				continue
			}
			receipt, whole := a.Add(fragment)
			if whole != nil {
				got = append(got, whole)
			}
			if receipt != nil && random.Float64() >= loss {
				transfer.Confirm(receipt)
			}
		}
	}
	return got, sent, timeouts
}

func TestMessageIsReassembledOnce(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var a Assembly
	var number uint64
	for _, loss := range []float64{0, 0.3} {
		for _, size := range []int{fragmentSize + 1, 2 * fragmentSize, Window * fragmentSize, Window*fragmentSize + 1, 1 << 20} {
			number++
			message := randomBytes(random, size)
			got, sent, timeouts := exchange(t, random, NewTransfer(number, message), &a, loss)
			if len(got) != 1 || !bytes.Equal(got[0], message) {
				t.Errorf("%d bytes with a loss of %v: %d messages, or another one", size, loss, len(got))
			}
			if needed := (size + fragmentSize - 1) / fragmentSize; sent > 3*needed+Window || (loss == 0 && (sent != needed || timeouts > 0)) {
				t.Errorf("%d bytes with a loss of %v: %d fragments and %d timeouts", size, loss, sent, timeouts)
			}
		}
	}
}

func TestLateFragmentDoesNotDisturbTheNextTransfer(t *testing.T) {
	message := randomBytes(rand.New(rand.NewPCG(1, 1)), 2*fragmentSize)
	late := NewTransfer(1<<64-1, message).Next()
	next := NewTransfer(0, message).Next()
	var a Assembly
	a.Add(next[0])
	a.Add(late[0])
	if _, whole := a.Add(next[1]); !bytes.Equal(whole, message) {
		t.Error("the message is lost")
	}

	afterRestart := NewTransfer(1<<63, message).Next()
	a.Add(afterRestart[0])
	if _, whole := a.Add(afterRestart[1]); !bytes.Equal(whole, message) {
		t.Error("the message of a sender that has restarted is lost")
	}
}

func TestReceiptForWhatWasNotSentIsIgnored(t *testing.T) {
	transfer := NewTransfer(7, make([]byte, 2*Window*fragmentSize))
	transfer.Next()
	for _, receipt := range []*Message{{Nonce: 6, Index: 1}, {Nonce: 7, Index: Window + 1}, {Nonce: 7, Index: 1 << 63}} {
		if transfer.Confirm(receipt) {
			t.Errorf("the receipt for index %d of transfer %d was taken", receipt.Index, receipt.Nonce)
		}
	}
}

// No sequence of fragments and receipts makes either end panic, or hold more than a message may have.
func FuzzFragments(f *testing.F) {
	f.Add([]byte{1, 0, 2, 1, 1, 2}, uint8(0))
	f.Add([]byte{1, 0, 1, 1, 0, 1, 1, 5, 2, 0, 0, 0}, uint8(60))
	f.Fuzz(func(t *testing.T, fields []byte, shift uint8) {
		var a Assembly
		transfer := NewTransfer(1, make([]byte, 3*Window*fragmentSize))
		for ; len(fields) >= 3; fields = fields[3:] {
			m := &Message{Nonce: uint64(fields[0]), Index: uint64(fields[1]), Count: uint64(fields[2]) << shift, Body: []byte{1}}
			m.Arrived = m.Count
			if _, whole := a.Add(m); (whole != nil && uint64(len(whole)) != m.Count) || a.count > maxFragments {
				t.Fatalf("%d bytes from %d fragments", len(whole), a.count)
			}
			transfer.Confirm(m)
			if n := len(transfer.Next()); n > Window {
				t.Fatalf("%d fragments at once", n)
			}
		}
	})
}
