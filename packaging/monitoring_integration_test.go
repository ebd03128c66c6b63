//go:build integration

package packaging

import (
	"os/exec"
	"testing"
)

// The alert rules must load in Prometheus, and fire.
func TestAlertRules(t *testing.T) {
	for _, args := range [][]string{
		{"promtool", "check", "rules", "rhid.rules.yml"},
		{"promtool", "test", "rules", "rhid.rules.test.yml"},
		{"promtool", "check", "config", "--syntax-only", "prometheus.yml"},
		{"amtool", "check-config", "alertmanager.yml"},
	} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = "monitoring"
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v: %v\n%s", args, err, out)
		}
	}
}
