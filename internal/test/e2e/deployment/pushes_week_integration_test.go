//go:build integration

package deployment

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// mistakeWait is how long a mistake in a file may cost the clients of the first node that gets it.
const mistakeWait = 4 * time.Second

// TestPushes gives rhid-push-files the mistakes of a bank's weekly changes, while clients and terminals use every service.
func TestPushes(t *testing.T) {
	t.Parallel()
	d := startFreshHosts(t, "BGP", testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb")))
	d.follow(d.setupSteps())
	d.startFirstClients()
	d.judgeRest()
	d.step("a good push, interrupted and repeated", d.interruptPushes)
	d.step("a node misses a push", d.missPush)
	for _, mistake := range []struct {
		name, edit, message string
		harmsClients        bool
	}{
		{"a wrong port of a server", `'/server pos/s/:9000/:9001/' haproxy-*.cfg`, ":9001, is down", true},
		{"a bind without transparent", `'s/:8003 transparent/:8003/' haproxy-*.cfg`, "HAProxy has not loaded", true},
		{"rules without ssh", `'/dport 22 /d' nftables.conf`, "ssh cannot log in", false},
		{"rules without gossip", `'/gossip/d' nftables.conf`, "which gossip needs", false},
		{"rules without a service", `'/dport 8003 /d' nftables.conf`, "counter", true},
	} {
		d.step(mistake.name, func() {
			d.Must(operatorHost, "mkdir good && cp nftables.conf haproxy-*.cfg good && sed -i "+mistake.edit)
			if mistake.harmsClients {
				d.allowHarmWithinSites()
			}
			d.wantFailure(operatorHost, "rhid-push-files", "status 1", mistake.message, "every node has its previous files")
			d.Must(operatorHost, "mv good/* . && rmdir good")
			d.wantFilesInForce()
			d.failBack()
		})
	}
}

// allowHarmWithinSites lets a node fail its clients briefly, and its services move to its neighbour.
func (d *deployment) allowHarmWithinSites() {
	d.allowLossesAt(d.nodes()...)
	d.expected.networkWait = mistakeWait
	d.expected.nodesSeeOtherwise = true
	d.expected.mayVisit = func(s bankService, node string, _ experience) bool {
		return len(s.homes()) > 1 || isSameSite(s.main, node)
	}
}

func (d *deployment) wantFailure(host, line string, texts ...string) {
	d.T.Helper()
	out, err := d.Run(host, line)
	d.logf("%s# %s\n%s%v", host, line, out, err)
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			d.T.Errorf("%s must fail and say %q", line, text)
		}
	}
}

// wantFilesInForce demands that every node runs the operator's files.
func (d *deployment) wantFilesInForce() {
	d.T.Helper()
	if out := d.Must(operatorHost, "rhid-push-files --dry-run"); !strings.HasPrefix(out, "nothing has changed") {
		d.T.Errorf("not every node runs the operator's files:\n%s", out)
	}
}

// interruptPushes ends a push after its first and after its second node. Only the kill leaves the rollback to the nodes.
func (d *deployment) interruptPushes() {
	d.Must(operatorHost, "for file in nftables.conf haproxy-*.cfg; do echo '# changed' >>$file; done")
	for nodes, signal := range []string{"INT", "KILL"} {
		d.logf("%s", d.Must(operatorHost, fmt.Sprintf(": >log; rhid-push-files >log 2>&1 & "+
			"until test $(grep -c 'HAProxy has loaded' log) -gt %d; do kill -0 $! || exit; sleep 0.1; done; kill -%s $!; wait; cat log",
			nodes, signal)))
		for _, node := range d.nodes() {
			d.Must(node, "flock -w 30 /etc/rhid true && ! grep '# changed' /etc/nftables.conf /etc/haproxy/haproxy.cfg")
		}
	}
	d.Enter(operatorHost, "rhid-push-files", hostlab.AnyOutput)
	d.wantFilesInForce()
}

// missPush hides a node from ssh during a push. Doctor must name it, and it must not push its old files.
func (d *deployment) missPush() {
	const absent = "lb-sh-2"
	d.Must(operatorHost, `sed -i '1i Host `+absent+`\nControlPath none\nProxyCommand false\nHost *' .ssh/config`)
	d.Must(operatorHost, "echo '# missed' >>haproxy-shanghai.cfg")
	d.wantFailure(operatorHost, "rhid-push-files", "status 1", "not updated: "+absent+";")
	d.Must(operatorHost, "sed -i 1,4d .ssh/config")
	if finding := d.Hosts[absent].Ask("rhid doctor -o wide"); !strings.Contains(finding, "pushed-files") {
		d.T.Errorf("doctor does not name the old files:\n%s", finding)
	}
	d.wantFailure(absent, "rhid-push-files", "status 2", "-# missed", "nothing was changed")
	d.Enter(operatorHost, "rhid-push-files", hostlab.AnyOutput)
	d.Must(absent, "grep -q missed haproxy-shanghai.cfg && rhid-push-files && ! rhid doctor | grep pushed-files")
}
