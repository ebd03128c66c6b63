//go:build integration

package proxy

import (
	"strings"
	"testing"
)

// systemd's filter stands for a kernel without pidfd. The commands run on the other node.
func TestCheckThatWatchesNoProcessIsReported(t *testing.T) {
	p := newPair(t)
	p.lb1.Run(`mkdir -p /etc/systemd/system/rhid.service.d
		printf '[Service]\nSystemCallFilter=~pidfd_open\n' >/etc/systemd/system/rhid.service.d/no-pidfd.conf; systemctl daemon-reload`)
	p.lb1.Run(proxyExitInit)
	p.start()
	p.lb1.Run("rhid failback --wait 1m")
	want := func(command, sentence string) {
		t.Helper()
		out := p.lb2.Run(command)
		if !strings.Contains(strings.Join(strings.Fields(out), " "), sentence) {
			t.Errorf("%s lacks %q:\n%s", command, sentence, out)
		}
	}
	want("rhid doctor", "WARNING watch-exit on lb-1: the health check of web watches no process")
	want("rhid plan --fail node:lb-1", "proxy exits: up to 4.3 s, noticed by the health check, because watch_exit watches no process on lb-1")
	want("rhid plan -c /etc/rhid/rhid.yaml --fail node:lb-1", "proxy exits: up to 0.5 s, noticed by watch_exit, if it can watch the process")

	p.lb1.Run("rm /etc/systemd/system/rhid.service.d/no-pidfd.conf; systemctl daemon-reload; systemctl restart rhid")
	p.failBack()
	want("rhid plan --fail node:lb-1", "proxy exits: up to 0.5 s, noticed by watch_exit hung proxy")
	if out := p.lb2.Run("rhid doctor"); strings.Contains(out, "watch-exit") {
		t.Error(out)
	}
}
