//go:build integration

package daemon

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"rhid/internal/config"
	"rhid/internal/test/lab"
)

// During an upgrade, `config diff` sends the resolved text to a daemon that refuses unknown keys.
// That text must therefore leave out a new key that has its default.
func TestResolvedExamplesLoadInTheRelease(t *testing.T) {
	t.Parallel()
	released := lab.BuildRelease(t, lab.LatestRelease)
	fixtures := t.TempDir()
	if err := lab.CopyFixtures(lab.LatestRelease, fixtures); err != nil {
		t.Fatal(err)
	}
	examples, err := filepath.Glob(fixtures + "/examples/*.yaml")
	if err != nil || len(examples) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	for _, example := range examples {
		text, err := os.ReadFile(example)
		if err != nil {
			t.Fatal(err)
		}
		cfg, err := config.Parse(example, text, nil)
		if err != nil {
			t.Fatal(err)
		}
		resolved := filepath.Join(t.TempDir(), "rhid.yaml")
		if err := os.WriteFile(resolved, []byte(config.Text(cfg)), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.CommandContext(t.Context(), released, "config", "check", "--no-files", resolved).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", example, err, out)
		}
	}
}
