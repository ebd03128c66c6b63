//go:build integration

package proxy

import (
	"regexp"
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

var wayBack = regexp.MustCompile(`to return to the previous files, run: (.*)`)

// initForPushes writes the operator's files on lb-1.
func (p *pair) initForPushes() {
	p.lb1.Run("cd /root; rhid init --asn 65010 --router 10.1.0.1 --router-asn 65000 --node lb-1=10.1.0.11,lb-2=10.1.0.12 " +
		"--vip 10.255.0.10 --port 443 --haproxy 10.9.1.1:8443")
	testfile.Write(p.t, p.lb1.File("/root/nftables.conf"), pushedRules, 0o644)
	p.lb1.Run("echo 10.1.0.12 lb-2 >>/etc/hosts")
}

// TestPushFilesReloadsOnlyWhatDiffers changes one thing at a time, and compares the reloads that the next push reports.
func TestPushFilesReloadsOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.initForPushes()
	p.lb2.Run("rm /usr/bin/rhid /usr/bin/rhid-push-files") // A node may have any release.

	const (
		rules1, proxy1 = "lb-1: nftables has loaded nftables.conf\n", "lb-1: HAProxy has loaded haproxy.cfg\n"
		rules2, proxy2 = "lb-2: nftables has loaded nftables.conf\n", "lb-2: HAProxy has loaded haproxy.cfg\n"
	)
	wantReloads := func(after, flags, want string) {
		t.Helper()
		out, err := p.lb1.Stdout("rhid-push-files " + flags + " rhid.yaml")
		out = wayBack.ReplaceAllString(out, "")
		if want == "" && !strings.Contains(after, "name") {
			want = "nothing has changed: every node runs these files"
		}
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
	p.wantFailure("rhid-push-files rhid.yaml", "status 1", "node lb-2: HAProxy has not loaded", "every node has its previous files")
	p.lb1.Run("! grep -q extra /etc/haproxy/haproxy.cfg && ! ss -ltn | grep -q ':81 '")
	p.lb2.Run("! grep -q extra /etc/haproxy/haproxy.cfg; echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind")
	wantReloads("a failed reload", "", proxy1+proxy2)

	p.lb1.Run("cd /root; mv haproxy.cfg haproxy-$(rhid config nodes rhid.yaml | cut -f 2 | uniq).cfg")
	wantReloads("a new name", "", "")
	p.lb2.Run("cd /root; test ! -e haproxy.cfg && cmp haproxy-*.cfg /etc/haproxy/haproxy.cfg && ls nodes nftables.conf")
}

// wantFailure runs a command on lb-1, whose error must have all the texts.
func (p *pair) wantFailure(line string, texts ...string) {
	p.t.Helper()
	out, err := p.lb1.Stdout(line)
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			p.t.Errorf("%s must fail and say %q, but: %v\n%s", line, text, err, out)
		}
	}
}

// TestPushFilesLosesNoFile begins with copies of the files but no record, as 0.9.0 has stored them. rhid does not run.
func TestPushFilesLosesNoFile(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.initForPushes()
	p.lb1.Run("cd /root; rhid-push-files rhid.yaml; cp haproxy.cfg first.cfg")
	for _, h := range p.hostsByName() {
		h.Run("rm -r /root/pushed.base /etc/rhid/pushed-files.json /var/lib/rhid-rollout/pushes")
	}
	push := func(flags string) string { return p.lb1.Run("cd /root; rhid-push-files rhid.yaml " + flags) }
	wantEverywhere := func(file string) {
		t.Helper()
		p.lb1.Run("cd /root; for n in lb-1 lb-2; do for f in haproxy.cfg /etc/haproxy/haproxy.cfg; do " +
			"ssh $n cat $f | cmp - " + file + " || exit; done; done")
	}

	p.lb2.Run("echo '# by hand' >>/etc/haproxy/haproxy.cfg")
	p.lb1.Run("cd /root; echo '# second' >>haproxy.cfg; cp haproxy.cfg second.cfg")
	p.wantFailure("rhid-push-files rhid.yaml", "status 2", "haproxy.cfg on lb-2 differs", "+# by hand", "--overwrite")
	if out := push("--overwrite --dry-run"); !strings.Contains(out, "+# second") || !strings.Contains(out, "lb-2: HAProxy would load") {
		t.Errorf("the dry run says:\n%s", out)
	}
	p.lb1.Run("cmp /root/first.cfg /etc/haproxy/haproxy.cfg")
	printed := wayBack.FindStringSubmatch(push("--overwrite"))
	if printed == nil {
		t.Fatal("the push has printed no way back")
	}
	wantEverywhere("second.cfg")
	p.lb2.Run("grep -q 'by hand' /var/lib/rhid-rollout/archive/previous/etc/haproxy/haproxy.cfg")
	p.lb1.Run("cd /root; mkdir stale; cp -a rhid.yaml nftables.conf haproxy.cfg pushed.base stale; " + printed[1] + " rhid.yaml")
	wantEverywhere("first.cfg")

	p.wantFailure("cd stale; rhid-push-files rhid.yaml", "status 2", "are older than", "+# second", "--revision 3")
	p.lb1.Run("cd /root; sed -i 's/10.9.1.1:8443/10.9.1.1:8444/' haproxy.cfg")
	p.wantFailure("rhid-push-files rhid.yaml", "status 1", "at 10.9.1.1:8444, is down", "every node has its previous files")
	p.lb1.Run("cd /root; cp first.cfg haproxy.cfg")
	wantEverywhere("first.cfg")

	// These rules cut the push's own connection, so lb-2 has to restore its rules alone. lb-1 reaches itself by its loopback device.
	p.lb1.Run("cd /root; cp nftables.conf good.conf; sed -i 's/tcp dport 22 counter accept/tcp dport 22 drop/' nftables.conf")
	p.wantFailure("rhid-push-files rhid.yaml", "status 1", "node lb-2: with the new nftables.conf, ssh cannot log in")
	p.lb2.Until("lb-2 has its old rules", func() bool { return !strings.Contains(p.lb2.Ask("nft list ruleset"), "22 drop") })
	p.lb1.Run("cd /root; cp good.conf nftables.conf; ssh lb-2 cat /etc/nftables.conf | cmp - good.conf")
	if out := push(""); !strings.Contains(out, "nothing has changed") {
		t.Errorf("after all failures, the push says:\n%s", out)
	}
}
