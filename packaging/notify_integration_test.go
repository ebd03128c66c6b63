//go:build integration

package packaging

import (
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// notifyScript leaves a helper that keeps writing to the script's outputs, and counts its rounds.
const notifyScript = `[ "$3" = MASTER ] || exit 0
(while echo out && echo err >&2; do echo round >>/tmp/rounds; sleep 0.1; done) &
`

func notifyHelperUnderShippedUnit(t *testing.T, deb string) {
	h := hostlab.StartHosts(t, deb, oneNodeConf, 1)[0]
	testfile.Write(t, h.File("/usr/bin/notify-script"), notifyScript, 0o644)
	receiver := "notify: [{name: vrrp, exec: {command: [/bin/sh, /usr/bin/notify-script], keepalived: true}}]\n"
	testfile.Write(t, h.File("/etc/rhid/rhid.yaml"), oneNodeConf+receiver, 0o644)
	h.Run("systemctl restart rhid")
	h.Until("the helper outlives its script", func() bool {
		return strings.Count(h.Ask("cat /tmp/systemd-private-*-rhid-exec.service-*/tmp/rounds"), "round\n") >= 10
	})
	const helpers = "pgrep -c -u rhid-check -f notify-script"
	if got := h.Ask(helpers); got == "0" {
		t.Error("the helper is gone")
	}
	h.Run("systemctl restart rhid-exec")
	if got := h.Ask(helpers); got != "0" {
		t.Errorf("%s helpers after a restart of rhid-exec, which the manual says ends them", got)
	}
}
