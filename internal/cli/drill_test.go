package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDrillChecksItsFlagsBeforeItStarts(t *testing.T) {
	dir := t.TempDir()
	for _, tc := range []struct {
		flags []string
		exit  int
		want  string
	}{
		{nil, exitUsage, "--why is required"},
		{[]string{"--why", "x", "--for", "soon"}, exitUsage, "--for"},
		{[]string{"--why", "x", "--html", filepath.Join(dir, "missing", "r.html")}, exitUsage, "--html: open"},
		{[]string{"--why", "x", "--html", filepath.Join(dir, "r.html")}, exitUnreachable, "absent.sock"},
	} {
		var out bytes.Buffer
		args := append([]string{"drill", "node:a1", "--socket", filepath.Join(dir, "absent.sock")}, tc.flags...)
		if exit := run(args, &out, &out); exit != tc.exit || !strings.Contains(out.String(), tc.want) {
			t.Errorf("%v: exit %d, %q; want %d, %q", tc.flags, exit, &out, tc.exit, tc.want)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("files left behind: %v, %v", left, err)
	}
}
