//go:build integration

package proxy

import (
	"os"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

const posPort = 8444

// startTwoServices runs web, whose server is at 10.9.1.1:8443, and pos, whose server is at 10.9.1.2:8444. The first is active on lb-1.
func startTwoServices(t *testing.T) *pair {
	t.Helper()
	p := newPair(t)
	p.Node("servers").ServeBackend(posPort)
	p.lb1.Run("cd /root; rhid init --asn 65010 --router 10.1.0.1 --router-asn 65000 --node lb-1=10.1.0.11,lb-2=10.1.0.12 " +
		"--vip web=10.255.0.10 --port web=443 --haproxy web=10.9.1.1:8443 --vip pos=10.255.0.20 --port pos=8583 --haproxy pos=10.9.1.2:8444")
	p.lb1.Run("echo 10.1.0.12 lb-2 >>/etc/hosts; cd /root; rhid-push-files rhid.yaml")
	p.rollOut()
	p.lb1.Run("rhid failback --wait 1m")
	return p
}

// pushWhile pushes an edit of haproxy.cfg, and runs an event as soon as the first node has installed the file.
func (p *pair) pushWhile(edit string, event func()) (output string) {
	p.t.Helper()
	p.lb1.Run("cd /root; " + edit)
	edited := testfile.Read(p.t, p.lb1.File("/root"), "haproxy.cfg")
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		output, err = p.lb1.Stdout("rhid-push-files rhid.yaml 2>&1")
	}()
	p.WaitFor("the first step", patience, func() bool {
		for _, h := range p.hostsByName() {
			if installed, _ := os.ReadFile(h.File("/etc/haproxy/haproxy.cfg")); string(installed) == edited {
				return true
			}
		}
		return false
	})
	event()
	<-done
	if err != nil {
		p.t.Fatalf("the push was blamed: %v\n%s", err, output)
	}
	return output
}

func TestPushIsBlamedOnlyForItsOwnHarm(t *testing.T) {
	t.Parallel()
	p := startTwoServices(t)
	servers := p.Node("servers")
	terminals := p.client.StartTerminals(service, lab.TerminalOptions{Held: 8})

	p.pushWhile("echo '# first' >>haproxy.cfg", func() {
		servers.DropTCP(posPort) // The first check after the reload is lost.
		<-time.After(1500 * time.Millisecond)
		servers.AcceptTCP(posPort)
	})
	// The terminals are now in an old worker, which the statistics do not show.
	steps := p.lb1.Run("cd /root; rhid-push-files rhid.yaml --force --dry-run")
	if strings.Index(steps, "lb-2:") > strings.Index(steps, "lb-1:") {
		t.Errorf("the busiest node goes first:\n%s", steps)
	}
	p.lb1.Run(`cd /root; cp haproxy.cfg good.cfg; sed -i 's/^listen pos/&\n  option httpchk/' haproxy.cfg`)
	p.wantFailure("rhid-push-files rhid.yaml", "status 1", "at 10.9.1.2:8444, is down", "every node has its previous files")
	p.lb1.Run("cd /root; mv good.cfg haproxy.cfg; rhid status servers --up 10.9.1.0/24 --wait 1m; rhid failback --wait 1m")
	if result := terminals.Stop(); result.Losses() > 0 {
		t.Errorf("the terminals of web: %v", result)
	}

	servers.ServeBackend(8445)
	servers.RefuseTCP(8443)
	p.lb1.Until("web is down", func() bool { return strings.Contains(p.lb1.Ask("rhid status"), "all-down") })
	output := p.pushWhile("sed -i s/:8443/:8445/ haproxy.cfg", func() { servers.RefuseTCP(posPort) })
	if !strings.Contains(output, "the other nodes have lost it too") {
		t.Errorf("the push does not mention the dead server:\n%s", output)
	}
	p.lb1.Run("rhid status servers --up 10.9.1.1:8445 --wait 1m")
}

