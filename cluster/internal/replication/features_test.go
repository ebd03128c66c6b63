package replication

import (
	"strings"
	"testing"
	"time"

	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/message"
)

// play applies events to what a node knows of its peer, and returns the first way of a message that exceeds a packet.
// "up:R" is memberlist's notice of a new run of the release R, and "hello:R" is a hello from that release. "down" and
// "back" are the failure and the return of one run.
func play(t *testing.T, script string) (way string) {
	t.Helper()
	hidden := map[string]uint8{"0.8": message.FeatureFragments | message.FeatureMetadata, "0.9": message.FeatureMetadata, "new": 0}
	x, sender := newReplicator("a", "b"), newReplicator("b", "a")
	p := x.Peers["b"]
	now := time.Now()
	for event := range strings.FieldsSeq(script) {
		now = now.Add(time.Millisecond)
		what, release, _ := strings.Cut(event, ":")
		sender.HiddenFeatures = hidden[release]
		switch what {
		case "up":
			meta := identity.Meta{Incarnation: p.Meta.Incarnation + 1, Features: sender.MetadataFeatures()}
			x.PeerUp(p, x.Members.MarkAlive(p.Peer, meta, now), now)
		case "hello":
			x.Receive(p, sender.hello(), now)
		case "down":
			p.Alive = false
			x.PeerDown("b")
		case "back":
			x.PeerUp(p, x.Members.MarkAlive(p.Peer, p.Meta, now), now)
		case "later":
			now = now.Add(time.Minute)
		default:
			t.Fatalf("unknown event %q", event)
		}
	}
	switch {
	case !p.ReadsFragments():
		return "TCP"
	case p.MayHaveRolledBack(now):
		return "TCP, then fragments"
	default:
		return "fragments"
	}
}

func TestFeaturesBelongToOneRun(t *testing.T) {
	for _, tt := range []struct{ name, script, want string }{
		{"no hello yet", "up:new", "fragments"},
		{"down", "up:new hello:new down", "TCP"},
		{"the same run returns", "up:new hello:new down later back", "fragments"},
		{"restart", "up:new hello:new hello:new later up:new", "fragments"},

		{"rollback, no hello yet", "up:new hello:new up:0.8", "TCP"},
		{"rollback after a failure", "up:new hello:new down up:0.8", "TCP"},
		{"rollback, notice first", "up:new hello:new up:0.8 hello:0.8", "TCP"},
		{"rollback, hello first", "up:new hello:new hello:0.8 up:0.8", "TCP"},
		{"rollback, no notice yet", "up:new hello:new hello:0.8", "TCP, then fragments"},
		{"rollback, delayed hello", "up:new up:0.8 hello:0.8 hello:new", "TCP"},
		{"rollback, delayed hello before the notice", "up:new hello:0.8 hello:new up:0.8", "TCP"},

		{"upgrade, notice first", "up:0.8 hello:0.8 up:new hello:new", "fragments"},
		{"upgrade, hello first", "up:0.8 hello:0.8 hello:new up:new", "fragments"},
		{"upgrade, no notice yet", "up:0.8 hello:0.8 hello:new", "TCP"},
		{"upgrade, delayed hello", "up:0.8 up:new hello:new hello:0.8", "TCP, then fragments"},
		{"upgrade, long after a delayed hello", "up:0.8 up:new hello:new hello:0.8 later", "fragments"},
		{"upgrade, delayed hello before the notice", "up:0.8 hello:new hello:0.8 up:new", "fragments"},

		{"to 0.9, notice first", "up:new hello:new later up:0.9 hello:0.9 later", "fragments"},
		{"to 0.9, hello first", "up:new hello:new later hello:0.9 up:0.9 later", "fragments"},
		{"to 0.9, no notice yet", "up:new hello:new hello:0.9", "fragments"},
		{"0.9 restarts, hello first", "up:0.9 hello:0.9 later hello:0.9 up:0.9 later", "fragments"},
		{"the same run of 0.9 returns", "up:0.9 hello:0.9 down later back", "fragments"},
		{"0.9 to 0.8, no hello yet", "up:0.9 hello:0.9 later up:0.8", "TCP"},
		{"0.9 to 0.8, no notice yet", "up:0.9 hello:0.9 hello:0.8", "TCP"},
		{"0.9 to 0.8 after a short run", "up:0.9 hello:0.9 up:0.8 hello:0.8", "TCP"},
		{"0.9 to 0.8 by way of a later release", "up:0.9 hello:0.9 up:new hello:new later up:0.8", "TCP"},
	} {
		if got := play(t, tt.script); got != tt.want {
			t.Errorf("%s (%s): %s, want %s", tt.name, tt.script, got, tt.want)
		}
	}
}
