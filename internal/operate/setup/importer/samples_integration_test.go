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

func TestHAProxyAcceptsTheListenerForACertificate(t *testing.T) {
	file := filepath.Join(t.TempDir(), "the $bank's.pem")
	pem, err := exec.CommandContext(t.Context(), "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
		"-nodes", "-subj", "/CN=www", "-keyout", "-").Output()
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, file, string(pem))
	for _, defaults := range []string{"mode tcp\noption tcplog\ndefault_backend b", "mode http\noption httplog"} {
		text := "defaults\nlog stderr local0\ntimeout client 1m\ntimeout server 1m\ntimeout connect 1s\n" + defaults +
			"\nfrontend www\nbind :443 ssl crt " + haproxyWord(file) + "\ndefault_backend b\nbackend b\nserver s 127.0.0.1:1 check\n"
		result, err := importWithHAProxy(t, vrrp(""), text)
		if err != nil {
			t.Fatal(err)
		}
		additions := result.HAProxyAdditions[0].Content
		writeFile(t, "whole.cfg", text+strings.Replace(additions, " user rhid", "", 1))
		out, err := exec.CommandContext(t.Context(), "haproxy", "-c", "-dW", "-f", "whole.cfg").CombinedOutput()
		if err != nil || !strings.Contains(additions, certificateFrontend) {
			t.Errorf("%v\n%s%s", err, out, additions)
		}
	}
}
