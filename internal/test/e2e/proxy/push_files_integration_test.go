//go:build integration

package proxy

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

const pushedRules = `table inet filter
delete table inet filter
table inet filter {
  chain input {
    type filter hook input priority filter; policy accept;
    iif lo accept
    tcp dport 22 counter accept
  }
}
table inet extra
`

// TestPushFilesReloadsOnlyWhatDiffers changes one thing at a time, and compares the reloads that the next push reports.
func TestPushFilesReloadsOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.lb1.Run("cd /root; rhid init --asn 65010 --router 10.1.0.1 --router-asn 65000 --node lb-1=10.1.0.11,lb-2=10.1.0.12 " +
		"--vip 10.255.0.10 --port 443 --haproxy 10.9.1.1:8443")
	testfile.Write(t, p.lb1.File("/root/nftables.conf"), pushedRules, 0o644)
	p.lb1.Run("echo 10.1.0.12 lb-2 >>/etc/hosts")
	p.lb2.Run("rm /usr/bin/rhid /usr/bin/rhid-push-files") // A node may have any release.

	const (
		rules1, proxy1 = "lb-1: nftables has loaded nftables.conf\n", "lb-1: HAProxy has loaded haproxy.cfg\n"
		rules2, proxy2 = "lb-2: nftables has loaded nftables.conf\n", "lb-2: HAProxy has loaded haproxy.cfg\n"
	)
	wantReloads := func(after, flags, want string) {
		t.Helper()
		out, err := p.lb1.Stdout("rhid-push-files " + flags + " rhid.yaml")
		if diff := cmp.Diff(strings.TrimSpace(want), strings.TrimSpace(out)); err != nil || diff != "" {
			t.Errorf("after %s: %v (-want +got):\n%s", after, err, diff)
		}
	}
	for _, step := range []struct {
		host         *hostlab.Host
		change, want string
	}{
		{p.lb1, "true", rules1 + proxy1 + rules2 + proxy2},
		{p.lb2, "nft add table inet rhid", ""},
		{p.lb1, "echo '# changed' >>nftables.conf", rules1 + rules2},
		{p.lb1, "echo '# changed' >>haproxy.cfg", proxy1 + proxy2},
		{p.lb2, "nft insert rule inet filter input tcp dport 443 drop", rules2},
		{p.lb2, "systemctl stop nftables", rules2},
		{p.lb2, "systemctl stop haproxy", proxy2},
		{p.lb2, "echo '# by hand' >>/etc/haproxy/haproxy.cfg; cp haproxy.cfg /etc/haproxy/", proxy2},
		{p.lb2, "systemctl restart nftables haproxy", ""},
	} {
		step.host.Run("cd /root; " + step.change)
		wantReloads(step.change, "", step.want)
	}
	wantReloads("no change", "--force", rules1+proxy1+rules2+proxy2)

	// This file is valid, but only lb-1 has the address, so lb-2's reload fails until it has that too.
	p.lb1.Run(`printf 'listen extra\n  bind 10.1.0.11:81\n' >>/root/haproxy.cfg`)
	if _, err := p.lb1.Stdout("rhid-push-files rhid.yaml"); err == nil || !strings.Contains(err.Error(), "not updated: lb-2;") {
		t.Errorf("the failed reload is not reported: %v", err)
	}
	p.lb2.Run("echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind")
	wantReloads("a failed reload", "", proxy2)

	p.lb1.Run("cd /root; mv haproxy.cfg haproxy-$(rhid config nodes rhid.yaml | cut -f 2 | uniq).cfg")
	wantReloads("a new name", "", "")
	p.lb2.Run("cd /root; test ! -e haproxy.cfg && cmp haproxy-*.cfg /etc/haproxy/haproxy.cfg && ls nodes nftables.conf monitor-host")
}
