package cli

import (
	"bytes"
	"regexp"
	"testing"
)

func TestVersionFlagAndCommandPrintTheRelease(t *testing.T) {
	want := regexp.MustCompile(`^rhid \d+\.\d+\.\d+ \(commit \w+, built \S+, go.+\)\n$`)
	for _, arg := range []string{"--version", "version"} {
		var out bytes.Buffer
		if status := run([]string{arg}, &out, &out); status != 0 || !want.Match(out.Bytes()) {
			t.Errorf("rhid %s: status %d, output %q", arg, status, &out)
		}
	}
}
