//go:build integration

package rollout

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// fleet is four installed hosts. The operator works in /root of lb-1, which is active.
type fleet struct {
	t      *testing.T
	lab    *lab.Lab
	hosts  []*hostlab.Host
	op     *hostlab.Host
	config string // in force
}

func TestRollout(t *testing.T) {
	t.Parallel()
	f := startFleet(t)
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"refusals", f.refuse}, {"a good change", f.change}, {"a restart", f.restart}, {"harm", f.harm},
		{"edited in place", f.editInPlace}, {"killed", f.kill},
		{"removing and adding a node", f.resize}, {"an upgrade", f.upgrade},
	} {
		began := time.Now()
		step.run()
		f.wantEverywhere(f.hosts...)
		if t.Logf("%s: %s", step.name, time.Since(began).Round(time.Second)); t.Failed() {
			return
		}
	}
}

func startFleet(t *testing.T) *fleet {
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	f := &fleet{t: t, lab: lab.Start(t, "testdata/rollout.clab.yml", lab.Options{})}
	names := []string{"lb-1", "lb-2", "lb-3", "lb-4"}
	hosts := hostlab.BootWithSSH(t, f.lab, deb, names...)
	for _, name := range names {
		hosts[name].Run("dpkg -i /root/*.deb")
		f.lab.Node(name).Serve(":8080")
		f.hosts = append(f.hosts, hosts[name])
	}
	f.op = f.hosts[0]
	f.op.Run(`cd /root; rhid init --node lb-1=10.1.0.11,lb-2=10.1.0.12,lb-3=10.1.0.13,lb-4=10.1.0.14 --router 10.1.0.1 \
		--router-asn 65000 --asn 65010 --vip 10.255.0.10 --port 8080`)
	f.lab.Node("router").WriteFile("/tmp/rhid.conf", f.op.Run("cat /root/router-10.1.0.1.conf"))
	f.lab.Node("router").Must("vtysh", "-f", "/tmp/rhid.conf")
	f.config = f.op.Run("cat /root/rhid.yaml") + "\n"
	f.succeed(f.edit("\n    order:", "\n    keep_connections: true\n    failback: {delay: 2s}\n    order:"), "")
	return f
}

func (f *fleet) edit(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(f.config) }

func (f *fleet) rollOut(config, arguments string) (string, error) {
	testfile.Write(f.t, f.op.File("/root/rhid.yaml"), config, 0o644)
	out, err := f.op.Stdout("rhid rollout " + arguments + " 2>&1")
	f.t.Logf("rhid rollout %s\n%s", arguments, out)
	return out, err
}

func (f *fleet) succeed(config, flags string) string {
	f.t.Helper()
	out, err := f.rollOut(config, "rhid.yaml "+flags)
	if err != nil {
		f.t.Fatal("the rollout failed")
	}
	f.config = config
	return out
}

func (f *fleet) fail(config, arguments string, want ...string) {
	f.t.Helper()
	out, err := f.rollOut(config, arguments)
	if lacks := func(text string) bool { return !strings.Contains(out, text) }; err == nil || slices.ContainsFunc(want, lacks) {
		f.t.Errorf("want a failure with %q", want)
	}
}

func (f *fleet) status(h *hostlab.Host) (status control.Status) {
	out, _ := h.Stdout("rhid status -o json") // it exits 1 with an alarm
	_ = json.Unmarshal([]byte(out), &status)  // a stopped daemon has an empty status
	return status
}

// wantEverywhere checks the files and the daemons, and that no rollback or drain is left.
func (f *fleet) wantEverywhere(hosts ...*hostlab.Host) {
	f.t.Helper()
	var checked struct{ Digest string }
	if err := json.Unmarshal([]byte(f.op.Run("rhid config check /etc/rhid/rhid.yaml -o json")), &checked); err != nil {
		f.t.Fatal(err)
	}
	for _, h := range hosts {
		if got := h.Run("cat /etc/rhid/rhid.yaml"); got != strings.TrimSpace(f.config) {
			f.t.Errorf("%s has the file\n%s", h.Name, got)
		}
		s := f.status(h)
		if s.Config.Digest != checked.Digest || !s.Config.RollbackAt.IsZero() || s.Config.LastError != "" || len(s.Cluster.Intents) > 0 {
			f.t.Errorf("%s: want %s for good and no override, got %+v, %+v", h.Name, checked.Digest, s.Config, s.Cluster)
		}
	}
}

// underLoad wants no new connection of a client to fail.
func (f *fleet) underLoad(change func()) {
	f.t.Helper()
	client := f.lab.Node("client").Probe("10.255.0.10:8080", 20*time.Millisecond)
	change()
	result := client.Stop()
	if f.t.Logf("the client: %+v", result); result.OK == 0 || result.OK != len(client.Attempts()) {
		f.t.Errorf("%d of %d connections succeeded", result.OK, len(client.Attempts()))
	}
}

func (f *fleet) refuse() {
	changed := f.edit("delay: 2s", "delay: 3s")
	if out, err := f.rollOut(changed, "rhid.yaml --dry-run"); err != nil || !strings.Contains(out, "failback.delay: 2s -> 3s") {
		f.t.Error("the dry run does not show the difference")
	}
	f.fail(changed+"typo: 1\n", "rhid.yaml", "rhid.yaml:")
	f.fail(changed, "rhid.yaml --no-copy", "deliver the files first", "nothing was changed")
	f.fail(f.edit("cluster: {", "cluster: {name: other, "), "rhid.yaml", "cannot see each other", "nothing was changed")
	f.lab.Node("lb-3").RefuseTCP(22)
	f.fail(changed, "rhid.yaml", "node lb-3 (10.1.0.13): ssh:", "nothing was changed")
	f.lab.Node("lb-3").AcceptTCP(22)
}

