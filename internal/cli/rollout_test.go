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

func TestSudoPasswordFromStandardInput(t *testing.T) {
	for _, input := range []string{"two words", "two words\n", "two words\r\nanother line\n"} {
		cmd := newRolloutCmd()
		cmd.SetIn(strings.NewReader(input))
		flags := remoteFlags{command: "ssh", passwordFile: "-"}
		ssh, err := flags.ssh(cmd)
		if err != nil {
			t.Fatal(err)
		}
		for _, host := range []string{"lb-1", "lb-2"} {
			if got, err := ssh.Password(host, false); string(got) != "two words" || err != nil || !ssh.Sudo {
				t.Errorf("%q gives %s the password %q: %v", input, host, got, err)
			}
		}
	}
}