func TestPushUndoesNobodysWork(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.initForPushes()
	p.lb1.Run("cd /root; chmod 600 haproxy.cfg; rhid-push-files rhid.yaml")
	for _, h := range p.hostsByName() {
		h.Run("! find /root/haproxy.cfg /etc/haproxy/haproxy.cfg -perm -o=r | grep .")
	}

	const asColleague = "SUDO_USER=colleague rhid-push-files rhid.yaml"
	p.lb1.Run("cd /root; mkdir usual one two; cp haproxy.cfg usual; for d in one two; do cp rhid.yaml haproxy.cfg nftables.conf $d; done")
	p.lb1.Run("cd /root; echo '# job' >>haproxy.cfg; rhid-push-files rhid.yaml; echo '# colleague' >>haproxy.cfg; " + asColleague)
	p.wantFailure("cp usual/* . && rhid-push-files rhid.yaml", "status 2", "would undo revision 3", "colleague@", "+# colleague")
	p.lb1.Run("cd /root; echo '# colleague' >>haproxy.cfg; rhid-push-files rhid.yaml")

	p.lb1.Run("cd /root/one; echo '# one' >>haproxy.cfg; " + asColleague + " --overwrite")
	p.wantFailure("cd two; echo '# two' >>haproxy.cfg; rhid-push-files rhid.yaml", "status 2", "no pushed.base", "-# one", "--revision 5")
	p.lb1.Run("cd /root/two; rhid-push-files rhid.yaml --revision 5; echo '# two' >>haproxy.cfg; rhid-push-files rhid.yaml")
	p.lb2.Run("grep -q '# one' /etc/haproxy/haproxy.cfg && grep -q '# two' /etc/haproxy/haproxy.cfg")

	// Ctrl-C signals the whole process group. It comes during a slow reload of lb-2, which goes first and is reached by ssh.
	p.lb2.Run(`mkdir -p /run/systemd/system/haproxy.service.d; cd /run/systemd/system/haproxy.service.d
		printf '[Service]\nExecReload=/bin/sleep 3\n' >slow.conf; systemctl daemon-reload`)
	output := p.lb1.Ask(`cd /root/two; echo '# third' >>haproxy.cfg; sed -i -e '/name: lb-1/{h;d}' -e '/name: lb-2/G' rhid.yaml
		setsid env --default-signal=INT rhid-push-files rhid.yaml >log 2>&1 &
		until ssh lb-2 grep -q third /etc/haproxy/haproxy.cfg || ! kill -0 $!; do :; done; kill -INT -$!; wait; cat log`)
	if !strings.Contains(output, "interrupted\nevery node has its previous files") {
		t.Errorf("after Ctrl-C, the push says:\n%s", output)
	}
}

func TestEmptyNeedsAReadingFromEveryNode(t *testing.T) {
	t.Parallel()
	p := startTwoServices(t)
	// 443 and 8000 add up to the server's port. The push leaves the terminals in an old worker.
	p.lb1.Run("cd /root; sed -i 's/10.9.1.1:8443 check/10.9.1.1:+8000 check port 8443/' haproxy.cfg; rhid-push-files rhid.yaml")
	terminals := p.client.StartTerminals(service, lab.TerminalOptions{Held: 8})
	p.lb1.Run(`cd /root; sed -i '/server web-1/{s/$/ weight 0/;p;s/web-1 10.9.1.1/web-2 10.9.1.2/;s/ weight 0//}' haproxy.cfg`)
	p.lb1.Run("cd /root; rhid-push-files rhid.yaml")
	const awaitEmpty = "rhid status servers --empty web-1 --wait "
	p.wantFailure(awaitEmpty+"2s", "status 1", "web/web-1 has 8 connections")
	p.wantFailure("rhid status servers --empty '' --wait 2s", "status 2", "empty value")
	terminals.Stop()
	p.lb1.Run(awaitEmpty + "1m")

	for _, silent := range []*hostlab.Host{p.lb2, p.lb1} {
		silent.Run("systemctl kill --signal STOP haproxy")
		unknown := "the servers of " + silent.Name + " are not known"
		p.wantFailure(awaitEmpty+"4s", "status 1", unknown)
		p.wantFailure("rhid status servers --up web-2 --wait 4s", "status 1", unknown)
		if listing, err := p.lb1.Stdout("rhid status servers"); err == nil || !strings.Contains(listing, unknown) {
			t.Errorf("got %v and:\n%s", err, listing)
		} else {
			t.Log(listing)
		}
		silent.Run("systemctl kill --signal CONT haproxy")
		p.lb1.Run(awaitEmpty + "1m")
	}
}
