package cli

import (
	"strings"
	"testing"
)

func TestRolloutRefusesAnUnknownVendor(t *testing.T) {
	var out strings.Builder
	status := run([]string{"rollout", "--for", "cisko", "--dry-run", exampleFile}, &out, &out)
	if status != exitUsage || !strings.Contains(out.String(), `--for: nothing can be written for "cisko"`) {
		t.Errorf("exit status %d: %s", status, &out)
	}
}
