package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/daemon"
)

const (
	guardedATM = "  - {name: atm, vips: [10.255.0.10/32], check: always}\n"
	guardedPOS = "  - {name: pos, vips: [10.255.0.20/32], check: always}\n"
)

// guardedNode is a daemon on loopback that runs with --last-good, as under the packaged unit.
type guardedNode struct {
	t         *testing.T
	name, dir string
	head      string // the file up to its services
	client    *controlhttp.Client
	process   *exec.Cmd
}

var guardedClusters atomic.Int32

// startGuarded starts a cluster with the services atm and pos.
func startGuarded(t *testing.T, names ...string) (nodes []*guardedNode) {
	t.Helper()
	t.Parallel()
	root, err := os.MkdirTemp("", "rhid") // t.TempDir is too long for a socket path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(root) })
	subnet := fmt.Sprintf("127.%d.%d", 110+guardedClusters.Add(1)%20, os.Getpid()%256)
	var head strings.Builder
	head.WriteString(`control: {socket: "${dir}/s"}
cluster: {state_dir: "${dir}", insecure: true, port: 19948, detection: lan, settle_timeout: 1s, path_probes: false}
bgp: {asn: 65010, port: -1}
vip: {bind: never}
stop: {drain_time: 100ms, timeout: 2s}
checks: {always: {type: file, path: "${dir}/rhid.yaml"}}
nodes:
`)
	for i, name := range names {
		fmt.Fprintf(&head, "  - {name: %s, address: %s.%d, vars: {dir: %s/%[1]s}, routers: [{address: %[2]s.254, asn: 65000, port: 1790}]}\n",
			name, subnet, i+1, root)
	}
	for _, name := range names {
		n := &guardedNode{t: t, name: name, dir: filepath.Join(root, name), head: head.String() + "services:\n"}
		n.client = controlhttp.NewClient(n.dir + "/s")
		n.must(os.Mkdir(n.dir, 0o700))
		t.Cleanup(n.kill)
		n.write(guardedATM + guardedPOS)
		n.start()
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.awaitStored()
		n.awaitLive(len(names))
	}
	return nodes
}

func (n *guardedNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatalf("%s: %v", n.name, err)
	}
}

func (n *guardedNode) write(services string) {
	n.t.Helper()
	writeNamesFile(n.t, n.dir, "rhid.yaml", n.head+services)
}

func (n *guardedNode) start() {
	n.t.Helper()
	n.process = startupChild(n.t, n.dir)
	n.process.Args = append(n.process.Args, "--", "--node", n.name, "--log-level", "error")
	n.process.Stderr = n.t.Output()
	n.must(n.process.Start())
	n.await("an answer", func(*control.Status) bool { return true })
}

func (n *guardedNode) kill() {
	if n.process != nil {
		_ = n.process.Process.Kill() // it may have ended with the test's context
		_ = n.process.Wait()
		n.process = nil
	}
}

func (n *guardedNode) restart() {
	n.t.Helper()
	n.kill()
	n.start()
}

