//go:build integration

package rollout

import (
	"encoding/base64"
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

// bootPair starts two new hosts, and an operator's machine that is not a node and has the files of rhid init.
func bootPair(t *testing.T) *fleet {
	deb := testfile.Only(t, filepath.Join(hostlab.BuildPackages(t, "package"), "*.deb"))
	f := &fleet{t: t, lab: lab.Start(t, "testdata/rollout.clab.yml", lab.Options{})}
	hosts := hostlab.BootWithSSH(t, f.lab, deb, "lb-1", "lb-2", "lb-4")
	f.hosts = []*hostlab.Host{hosts["lb-1"], hosts["lb-2"]}
	f.op = hosts["lb-4"]
	for _, h := range f.hosts {
		f.lab.Node(h.Name).Serve(":8080")
	}
	f.op.Run(`cd /root; dpkg -i *.deb; rhid init --node lb-1=10.1.0.11,lb-2=10.1.0.12 --router 10.1.0.1 \
		--router-asn 65000 --asn 65010 --vip 10.255.0.10 --port 8080 --allow 10.255.0.10; rhid config check rhid.yaml`)
	f.config = f.op.Run("cat /root/rhid.yaml") + "\n"
	f.config = f.edit("\n    order:", "\n    failback: {delay: 2s}\n    order:", "\nsites:", "\nconfirm_removals: false\nsites:")
	f.configureRouter(f.config)
	return f
}

func (f *fleet) configureRouter(config string) {
	testfile.Write(f.t, f.op.File("/root/rhid.yaml"), config, 0o644)
	f.lab.Node("router").WriteFile("/tmp/rhid.conf", f.op.Run("cd /root; rhid config router --secrets --router-wide rhid.yaml"))
	f.lab.Node("router").Must("vtysh", "-f", "/tmp/rhid.conf")
}

// want runs a command on a host, and ignores how its output is wrapped.
func (f *fleet) want(h *hostlab.Host, line string, succeeds bool, parts ...string) string {
	f.t.Helper()
	out, err := h.Stdout(line + " 2>&1")
	flat := strings.Join(strings.Fields(out), " ")
	if (err == nil) != succeeds || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(flat, part) }) {
		f.t.Fatalf("%s: want success %t and %q:\n%s", line, succeeds, parts, out)
	}
	return out
}

func (f *fleet) awaitRest() {
	f.t.Helper()
	for _, h := range f.hosts {
		h.Until("lb-1 is verified, and lb-2 its standby", func() bool {
			s := f.status(h)
			return len(s.Services) > 0 && !slices.ContainsFunc(s.Services, func(s control.Service) bool {
				return s.Verified != control.ServiceVerified || s.Standbys != 1 || len(s.Holders) != 1 || s.Holders[0].Node != "lb-1"
			})
		})
	}
}

func (f *fleet) runSecondDay(steps ...func()) {
	for _, h := range f.hosts {
		h.Run(`dpkg -i /root/*.deb; echo 'printf "\033]0;title\007"' >/root/.bashrc`)
	}
	if out := f.succeed(f.config, "--why CHG1"); strings.Contains(out, "rhid doctor") || !strings.Contains(out, "lb-2: started and verified") {
		f.t.Error("the first rollout is not plainly a success")
	}
	for _, step := range steps {
		f.awaitRest()
		step()
		for _, h := range f.hosts {
			s := f.status(h)
			if h.Run("cat /etc/rhid/rhid.yaml") != strings.TrimSpace(f.config) || !s.Config.RollbackAt.IsZero() || len(s.Cluster.Intents) > 0 {
				f.t.Errorf("%s has another file, or %+v, %+v", h.Name, s.Config, s.Cluster.Intents)
			}
		}
		if f.t.Failed() {
			return
		}
	}
}

func TestRolloutOfChanges(t *testing.T) {
	t.Parallel()
	f := bootPair(t)
	f.runSecondDay(f.mistypeVIP, f.changeVIP, f.addService, f.controlChanges, f.terminateAgent)
}

func TestRolloutOfNodesAndSecrets(t *testing.T) {
	t.Parallel()
	f := bootPair(t)
	f.runSecondDay(f.useSudo, f.changePassword, f.skipNode, f.reinstall, f.slipOnANode)
}

func TestRolloutOfCertificates(t *testing.T) {
	t.Parallel()
	f := bootPair(t)
	f.runSecondDay(f.addWebListener, f.rebuildFromPeer, f.renewCertificate, f.alternate, f.linkInStateDirectory)
}

