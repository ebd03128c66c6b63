//go:build integration

package importer

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The samples are only worth importing if the original programs accept them.
func TestOriginalProgramsAcceptTheSamples(t *testing.T) {
	for _, argv := range [][]string{
		{"keepalived", "--config-test", "--use-file", "keepalived/lb-1/keepalived.conf"},
		{"keepalived", "--config-test", "--use-file", "keepalived/lb-2/keepalived.conf"},
		{"exabgp", "--test", "exabgp/lb-1.conf"},
		{"exabgp", "--test", "exabgp/lb-2.conf"},
	} {
		file, err := filepath.Abs(filepath.Join("testdata", argv[len(argv)-1]))
		if err != nil {
			t.Fatal(err)
		}
		// keepalived looks its interface up, so each program gets a network namespace with one.
		const setUp = `ip link add eth0 type veth peer name eth1 && ip addr add 10.1.0.11/24 dev eth0 && exec "$@"`
		inNamespace := []string{"--net", "sh", "-c", setUp, "sh"}
		cmd := exec.CommandContext(t.Context(), "unshare", slices.Concat(inNamespace, argv[:len(argv)-1], []string{file})...)
		cmd.Env = append(os.Environ(), "exabgp_api_cli=false", "exabgp_daemon_user=root")
		if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "syntax error") {
			t.Errorf("%v: %v\n%s", argv, err, out)
		}
	}
}