func (n *guardedNode) await(what string, done func(*control.Status) bool) {
	n.t.Helper()
	for deadline := time.After(time.Minute); ; {
		s, err := n.client.Status(n.t.Context())
		if err == nil && done(&s) {
			return
		}
		select {
		case <-deadline:
			n.t.Fatalf("%s: waiting for %s: %v, %+v, %+v", n.name, what, err, s.Config, s.Cluster)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// awaitStored waits until the configuration in force is the last good one, and no confirmation is left.
func (n *guardedNode) awaitStored() {
	n.t.Helper()
	n.await("the last good copy", func(s *control.Status) bool {
		saved, err := daemon.ReadLastGood(n.dir)
		return err == nil && saved.Digest == s.Config.Digest && !fileExists(n.dir+"/confirmed.json")
	})
}

// awaitLive waits until the node has settled with that many live nodes, which all run its configuration.
func (n *guardedNode) awaitLive(count int) {
	n.t.Helper()
	n.await("the peers", func(s *control.Status) bool {
		if s.Cluster == nil {
			return true
		}
		live := slices.DeleteFunc(slices.Clone(s.Cluster.Nodes), func(peer control.Node) bool { return peer.Liveness != "alive" })
		differs := func(peer control.Node) bool { return peer.Digest != live[0].Digest }
		return s.Cluster.Certainty != "settling" && len(live) == count && !slices.ContainsFunc(live, differs)
	})
}

func (n *guardedNode) awaitServices(count int, alarm string) {
	n.t.Helper()
	n.await(fmt.Sprintf("%d services and the alarm %q", count, alarm), func(s *control.Status) bool {
		return len(s.Services) == count && strings.Contains(s.Config.LastError, alarm) && (alarm == "") == (s.Config.LastError == "")
	})
}

func (n *guardedNode) reload(services string, within time.Duration) {
	n.t.Helper()
	n.write(services)
	_, err := n.client.ReloadWith(n.t.Context(), control.ReloadRequest{Yes: true, ConfirmWithin: within})
	n.must(err)
}

func (n *guardedNode) drain(subjects ...string) {
	n.t.Helper()
	for _, subject := range subjects {
		n.must(n.client.Intend(n.t.Context(), control.Intent{Kind: "drain", Subject: subject}))
	}
}

func overriddenSubjects(s *control.Status) (subjects []string) {
	for _, i := range clusterOf(s).Intents {
		subjects = append(subjects, i.Subject)
	}
	slices.Sort(subjects)
	return subjects
}

func (n *guardedNode) awaitOverrides(subjects ...string) {
	n.t.Helper()
	n.await(fmt.Sprint("the overrides ", subjects), func(s *control.Status) bool { return slices.Equal(overriddenSubjects(s), subjects) })
}

// wantOverridesAfterReload repeats the reload, at whose end the daemon clears the overrides that it may clear.
func (n *guardedNode) wantOverridesAfterReload(subjects ...string) {
	n.t.Helper()
	_, err := n.client.ReloadWith(n.t.Context(), control.ReloadRequest{})
	n.must(err)
	s, err := n.client.Status(n.t.Context())
	n.must(err)
	if got := overriddenSubjects(&s); !slices.Equal(got, subjects) {
		n.t.Fatalf("%s has the overrides %v, want %v", n.name, got, subjects)
	}
}

func TestNoCutOfTheFileRemovesAnythingAtAStart(t *testing.T) {
	dir := t.TempDir()
	head, _, _ := strings.Cut(startupText(dir, "", ""), "services:")
	whole := head + "checks: {always: {type: file, path: /etc/hostname}}\nservices:\n" + guardedATM +
		"  - name: pos\n    check: always\n    vips:\n      - 10.255.0.20/32\n      - 10.255.0.21/32\ninclude: [more.yaml, \"*.conf\"]\n"
	includes := []string{
		writeNamesFile(t, dir, "more.yaml", "services: [{name: b, vips: [10.255.0.30/32], check: always}]\n"),
		writeNamesFile(t, dir, "c.conf", "services: [{name: c, vips: [10.255.0.40/32], check: always}]\n"),
	}
	good, err := config.Load(writeNamesFile(t, dir, "rhid.yaml", whole), "lb")
	if err != nil {
		t.Fatal(err)
	}
	writeNamesFile(t, dir, "last-good.json", fmt.Sprintf(`{"node":"lb","text":%q,"digest":%q}`, config.Text(good), good.Written.Digest))
	wantLastGood := func(what string) {
		t.Helper()
		opts := startupOptions(dir)
		if err := loadStartupConfig(opts, t.Output()); err != nil || opts.Config.Written.Digest != good.Written.Digest || opts.FileError == nil {
			t.Fatalf("%s: the start ends with %v, and its alarm is %v", what, err, opts.FileError)
		}
	}
	for size := range len(whole) - 1 {
		writeNamesFile(t, dir, "rhid.yaml", whole[:size])
		wantLastGood(fmt.Sprintf("cut after %d bytes", size))
	}
	writeNamesFile(t, dir, "rhid.yaml", whole)
	for _, path := range slices.Backward(includes) {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		wantLastGood("without " + path)
	}
}

func TestStartRemovesOnlyWhatIsConfirmed(t *testing.T) {
	n := startGuarded(t, "a")[0]
	n.drain("service:pos")
	n.write(guardedATM)
	for range 2 {
		n.restart()
		n.awaitServices(2, "it removes service pos, VIP 10.255.0.20/32 of pos")
		n.awaitOverrides("service:pos")
	}
	n.await("the mark that stops 0.11.0", func(s *control.Status) bool {
		saved, err := daemon.ReadLastGood(n.dir)
		return err == nil && saved.Digest == s.Config.Digest && saved.Unconfirmed != ""
	})

	n.kill()
	err := confirmWhileStopped(n.dir+"/rhid.yaml", n.dir+"/s", syscall.ECONNREFUSED)
	if !errors.Is(err, syscall.ECONNREFUSED) || !strings.Contains(err.Error(), "the next start may") {
		t.Fatalf("the confirmation while the daemon is stopped: %v", err)
	}
	n.start()
	n.awaitServices(1, "")
	n.awaitOverrides()
	n.awaitStored()

	// The same file is refused again after the service has returned.
	n.reload(guardedATM+guardedPOS, 0)
	n.write(guardedATM)
	n.restart()
	n.awaitServices(2, "rhid reload --yes")

	n.write(guardedATM + "journal: {max_age: 1000h}\n")
	if _, err := n.client.ReloadWith(t.Context(), control.ReloadRequest{Yes: true}); !strings.Contains(fmt.Sprint(err), "restart the daemon") {
		t.Fatalf("a removal that needs a restart: %v", err)
	}
	n.restart()
	n.awaitServices(1, "")
}

func TestRemovalReachesANodeThatWasDown(t *testing.T) {
	nodes := startGuarded(t, "a", "b")
	a, b := nodes[0], nodes[1]
	b.drain("service:pos", "service:atm@b")
	a.awaitOverrides("service:atm@b", "service:pos")
	b.kill()
	a.reload(guardedATM, 0)
	a.awaitOverrides("service:atm@b")

	b.write(guardedATM)
	b.start()
	b.awaitServices(1, "")
	b.awaitOverrides("service:atm@b")
}

func TestNewServiceInheritsNothingFromANodeThatWasDown(t *testing.T) {
	nodes := startGuarded(t, "a", "b")
	a, b := nodes[0], nodes[1]
	b.drain("service:pos")
	b.must(b.client.Intend(t.Context(), control.Intent{Kind: "pin", Subject: "service:pos", Arg: "b"}))
	a.awaitOverrides("service:pos", "service:pos")
	b.kill()
	a.reload(guardedATM, 0)
	a.awaitOverrides()
	a.reload(guardedATM+guardedPOS, 0)
	b.start()
	for _, n := range nodes {
		n.awaitLive(2)
		n.awaitOverrides()
	}
}

func TestOverridesOutlastARemovalThatIsNotFinal(t *testing.T) {
	nodes := startGuarded(t, "a", "b")
	a, b := nodes[0], nodes[1]
	a.drain("service:pos")
	b.awaitOverrides("service:pos")
	a.reload(guardedATM, 0)
	a.wantOverridesAfterReload("service:pos") // b still has the service
	b.reload(guardedATM, time.Hour)
	a.awaitLive(2)
	a.wantOverridesAfterReload("service:pos") // b may roll back
	b.must(b.client.Confirm(t.Context()))
	a.awaitOverrides()
}

func TestNodeWithAnOlderFileClearsNoOverride(t *testing.T) {
	const added = "  - {name: new, vips: [10.255.0.30/32], check: always}\n"
	nodes := startGuarded(t, "a", "b")
	a, b := nodes[0], nodes[1]
	a.reload(guardedATM+guardedPOS+added, 0)
	a.drain("service:new")
	b.awaitOverrides("service:new")
	b.wantOverridesAfterReload("service:new")
	a.kill()
	b.awaitLive(1)
	b.wantOverridesAfterReload("service:new")
}