const newCertificate = `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj /CN=rhid \
	-addext subjectAltName=IP:10.1.0.11,IP:10.1.0.12 -keyout web.key -out web.crt 2>/dev/null`

// wantListeners asks each node for its metrics, and trusts only the certificate in the operator's directory keep.
func (f *fleet) wantListeners() {
	f.t.Helper()
	for _, address := range []string{"10.1.0.11", "10.1.0.12"} {
		f.want(f.op, `curl -fsS --noproxy '*' --cacert keep/web.crt -H "Authorization: Bearer $(cat keep/viewer.token)" https://`+
			address+":9152/metrics", true, "rhid_ready")
	}
}

// addWebListener ends by deleting the local secrets, as the production page does.
func (f *fleet) addWebListener() {
	f.op.Run("cd /root; (umask 077; openssl rand -hex 16 >viewer.token); " + newCertificate)
	f.succeed(f.config+`web:
  listen: "self:9152"
  tls: {cert_file: /etc/rhid/web.crt, key_file: /etc/rhid/web.key}
  viewer: {token_file: /etc/rhid/viewer.token}
`, "--why CHG2")
	f.op.Run("cd /root; mkdir keep; mv web.crt web.key viewer.token bgp.password gossip.keys keep")
	f.wantListeners()
	f.want(f.hosts[0], "grep -rh rolled-out /var/lib/rhid/journal", true, "for root@lb-4: CHG1", "for root@lb-4: CHG2")
}

func (f *fleet) rebuildFromPeer() {
	f.hosts[1].Run("systemctl disable --now rhid; dpkg --purge rhid; rm -rf /etc/rhid; test ! -e /var/lib/rhid-rollout; dpkg -i /root/*.deb")
	f.underLoad(func() { f.want(f.op, "rhid rollout --from 10.1.0.11", true, "lb-2: started and verified") })
	f.wantListeners()
}

func (f *fleet) renewCertificate() {
	f.op.Run("cd /root; " + newCertificate + "; mv web.key new.key")
	f.fail(f.config, "rhid.yaml --replace-secrets lb-1,lb-2", "private key does not match", "every node is back")
	f.wantListeners()
	f.op.Run("cd /root; mv new.key web.key")
	f.underLoad(func() { f.succeed(f.config, "--replace-secrets lb-1,lb-2 --why renewal") })
	f.op.Run("cd /root; mv web.crt web.key keep")
	f.wantListeners()
	f.want(f.op, "rhid config history --from 10.1.0.12", true, "3 (running)", "renewal")
}

// alternate has one operator edit fetched files, and another the file on a node.
func (f *fleet) alternate() {
	f.want(f.op, "rhid config fetch --from 10.1.0.11 --dir a && sed -i 's/delay: 2s/delay: 3s/' a/rhid.yaml && rhid rollout a/rhid.yaml", true)
	f.want(f.hosts[1], "sed -i 's/delay: 3s/delay: 4s/' /etc/rhid/rhid.yaml && rhid rollout", true)
	f.want(f.op, "rhid rollout a/rhid.yaml", false, "the cluster has changed since", "by root@lb-2", "nothing was changed")
	f.want(f.op, "rm a/rhid.yaml; rhid config fetch --from 10.1.0.11 --dir a && rhid rollout a/rhid.yaml", true, "no node changes")
	f.config = f.edit("delay: 2s", "delay: 4s")
}

func (f *fleet) linkInStateDirectory() {
	h := f.hosts[1]
	h.Run("cd /var/lib/rhid; mv gossip.keys moved; ln -s moved gossip.keys")
	f.fail(f.config, "rhid.yaml", "gossip.keys is a symbolic link", "nothing was changed")
	h.Run("cd /var/lib/rhid; mv moved gossip.keys")
	f.want(h, "stat -c '%U %a' /var/lib/rhid-rollout", true, "root 700")
}

func (f *fleet) mistypeVIP() {
	client := f.lab.Node("client").Probe("10.255.0.10:8080", 50*time.Millisecond)
	f.fail(f.edit("10.255.0.10", "10.255.0.19"), "rhid.yaml --yes",
		"REMOVES VIP 10.255.0.10/32 of web", "The routers need a change first", "permit 10.255.0.19/32", "every node is back")
	f.awaitRest()
	if result := client.Stop(); result.LongestOutage > 10*time.Second {
		f.t.Errorf("the client: %+v", result)
	} else {
		f.t.Logf("the outage lasted %s", result.LongestOutage)
	}
}

