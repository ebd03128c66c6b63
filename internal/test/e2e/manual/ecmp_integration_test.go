//go:build integration

package manual

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// TestActiveActiveSection rolls out the BGP page's active/active configuration, and runs the commands that follow it.
func TestActiveActiveSection(t *testing.T) {
	t.Parallel()
	const path = "../../../../docs/how-to/bgp.md"
	page := testfile.Read(t, ".", path)
	section := regexp.MustCompile("(?s)## Active/active services\n.*?```yaml\n(.*?)```(.*?)\n## ").FindStringSubmatch(page)
	if section == nil {
		t.Fatal("the page has no active/active configuration")
	}
	config, transcript := section[1], section[2]

	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	l := lab.Start(t, "testdata/ecmp.clab.yml", lab.Options{})
	r := &hostlab.Reader{T: t, Lab: l, Hosts: hostlab.BootWithSSH(t, l, deb, "lb-1", "lb-2", "lb-3"), Update: *hostlab.Update}
	for _, h := range r.Hosts {
		h.Run("apt install /root/rhid_*.deb")
		testfile.Write(t, h.File("/etc/haproxy/haproxy.cfg"), testfile.Read(t, hostlab.Testdata(t, "start"), "haproxy.cfg"), 0o644)
		h.StartHAProxy()
	}
	testfile.Write(t, r.Hosts["lb-1"].File("/root/rhid.yaml"), config, 0o644)
	r.Console(`lb-1# umask 077; rhid keys generate > gossip.keys
lb-1# rhid config router rhid.yaml --router 10.1.0.1 > router.conf
lb-1# scp router.conf router:
router# vtysh -f router.conf
router# sysctl -qw net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.lan.send_redirects=0
lb-1# rhid rollout rhid.yaml > rollout.txt
`)
	r.Varies = regexp.MustCompile(`beijing: .*`) // the router's hash decides where the path probes arrive
	got := r.Read(transcript)
	if r.Update {
		testfile.Write(t, path, strings.Replace(page, transcript, got, 1), 0o644)
	}
	// The connections of a single client reach both of the remaining nodes.
	r.Update = false
	r.Console("client$ curl -s -H 'Connection: close' 'http://10.255.0.10:8080/[1-40]' | sort -u\nlb-2\nlb-3\n")
}
