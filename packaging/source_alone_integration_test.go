//go:build integration

package packaging

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// TestInstallFromClone installs the last commit from a file:// clone, deletes the clone, and
// starts a single node until a client reaches the VIP through FRR. TestStartPage does the same
// for the package.
func TestInstallFromClone(t *testing.T) {
	clone, commit := cloneLastCommit(t)
	staged := t.TempDir()
	hostlab.Output(t, "make", "-C", clone, "install", "DESTDIR="+staged)
	if err := os.RemoveAll(clone); err != nil {
		t.Fatal(err)
	}

	prefix := filepath.Join(staged, "usr/local")
	checkVersion(t, filepath.Join(prefix, "bin/rhid"), commit)
	for _, file := range testfile.List(t, prefix, "lib", "libexec") {
		if path := regexp.MustCompile(`/usr/(bin|lib|libexec|share/doc)/rhid`).FindString(testfile.Read(t, prefix, file)); path != "" {
			t.Errorf("%s refers to %s, outside the prefix", file, path)
		}
	}

	l := lab.Start(t, hostlab.Testdata(t, "start/start.clab.yml"), lab.Options{Binds: map[string]string{"/root/staged": prefix}})
	node := l.Node("lb-bj-1")
	node.Must("cp", "-r", "/root/staged/.", "/usr/local")
	node.Must("/usr/local/lib/rhid/setup")
	r := &hostlab.Reader{T: t, Lab: l, Prefix: "/usr/local", Rhid: map[string]*lab.Proc{}}
	r.Console(`lb-bj-1# /usr/local/bin/rhid init --node lb-bj-1=10.1.0.11 --router 10.1.0.1 --router-asn 65000 \
  --asn 65010 --vip 10.255.0.10 --port 8080 >/dev/null
lb-bj-1# install -o rhid -m 600 rhid.yaml bgp.password /etc/rhid
lb-bj-1# install -o rhid -m 600 gossip.keys /var/lib/rhid
lb-bj-1# scp router-10.1.0.1.conf tor-bj:
tor-bj# vtysh -f router-10.1.0.1.conf
lb-bj-1# systemctl enable --now rhid
tor-bj# vtysh -c 'show ip route 10.255.0.10' | grep -o 'via "bgp"'
via "bgp"
client$ curl -s http://10.255.0.10:8080/
lb-bj-1
`)
}

// TestGoInstall runs the binary of `go install` alone, without the clone, units or users, until
// a client reaches the VIP through FRR.
func TestGoInstall(t *testing.T) {
	clone, commit := cloneLastCommit(t)
	gobin := t.TempDir()
	// No linker flags. -buildvcs=auto is Go's default; the other settings share the build cache with make.
	hostlab.Output(t, "env", "GOBIN="+gobin, "CGO_ENABLED=0", "go", "install", "-C", clone, "-trimpath", "-buildvcs=auto", "./cmd/rhid")
	if err := os.RemoveAll(clone); err != nil {
		t.Fatal(err)
	}
	checkVersion(t, filepath.Join(gobin, "rhid"), commit)

	l := lab.Start(t, hostlab.Testdata(t, "start/start.clab.yml"), lab.Options{Binds: map[string]string{"/root/gobin": gobin}})
	node, router := l.Node("lb-bj-1"), l.Node("tor-bj")
	node.Must("sh", "-ec", `cd /root
gobin/rhid init --node lb-bj-1=10.1.0.11 --router 10.1.0.1 --router-asn 65000 --asn 65010 --vip 10.255.0.10 --port 8080
install -D -m 600 -t /etc/rhid rhid.yaml bgp.password
install -D -m 600 -t /var/lib/rhid gossip.keys`)
	router.WriteFile("/root/rhid.conf", node.Must("cat", "/root/router-10.1.0.1.conf")+"\n")
	router.Must("vtysh", "-f", "/root/rhid.conf")
	daemon := node.Start("rhid", "/root/gobin/rhid", "run", "--config", "/etc/rhid/rhid.yaml")
	l.WaitFor("the VIP in the router's table", time.Minute, func() bool {
		if !daemon.Running() {
			t.Fatalf("rhid exited: %s", daemon.Output())
		}
		return router.BGP("10.255.0.10/32").Best && len(router.Kernel("10.255.0.10/32")) > 0
	})
	if got := strings.TrimSpace(l.Node("client").Must("curl", "-sS", "-m", "10", "http://10.255.0.10:8080/")); got != "lb-bj-1" {
		t.Errorf("the VIP answers %q, want lb-bj-1", got)
	}
}

// cloneLastCommit returns a file:// clone of the checkout, and its commit as rhid prints it.
func cloneLastCommit(t *testing.T) (dir, commit string) {
	t.Helper()
	checkout, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	dir = t.TempDir()
	hostlab.Output(t, "git", "clone", "--quiet", "--depth=1", "file://"+checkout, dir)
	return dir, hostlab.Output(t, "git", "-C", dir, "rev-parse", "HEAD")[:12]
}

func checkVersion(t *testing.T, binary, commit string) {
	t.Helper()
	want := regexp.MustCompile(`^rhid v?\d+\.\d+\.\d+\S* \(commit ` + commit + `, built \d{4}-`)
	got := hostlab.Output(t, binary, "--version")
	if !want.MatchString(got) {
		t.Errorf("%s --version prints %q, want %s", binary, got, want)
	}
	t.Log(strings.TrimSpace(got))
}
