package report

import (
	"strings"
	"testing"
	"time"

	"rhid/announce/forward"
)

// measured returns the status of a node with three peers, of which some lose large packets.
func measured(narrow ...string) *forward.Status {
	answers := forward.PeerStatus{Answers: true}
	status := &forward.Status{Peers: map[string]forward.PeerStatus{"a2": answers, "b1": answers, "b2": answers}}
	for _, peer := range narrow {
		status.NarrowPaths = append(status.NarrowPaths, forward.NarrowPath{Peer: peer, MTU: 1450})
	}
	return status
}

func TestNarrowPathsNameOneHost(t *testing.T) {
	onePeer := measured("a2")
	onePeer.Peers = map[string]forward.PeerStatus{"a2": {Answers: true}, "b1": {}}
	for name, tt := range map[string]struct {
		status *forward.Status
		want   string
	}{
		"none":                   {measured(), ""},
		"a peer's link":          {measured("b1"), "b1"},
		"the own link":           {measured("a2", "b1", "b2"), "a1"},
		"the line between sites": {measured("b1", "b2"), ""},
		"the only live peer":     {onePeer, "a1 a2"},
	} {
		began := time.Unix(1000, 0)
		paths := narrowPaths{}.next(measured("a2"), began).next(tt.status, began.Add(time.Second))
		if early := paths.settled(began.Add(measuringTime)).suspects("a1"); early != nil {
			t.Errorf("%s: %q is blamed before the measurements have ended", name, early)
		}
		if got := strings.Join(paths.settled(began.Add(time.Minute)).suspects("a1"), " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
