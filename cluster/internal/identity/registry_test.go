package identity

import (
	"bytes"
	"crypto/ed25519"
	"testing"
	"time"

	"rhid/cluster/internal/events"
)

func newKeys(seed byte) *Keys {
	return &Keys{Cluster: "test", Private: ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))}
}

func TestFirstKeyIsPinnedUntilAnotherIsTrusted(t *testing.T) {
	r := NewRegistry("n0", *newKeys(0), events.NewQueue(time.Now))
	first := newKeys(1)
	second := newKeys(2)
	r.SetPeer("n1", "")
	accepts := func(presented *Keys) bool {
		_, err := r.VerifyMetadata("n1", presented.SignMeta("n1", Meta{}), first.Public(), true)
		return err == nil
	}
	if !accepts(first) || accepts(second) || !r.PresentsUntrustedKey("n1") {
		t.Fatal("want only the first key to be accepted")
	}
	if key, err := r.Trust("n1", ""); err != nil || key != second.Public() {
		t.Fatalf("trusts %x: %v", key, err)
	}
	if !accepts(second) || accepts(first) || r.PresentsUntrustedKey("n1") {
		t.Error("want the second key to replace the first, whose echo is no problem")
	}
}
