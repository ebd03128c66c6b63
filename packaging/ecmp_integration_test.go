//go:build integration

package packaging

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rhid/internal/test/lab"
)

// TestActiveActiveSection rolls out the BGP page's active/active configuration, and runs the commands that follow it.
func TestActiveActiveSection(t *testing.T) {
	t.Parallel()
	const path = "../docs/how-to/bgp.md"
	page := text(t, ".", path)
	section := regexp.MustCompile("(?s)## Active/active services\n.*?```yaml\n(.*?)```(.*?)\n## ").FindStringSubmatch(page)
	if section == nil {
		t.Fatal("the page has no active/active configuration")
	}
	config, transcript := section[1], section[2]

	deb := one(t, filepath.Join(buildPackages(t, "package"), "*.deb"))
	l := lab.Start(t, "testdata/ecmp.clab.yml", lab.Options{})
	r := &reader{t: t, lab: l, hosts: bootWithSSH(t, l, deb, "lb-1", "lb-2", "lb-3"), update: *update}
	for _, h := range r.hosts {
		h.run("apt install /root/rhid_*.deb")
		writeFile(t, h.file("/etc/haproxy/haproxy.cfg"), text(t, ".", "testdata/start/haproxy.cfg"), 0o644)
		h.startHAProxy()
	}
	writeFile(t, r.hosts["lb-1"].file("/root/rhid.yaml"), config, 0o644)
	r.console(`lb-1# umask 077; rhid keys generate > gossip.keys
lb-1# rhid config router rhid.yaml --router 10.1.0.1 > router.conf
lb-1# scp router.conf router:
router# vtysh -f router.conf
router# sysctl -qw net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.lan.send_redirects=0
lb-1# rhid rollout rhid.yaml > rollout.txt
`)
	r.varies = regexp.MustCompile(`beijing: .*`) // the router's hash decides where the path probes arrive
	got := r.read(transcript)
	if r.update {
		writeFile(t, path, strings.Replace(page, transcript, got, 1), 0o644)
	}
	// The connections of a single client reach both of the remaining nodes.
	r.update = false
	r.console("client$ curl -s -H 'Connection: close' 'http://10.255.0.10:8080/[1-40]' | sort -u\nlb-2\nlb-3\n")
}
