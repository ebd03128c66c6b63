package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"rhid/internal/test/testfile"
)

func TestDoctorReportsAProblemWithoutADaemon(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "rhid.yaml")
	testfile.Write(t, file, "no_such_key: true\n", 0o600)
	var out strings.Builder
	status := Run(Build{}, []string{"doctor", "--config", file, "--socket", filepath.Join(dir, "absent.sock")}, &out, &out)
	if status != 1 || !strings.Contains(out.String(), "PROBLEM config") {
		t.Errorf("exit status %d:\n%s", status, &out)
	}
}