func (f *fleet) changeVIP() {
	original := f.config
	moved := f.edit("vips: [10.255.0.10", "vips: [10.255.0.11", "allow: [10.255.0.10/32", "allow: [10.255.0.10/31")
	f.configureRouter(moved)
	if out := f.succeed(moved, "--yes"); !strings.Contains(out, "lb-1: reloaded and verified") {
		f.t.Error("the new VIP is not verified")
	}
	f.want(f.op, "rhid rollout --revision 1 --from 10.1.0.12 --why CHG2 --yes", true, "revision 1 is in force")
	f.want(f.op, "rhid config history --from 10.1.0.11", true, "root@lb-4 CHG1", "3 (running)", "return to revision 1: CHG2")
	if f.hosts[0].Run("cat /etc/rhid/rhid.yaml") != strings.TrimSpace(original) {
		f.t.Error("that is not the first file")
	}
	f.succeed(original, "--yes")
}

func (f *fleet) addService() {
	const pos = "  - {name: pos, vips: [10.255.0.20/32], ports: [8583], order: [lb-1, lb-2], check: {type: interface, device: lo}}\n"
	added := f.edit("allow: [", "allow: [10.255.0.20/32, ", "\n# For Prometheus", pos+"\n# For Prometheus")
	f.underLoad(func() {
		f.fail(added, "rhid.yaml --wait 12s", "permit 10.255.0.20/32", "is in force, but clients do not reach", "the routers' filter may lack it")
		f.succeed(f.config, "--yes")
		f.configureRouter(added)
		f.fail(added, "rhid.yaml --wait 12s --yes", "is in force, but clients do not reach", "port 8583 of 10.255.0.20 accepts no connections")
		f.succeed(f.config, "--yes")
		for _, h := range f.hosts {
			f.lab.Node(h.Name).Serve(":8583")
		}
		f.succeed(added, "--yes")
	})
}

func (f *fleet) controlChanges() {
	f.op.Run("cd /root; rhid config fetch --from 10.1.0.11 --revision 1 --dir old; rhid config fetch --from 10.1.0.11 --dir mine")
	out := f.want(f.op, `echo n | script -qec "rhid rollout old/rhid.yaml" /dev/null`, false, "[y/N]", "every change since", "cancelled")
	if !strings.HasPrefix(strings.TrimPrefix(out, "n\r\n"), "REMOVES service pos") {
		f.t.Errorf("the removal is not first:\n%s", out)
	}
	f.succeed(f.edit("delay: 2s", "delay: 3s"), "")
	f.op.Run("sed -i 's/delay: 2s/delay: 4s/' /root/mine/rhid.yaml")
	f.want(f.op, "rhid rollout mine/rhid.yaml", false, "the cluster has changed since", "nothing was changed")
}

// terminateAgent sends the signal that logind sends at the end of a session.
func (f *fleet) terminateAgent() {
	standby := f.hosts[1]
	before := f.status(f.hosts[1]).Config.Digest
	testfile.Write(f.t, f.op.File("/root/rhid.yaml"), f.edit("delay: 3s", "delay: 5s"), 0o644)
	f.op.Run("cd /root; rhid rollout rhid.yaml >rollout.log 2>&1 &")
	standby.Until("it has reloaded", func() bool { return f.status(standby).Config.Digest != before })
	standby.Run("pkill -TERM -f '^rhid rollout-agent'")
	f.op.Until("the rollout has failed", func() bool { return strings.Contains(f.op.Ask("cat /root/rollout.log"), "by itself") })
	standby.Until("it has rolled back", func() bool { return f.status(standby).Config.Digest == before })
}

