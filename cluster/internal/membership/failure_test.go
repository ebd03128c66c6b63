package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
)

// quietGossip counts the requests for a reply.
type quietGossip struct {
	left     bool
	requests int
}

func (g *quietGossip) HasLeft(string) bool                           { return g.left }
func (g *quietGossip) RequestReply(string, time.Time, time.Duration) { g.requests++ }
func (*quietGossip) RemovedBy(string, time.Time) bool                { return false }
func (*quietGossip) IsSettling() bool                                { return false }
func (*quietGossip) PeerDown(string)                                 {}

func TestReportOfAFailureIsChecked(t *testing.T) {
	for name, tt := range map[string]struct {
		left, replies bool
		want          Liveness
	}{"silent": {want: Dead}, "forged": {replies: true, want: Alive}, "left": {left: true, want: Left}} {
		synctest.Test(t, func(t *testing.T) {
			fast, _ := ProfileOf("fast")
			gossip := &quietGossip{left: tt.left}
			table := NewTable(Settings{Self: "n0", Profile: fast}, events.NewQueue(time.Now))
			table.Gossip = gossip
			_, added := table.SetNodes([]Node{{Name: "n0"}, {Name: "n1"}})
			p := added[0]
			table.MarkAlive(p, identity.Meta{}, time.Now())
			table.MarkJoined(p)
			table.Suspect(p, time.Now())
			for range 10 {
				<-time.After(TickEvery)
				if tt.replies {
					p.RecordSigned(time.Now())
				}
				table.Step(time.Now())
			}
			if got := p.Liveness(); got != tt.want || gossip.requests == 0 != tt.left {
				t.Errorf("%s: %s after %d requests, want %s", name, got, gossip.requests, tt.want)
			}
		})
	}
}
