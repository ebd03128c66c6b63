package failover

import (
	"testing"

	"rhid/internal/failover/timing"
)

func TestOnlyAChangeOfItsOwnStateIsFollowedUp(t *testing.T) {
	r := standbyRig(t)
	followsUp := func(event Event) bool {
		return r.Step(r.node.Now, event).NextWake.Equal(r.node.Now.Add(timing.FollowUp))
	}
	r.equal("same verdict", followsUp(ExportsChanged{atmVIP: {Service: "atm"}}), false)
	r.equal("new verdict", followsUp(r.says("peer", "atm", failedPeer)), true)
}
