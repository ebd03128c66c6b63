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

// stateScript is typical of keepalived's: it needs root, and does not notice that it has failed.
const stateScript = "#!/bin/sh\necho $3 >/var/lib/vrrp/state\necho done\n"

func shadowUnderShippedUnit(t *testing.T, deb string) {
	h := hostlab.StartHosts(t, deb, oneNodeConf, 1)[0]
	wantSysctls := func(when, want string) {
		t.Helper()
		if got := h.Ask("cd /proc/sys/net/ipv4/conf/all; echo $(cat arp_ignore arp_announce)"); got != want {
			t.Errorf("%s, arp_ignore and arp_announce are %s, want %s", when, got, want)
		}
	}
	restartWith := func(file, setting string) {
		h.Run("cd /etc/systemd/system; mkdir -p $(dirname " + file + "); printf '[Service]\\n" + setting + "\\n' >" + file +
			"; systemctl daemon-reload; systemctl restart rhid")
	}
	awaitAdvice := func(advice string) {
		t.Helper()
		h.Until("doctor advises "+advice, func() bool { return strings.Contains(h.Ask("rhid doctor; true"), advice) })
	}
	testfile.Write(t, h.File("/usr/bin/notify-script"), stateScript, 0o755)
	receiver := "notify: [{name: vrrp, exec: {command: [/usr/bin/notify-script], keepalived: true}}]\n"
	testfile.Write(t, h.File("/etc/rhid/rhid.yaml"), oneNodeConf+receiver, 0o644)
	h.Run("systemctl stop rhid; rm -f /run/rhid-sysctls; install -d -o rhid-check /var/lib/vrrp; " +
		"cd /proc/sys/net/ipv4/conf/all; echo 0 >arp_ignore; echo 0 >arp_announce")
	h.Run("/var/lib/dpkg/info/rhid.postinst configure")
	wantSysctls("after the installation", "0 0")

	restartWith("rhid.service.d/shadow.conf", "Environment=RHID_SHADOW=1")
	awaitAdvice("ReadWritePaths")
	wantSysctls("in shadow mode", "0 0")
	if findings := h.Ask("rhid doctor; true"); strings.Contains(findings, "arp_ignore") {
		t.Errorf("doctor asks for what the unit will do:\n%s", findings)
	}
	restartWith("rhid-exec.service.d/state.conf", "ReadWritePaths=/var/lib/vrrp")
	h.Until("the script has run", func() bool { return h.Ask("cat /var/lib/vrrp/state") == "BACKUP" })

	restartWith("rhid.service.d/shadow.conf", "")
	wantSysctls("when live", "1 2")
	h.Until("the script knows the role", func() bool { return h.Ask("cat /var/lib/vrrp/state") == "MASTER" })
	h.Run("dpkg -r rhid")
	wantSysctls("after the removal", "0 0")
}