func (f *fleet) useSudo() {
	const rule = "admin ALL=(root) /usr/bin/rhid rollout-agent\nDefaults log_input, log_output, !compress_io, requiretty\n"
	for _, h := range f.hosts {
		h.Run("useradd -m admin; echo admin:sesame | chpasswd; cp -r /root/.ssh /home/admin; chown -R admin /home/admin/.ssh")
		testfile.Write(f.t, h.File("/etc/sudoers.d/rhid"), rule, 0o440)
	}
	const login = ` --ssh "ssh -o 'User admin'" `
	f.op.Run("cd /root; umask 077; echo sesame >sudo.password; echo wrong >wrong.password")
	f.want(f.op, "rhid rollout --dry-run --sudo"+login, false, "!requiretty")
	for _, h := range f.hosts {
		testfile.Write(f.t, h.File("/etc/sudoers.d/rhid"), rule+"Defaults!/usr/bin/rhid !requiretty\n", 0o440)
	}
	f.want(f.op, "rhid rollout --dry-run --sudo"+login, false, "--sudo-password-file")
	f.want(f.op, "rhid rollout --dry-run --sudo-password-file wrong.password"+login, false, "does not accept the password")
	f.want(f.op, `(sleep 2; echo sesame) | script -qec "rhid rollout --dry-run --sudo --ssh 'ssh -l admin'" /dev/null`,
		true, "no node changes")
	f.underLoad(func() {
		// The nodes share a LAN, so the step has no warning of resets.
		f.want(f.op, "rhid rollout --restart --from 10.1.0.11 --sudo-password-file sudo.password"+login, true,
			"2. lb-1: drain, restart, undrain serving:", "lb-1: restarted and verified")
	})
	f.config = f.hosts[0].Run("cat /etc/rhid/rhid.yaml") + "\n"
	logged := f.hosts[0].Run("find /var/log/sudo-io -type f -exec cat {} +")
	for _, name := range []string{"bgp.password", "gossip.keys", "sudo.password"} {
		secret := f.op.Run("cat /root/" + name)
		if encoded := base64.StdEncoding.EncodeToString([]byte(secret + "\n")); strings.Contains(logged, secret) ||
			strings.Contains(logged, encoded) || !strings.Contains(logged, `"op":"inspect"`) {
			f.t.Errorf("sudo has logged %s, or nothing", name)
		}
	}
}

// changePassword follows the manual.
func (f *fleet) changePassword() {
	f.op.Run("echo Rchanged >/root/bgp.password")
	f.fail(f.config, "rhid.yaml", "--replace-secrets lb-1", "nothing was changed")
	f.fail(f.config, "rhid.yaml --replace-secrets lb-1,lb-2", "one node at a time")
	f.underLoad(func() {
		for node, address := range map[string]string{"lb-1": "10.1.0.11", "lb-2": "10.1.0.12"} {
			f.op.Run("cd /root; rhid rollout rhid.yaml --replace-secrets " + node + " >rollout.log 2>&1 &")
			printed := func(text string) func() bool {
				return func() bool { return strings.Contains(f.op.Ask("cat /root/rollout.log"), text) }
			}
			f.op.Until("it asks for the router", printed("set it on its routers"))
			f.lab.Node("router").Must("vtysh", "-c", "configure", "-c", "router bgp 65000", "-c", "neighbor "+address+" password Rchanged")
			f.op.Until("it has succeeded", printed("is in force on every"))
			f.awaitRest()
		}
	})
	if out := f.succeed(f.config, ""); !strings.Contains(out, "no node changes") || strings.Contains(out, "warning") {
		f.t.Error("a node lacks the password")
	}
}

func (f *fleet) skipNode() {
	standby := f.hosts[1]
	changed := f.edit("delay: 2s", "delay: 1s")
	hasAlarm := func(code string) func() bool {
		return func() bool {
			return slices.ContainsFunc(f.status(f.hosts[0]).Alarms, func(a control.Alarm) bool { return a.Code == code })
		}
	}
	standby.Run("systemctl stop rhid")
	f.lab.Node("lb-2").RefuseTCP(22)
	f.fail(changed, "rhid.yaml", "add --skip lb-2")
	f.succeed(changed, "--skip lb-2")
	f.hosts[0].Until("an alarm while it is down", hasAlarm(control.AlarmDigestDiffers))
	f.lab.Node("lb-2").AcceptTCP(22)
	standby.Run("systemctl start rhid")
	f.awaitRest()
	f.hosts[0].Until("an alarm while it is behind", hasAlarm(control.AlarmDigestDiffers))
	f.succeed(changed, "")
	f.hosts[0].Until("no alarm", func() bool { return !hasAlarm(control.AlarmDigestDiffers)() })
}

func (f *fleet) reinstall() {
	f.hosts[0].Run("rhid keys rotate")
	f.hosts[1].Run("systemctl disable --now rhid; rm -r /var/lib/rhid/* /var/lib/rhid-rollout/* /etc/rhid/*")
	f.underLoad(func() {
		if out := f.succeed(f.config, ""); !strings.Contains(out, "lb-1: trusts the new identity key of lb-2") {
			f.t.Error("the key is not trusted")
		}
		f.awaitRest()
	})
}

func (f *fleet) slipOnANode() {
	h := f.hosts[0]
	f.want(h, "su admin -c 'rhid status'", false, "join the socket's group")
	h.Run("chmod 600 /etc/rhid/rhid.yaml")
	f.want(h, "rhid config check", false, "the daemon's user cannot read /etc/rhid/rhid.yaml")
	f.want(h, "rhid doctor --bundle b.tar.gz; tar -xzOf b.tar.gz --wildcards '*/log.txt'", true, "session established")
}