func (f *fleet) change() {
	const include = "conf d/it's $(touch pwned).yaml"
	f.op.Run(`mkdir "/root/conf d"`)
	testfile.Write(f.t, f.op.File("/root/"+include), "checks: {spare: {type: interface, device: lo}}\n", 0o644)
	f.underLoad(func() {
		out := f.succeed(f.edit("delay: 2s", "delay: 1s")+"include: [conf d/*.yaml]\n", "")
		if !strings.Contains(out, "4. lb-1: reload") {
			f.t.Error("the active node is not the last")
		}
	})
	if got := f.hosts[3].Run("ls /etc/rhid/conf\\ d; test ! -e /root/pwned"); got != filepath.Base(include) {
		f.t.Errorf("lb-4 has the includes %q", got)
	}
}

func (f *fleet) restart() {
	f.op.Run("rhid drain node:lb-3 --why CHG1")
	began := time.Now()
	f.underLoad(func() { f.succeed(f.config+"journal: {max_age: 1000h}\n", "") })
	for _, h := range f.hosts {
		s := f.status(h)
		if intents := s.Cluster.Intents; s.Started.Before(began) || len(intents) != 1 || intents[0].Why != "CHG1" {
			f.t.Errorf("%s started at %s, and has the overrides %+v", h.Name, s.Started, intents)
		}
	}
	f.op.Run("rhid undrain node:lb-3 --wait 30s")
}

func (f *fleet) harm() {
	for _, h := range f.hosts[:3] {
		h.Run("touch /etc/ready")
	}
	f.underLoad(func() {
		f.fail(f.edit(`{type: tcp, address: "self:8080"}`, "{type: file, path: /etc/ready}"), "rhid.yaml",
			"lb-3: reloaded and verified", "node lb-4: service web fails", "every node is back")
		f.fail(f.edit("asn: 65000", "asn: 65001"), "rhid.yaml --wait 6s", "node lb-2: there is no session", "every node is back")
	})
}

// editInPlace breaks only lb-1, whose file the operator has edited, and then has a tool deliver a good one.
func (f *fleet) editInPlace() {
	f.op.Run("rm /etc/ready")
	f.hosts[3].Run("touch /etc/ready")
	edited := f.edit(`{type: tcp, address: "self:8080"}`, "{type: file, path: /etc/ready}")
	testfile.Write(f.t, f.op.File("/etc/rhid/rhid.yaml"), edited, 0o640)
	f.fail(f.config, "", "node lb-1: service web fails", "every node is back")
	if kept := f.op.Run("cat /var/lib/rhid-rollout/archive/rejected/etc/rhid/rhid.yaml"); kept != strings.TrimSpace(edited) {
		f.t.Errorf("the operator's file was kept as\n%s", kept)
	}
	f.wantEverywhere(f.hosts...)

	delivered := f.edit("delay: 1s", "delay: 2s")
	for _, h := range f.hosts {
		testfile.Write(f.t, h.File("/etc/rhid/rhid.yaml"), delivered, 0o640)
	}
	f.succeed(delivered, "--no-copy")
}

func (f *fleet) upgrade() {
	began := time.Now()
	f.underLoad(func() { f.succeed(f.config, "--restart") })
	for _, h := range f.hosts {
		if started := f.status(h).Started; started.Before(began) {
			f.t.Errorf("%s has run since %s", h.Name, started)
		}
	}
}

// kill ends a rollout of restarts after its second node.
func (f *fleet) kill() {
	before := f.status(f.op).Config.Digest
	testfile.Write(f.t, f.op.File("/root/rhid.yaml"), f.edit("max_age: 1000h", "max_age: 2000h"), 0o644)
	f.underLoad(func() {
		f.op.Run("cd /root; rhid rollout rhid.yaml >rollout.log 2>&1 & echo $! >/root/rollout.pid")
		f.op.Until("two nodes have restarted", func() bool { return strings.Contains(f.op.Ask("cat /root/rollout.log"), "lb-3: restarted") })
		f.fail(f.config, "rhid.yaml --dry-run", "another rollout")
		f.op.Run("kill -KILL $(cat /root/rollout.pid)")
		for _, h := range f.hosts {
			h.Until("the agent has rolled back", func() bool { return h.Ask("pgrep -f 'rhid rollout-agen[t]'") == "" })
		}
	})
	for _, h := range f.hosts {
		h.Until("the previous configuration, and no drain", func() bool {
			s := f.status(h)
			return s.Config.Digest == before && len(s.Cluster.Intents) == 0
		})
	}
}

func (f *fleet) resize() {
	whole := f.config
	last := f.hosts[3]
	f.underLoad(func() {
		f.succeed(f.edit("  - {name: lb-4, site: main, address: 10.1.0.14}\n", "", ", lb-4]", "]"), "--yes")
		f.wantEverywhere(f.hosts[:3]...)
		if state := last.Ask("systemctl is-active rhid; systemctl is-enabled rhid"); state != "inactive\ndisabled" {
			f.t.Errorf("the removed node is %s", state)
		}
		f.op.Run("rhid keys rotate")
		misconfigured := strings.Replace(whole, "address: 10.1.0.14}", "address: 10.1.0.14, asn: 65011}", 1)
		f.fail(misconfigured, "rhid.yaml --wait 8s", "lb-4: started, but not verified", "lb-4 has no session with router")
		f.succeed(f.config, "--yes") // The change has stayed, so this removes the node again.
		if out := f.succeed(whole, "--yes"); !strings.Contains(out, "4. lb-4: install and start") {
			f.t.Error("the new node is not the last")
		}
	})
}
