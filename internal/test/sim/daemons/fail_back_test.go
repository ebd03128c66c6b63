package daemons

import (
	"strings"
	"testing"
	"time"
)

// The spare n2 has room for one service, so s1 is at n3 while both main nodes are away. The main node of s0 returns first,
// which frees the spare. That must not draw s1, whose own main node is about to return too.
func TestSpareThatGetsRoomLeavesTheFailbackToTheMainNode(t *testing.T) {
	shape := Shape{Nodes: 4, Sites: 2, Services: 2, Announcers: 1, Failback: "auto", Capacity: 1, TwoDC: true}
	shape.edit = strings.NewReplacer("n1, n0, n3, n2", "n1, n2, n3, n0", "n0, n1, n2, n3", "n0, n2, n3, n1")
	observe(t, shape, func(o *observer) {
		o.kill("n0")
		o.after(detection, "s0", "n2")
		o.kill("n1")
		o.after(detection, "s1", "n3")

		o.start("n0", false)
		time.Sleep(twoDCFailback * 2 / 3)
		o.start("n1", false)
		o.wantPreferredNodes(failbackDone)
		o.wantHistory("s0", "n0 - n2 n0+n2 n0")
		o.wantHistory("s1", "n1 - n3 n1+n3 n1")
	})
}
