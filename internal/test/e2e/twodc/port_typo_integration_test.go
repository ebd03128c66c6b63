//go:build integration

package twodc

import (
	"fmt"
	"strings"
	"time"

	"rhid/services"
)

// testPortTypo rolls a mistyped port over all nodes under traffic, faster than
// the checks fall and ignoring every error. The last node refuses it and serves.
func testPortTypo(d *dc) {
	s := settings{failback: "failback: {mode: auto, delay: 1s}"}
	d.up(s)
	d.forget()
	traffic := d.load("atm", clientInterval, "client-a", "client-b")
	typo := strings.ReplaceAll(d.config(s), ":9101", ":9111")
	for _, step := range []struct{ node, want string }{
		{"a1", "fails on this node"}, {"a2", "fails on this node"}, {"b1", "fails on this node"}, {"b2", "last node able to serve"},
	} {
		d.Node(step.node).WriteFile(dcConfig, typo)
		out, err := d.Node(step.node).Run("rhid", "reload", "--wait", "1m")
		if err == nil || !strings.Contains(fmt.Sprint(out, err), step.want) {
			d.t.Fatalf("reload on %s: %v, want a failure with %q:\n%s", step.node, err, step.want, out)
		}
	}
	for _, node := range []string{"a1", "a2", "b1"} {
		d.is(node, "atm", services.Out)
	}
	d.waitActive("atm", "b2")
	d.calm(time.Second)
	d.longest("port typo", traffic)
	d.noneLost("port typo", traffic)
}
