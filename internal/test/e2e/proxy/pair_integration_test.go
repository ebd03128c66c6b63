//go:build integration

package proxy

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

const (
	service  = "10.255.0.10:443"
	patience = time.Minute
)

// pair is the lab, in which lb1 is active and lb2 its standby.
type pair struct {
	*lab.Lab
	t        *testing.T
	lb1, lb2 *hostlab.Host
	client   *lab.Node
}

func newPair(t *testing.T) *pair {
	t.Helper()
	return newPairFrom(t, testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb")))
}

// newPairFrom installs the package deb on both nodes.
func newPairFrom(t *testing.T, deb string) *pair {
	t.Helper()
	l := lab.Start(t, "testdata/pair.clab.yml", lab.Options{})
	hosts := hostlab.BootWithSSH(t, l, deb, "lb-1", "lb-2")
	for _, h := range hosts {
		h.Run("apt install /root/rhid_*.deb")
		h.StartHAProxy()
	}
	l.Node("servers").ServeBackend(8443)
	p := &pair{l, t, hosts["lb-1"], hosts["lb-2"], l.Node("client")}
	return p
}

// start gives HAProxy and the router the files that `rhid init` has written on lb1, and rolls out.
func (p *pair) start() {
	p.t.Helper()
	operatorFile := func(name string) string { return testfile.Read(p.t, p.lb1.File("/root"), name) }
	for _, h := range []*hostlab.Host{p.lb1, p.lb2} {
		testfile.Write(p.t, h.File("/etc/haproxy/haproxy.cfg"), operatorFile("haproxy.cfg"), 0o644)
		h.Run("systemctl reload haproxy")
	}
	p.rollOut()
}

// rollOut configures the router and the nodes.
func (p *pair) rollOut() {
	p.t.Helper()
	p.Node("router").WriteFile("/root/rhid.conf", testfile.Read(p.t, p.lb1.File("/root"), "router-10.1.0.1.conf"))
	r := &hostlab.Reader{T: p.t, Lab: p.Lab}
	r.Must("router", "vtysh -f rhid.conf")
	r.Must("router", "sysctl -w net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.lan.send_redirects=0")
	p.lb1.Run("cd /root; rhid rollout rhid.yaml")
}

// failBack returns the service to lb1, once that is healthy.
func (p *pair) failBack() {
	p.t.Helper()
	p.lb1.Until("a healthy service", func() bool { return len(p.lb1.Status().Alarms) == 0 })
	p.lb1.Run("rhid failback --wait 1m")
}

func (p *pair) wantNoWarningOfDoctor() {
	p.t.Helper()
	out := p.lb1.Run("rhid doctor")
	// Only these warnings depend on the machine that runs the lab, which may not let systemd raise a limit.
	tolerated := strings.Count(out, "WARNING clock ") + strings.Count(out, "WARNING kernel ") + strings.Count(out, "WARNING memory-lock ")
	if strings.Count(out, "WARNING ") > tolerated {
		p.t.Error(out)
	}
}

// smallMaxconn replaces that of `rhid init`. It is also the length of the accept queue, which then overflows in 2 s.
const smallMaxconn = 40

// lowerMaxconn edits the file that `rhid init` has written.
func (p *pair) lowerMaxconn() {
	p.t.Helper()
	p.lb1.Patch(fmt.Sprintf("# haproxy.cfg\n-  maxconn 50000\n+  maxconn %d\n", smallMaxconn))
}

func (p *pair) fillHAProxy() (crowd []net.Conn) {
	p.t.Helper()
	for range smallMaxconn {
		conn, err := p.client.Dial(netip.MustParseAddrPort(service), patience)
		if err != nil {
			p.t.Fatal(err)
		}
		p.t.Cleanup(func() { conn.Close() })
		crowd = append(crowd, conn)
	}
	return crowd
}
