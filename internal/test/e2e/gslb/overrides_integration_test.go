//go:build integration

package gslb

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"rhid/internal/test/lab"
)

// TestAnswersFollowOverrides runs its scenarios in turn on one network. Each restores the normal state.
func TestAnswersFollowOverrides(t *testing.T) {
	t.Parallel()
	n := startNetwork(t, "mode: manual", "mode: auto")
	testPercentages(n)
	testGroupSwitch(n)
	testSiteDrain(n)
	testDrill(n, "group:payments", expected{"ebank": nearest, "pay": allShanghai})
	testDrill(n, "site:beijing", expected{"ebank": allShanghai, "pay": allShanghai})
	testDrillRefusal(n)
	testSessionSurvivesChangedAnswer(n)
}

func testPercentages(n *network) {
	n.rhid("switch web --to site:shanghai --percent 20")
	first := n.waitShares("20% shift", "ebank", northTelecom, shares{bjTelecom: 80, shTelecom: 20})
	n.rhid("switch web --to site:shanghai --percent 70")
	second := n.waitShares("70% shift", "ebank", northTelecom, shares{bjTelecom: 30, shTelecom: 70})
	n.expectMovesOnlyTo(shTelecom, first, second)
	n.waitShares("a shift divides all regions", "ebank", southTelecom, shares{bjTelecom: 30, shTelecom: 70})
	n.rhid("switch web --auto")
	n.waitShares("end of the shift", "ebank", northTelecom, shares{bjTelecom: 100})
}

func testGroupSwitch(n *network) {
	n.rhid("switch group:payments --to site:shanghai --wait 50s")
	n.waitAnswers("group switch", expected{"pay": allShanghai, "ebank": nearest})
	n.rhid("switch group:payments --auto")
	n.waitAnswers("end of the group switch", expected{"pay": allBeijing})
}

// testDrillRefusal leaves mobile with only site-local services, so a drill that spared them would not move it.
func testDrillRefusal(n *network) {
	n.reload("front-sh, web], prefer", "front-sh], prefer")
	n.eventually("refusal of the drill", func() error {
		out := n.Node("sh2").Must("sh", "-c", "rhid drill site:beijing --for 1s --why exercise 2>&1; true")
		if !strings.Contains(out, "no node would take front-bj over") {
			return fmt.Errorf("it prints %s", out)
		}
		return nil
	})
}

func testSiteDrain(n *network) {
	n.rhid("drain site:beijing --why maintenance")
	n.waitAnswers("site drain", expected{"ebank": allShanghai, "pay": allShanghai})
	n.logIn(northTelecom, bjTelecom) // a cached answer still works
	n.rhid("undrain site:beijing")
	n.waitAnswers("undrain", expected{"ebank": nearest, "pay": allBeijing})
}

func testDrill(n *network, subject string, during expected) {
	var drill *lab.Proc
	n.eventually("start of the drill", func() error { // refused until the previous scenario has settled
		if drill == nil || !drill.Running() {
			drill = n.Node("sh2").Start("drill", "rhid", "drill", subject, "--for", "5m", "--rto", "1m", "--why", "exercise")
			n.WaitFor("the drill's first line", waitLimit, func() bool { return drill.Output() != "" })
		}
		if !strings.Contains(drill.Output(), " started;") {
			return errors.New(drill.Output())
		}
		return nil
	})
	n.waitAnswers("drill of "+subject, during)
	n.logIn(northTelecom, bjTelecom) // a cached answer still works
	n.rhid("drill stop")
	n.waitAnswers("return without hold-down", expected{"ebank": nearest, "pay": allBeijing})
	n.eventually("drill report", func() error {
		if drill.Running() || !strings.Contains(drill.Output(), "aborted: stopped by") {
			return errors.New(drill.Output())
		}
		return nil
	})
}
