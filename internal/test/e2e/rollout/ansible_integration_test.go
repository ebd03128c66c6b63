//go:build integration

package rollout

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// These tests use the first Ansible in PATH, which must be outside /tmp and /root for the hosts to see it.

const (
	ansibleEnvironment = "HOME=/root LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1 ANSIBLE_GATHERING=explicit "

	// The inventory's names are not those of the nodes, as nothing requires that.
	ansibleInventory = `[rhid]
first ansible_host=10.1.0.11
second ansible_host=10.1.0.12
[rhid:vars]
ansible_python_interpreter=/usr/bin/python3
`
)

// ansibleFleet is a pair of new hosts, and a control machine with the packaged role and the files of rhid init in /root.
type ansibleFleet struct{ *fleet }

func bootAnsibleFleet(t *testing.T) ansibleFleet {
	f := ansibleFleet{bootPair(t)}
	f.op.Run("cd /root; rm gossip.keys; mv *.deb rhid.deb; cp -r /usr/share/doc/rhid/packaging/ansible .")
	f.op.Run(`cd /root; sed 's/^  become: true/&\n  serial: 1\n  order: reverse_inventory/' ansible/site.yml >ansible/serial.yml`)
	f.write("inventory", ansibleInventory)
	t.Log(f.want(f.op, ansibleEnvironment+"ansible-playbook --version | head -1", true))
	return f
}

func (f ansibleFleet) write(name, content string) {
	f.t.Helper()
	testfile.Write(f.t, f.op.File("/root/"+name), content, 0o600)
}

func (f ansibleFleet) playbook(name, options string, succeeds bool, parts ...string) string {
	f.t.Helper()
	const variables = " -e rhid_config=/root/rhid.yaml -e rhid_package=/root/rhid.deb "
	return f.want(f.op, ansibleEnvironment+"ansible-playbook -i inventory ansible/"+name+variables+options, succeeds, parts...)
}

func (f ansibleFleet) play(options string, parts ...string) string {
	f.t.Helper()
	return f.playbook("site.yml", options, true, parts...)
}

func (f ansibleFleet) failedPlay(options string, parts ...string) string {
	f.t.Helper()
	return f.playbook("site.yml", options, false, parts...)
}

func (f ansibleFleet) playWithoutChange(options string) {
	f.t.Helper()
	if out := f.play(options); strings.Count(out, "changed=0") != len(f.hosts) {
		f.t.Errorf("the play changes something:\n%s", out)
	}
}

// wantUntouched fails if a change reaches a host's package, files or daemon.
func (f ansibleFleet) wantUntouched(h *hostlab.Host, change func()) {
	f.t.Helper()
	describe := func() string {
		const script = "dpkg-query -W rhid; systemctl show -p MainPID rhid; stat -c '%n %y' /etc/rhid/* /var/cache/rhid/*"
		return h.Ask(script) + f.status(h).Config.Digest
	}
	before := describe()
	change()
	if after := describe(); after != before {
		f.t.Errorf("%s has changed from\n%s\nto\n%s", h.Name, before, after)
	}
}

func TestAnsibleRole(t *testing.T) {
	t.Parallel()
	f := bootAnsibleFleet(t)
	f.play("--check")
	f.want(f.hosts[0], "test -e /usr/bin/rhid", false)
	f.playbook("serial.yml", "", true, "lb-1: started and verified", "lb-2: started and verified")
	f.awaitRest()
	f.underLoad(func() {
		f.playWithoutChange("")
		f.limitChange()
	})
}

func TestAnsibleOnARunningCluster(t *testing.T) {
	t.Parallel()
	f := bootAnsibleFleet(t)
	f.protectRemovals()
	f.underLoad(func() {
		f.limitLostNode()
		f.downgrade()
	})
}

func (f ansibleFleet) limitChange() {
	f.config = f.edit("delay: 2s", "delay: 3s")
	f.write("rhid.yaml", f.config)
	f.wantUntouched(f.hosts[0], func() {
		f.wantUntouched(f.hosts[1], func() { f.play("--check", "failback.delay: 2s -> 3s") })
		f.play("--limit second", "lb-2: reloaded and verified")
	})
	f.playbook("serial.yml", "", true, "lb-1: reloaded and verified")

	f.write("rhid.yaml", f.edit("  - {name: lb-2, site: main, address: 10.1.0.12}\n", "", ", lb-2]", "]"))
	f.wantUntouched(f.hosts[1], func() { f.failedPlay("--limit first -e rhid_allow_removals=true", "removes lb-2", "Add it to --limit") })
	f.write("rhid.yaml", f.config)
}

func (f ansibleFleet) protectRemovals() {
	const spare = "  - {name: spare, vips: [10.254.0.20/32], ports: [8080], order: [lb-1, lb-2], check: {type: interface, device: lo}}\n"
	f.config = regexp.MustCompile(`(?m)^confirm_removals:.*$`).ReplaceAllString(f.config, "")
	f.configureRouter(f.edit("allow: [", "allow: [10.254.0.20/32, ", "\nservices:\n", "\nservices:\n"+spare))
	f.play("")
	f.awaitRest()
	f.write("rhid.yaml", f.config)
	f.wantUntouched(f.hosts[1], func() { f.failedPlay("", "REMOVES service spare", "-e rhid_allow_removals=true") })
	f.play("-e rhid_allow_removals=true", "REMOVES service spare", "lb-1: reloaded and verified")
}

// limitLostNode wants no second cluster: a node that started alone would not be trusted, and would announce the VIP too.
func (f ansibleFleet) limitLostNode() {
	f.hosts[1].Run("dpkg --purge rhid; rm -rf /etc/rhid")
	f.failedPlay("--limit second", "add lb-1 to --limit")
	f.want(f.hosts[1], "systemctl is-active rhid", false)
	f.play("", "lb-2: started and verified")
	f.awaitRest()
}

// downgrade installs the same program under an older version, from a file on one host and from a repository on the other.
func (f ansibleFleet) downgrade() {
	const repack = `cd /root; mkdir repository; dpkg-deb -R %s /tmp/old; sed -i 's/^Version:.*/Version: 0.1/' /tmp/old/DEBIAN/control
		dpkg-deb -Znone -b /tmp/old repository/old.deb`
	f.op.Run(fmt.Sprintf(repack, "rhid.deb"))
	f.wantUntouched(f.hosts[0], func() {
		f.play("--limit second -e rhid_package=/root/repository/old.deb", "lb-2: restarted and verified")
	})
	f.hosts[0].Run(fmt.Sprintf(repack, "*.deb") + `
		mv repository /srv/; cd /srv/repository; chmod -R a+rX .
		{ dpkg-deb -f old.deb; echo Filename: ./old.deb; echo Size: $(stat -c %s old.deb)
		  echo SHA256: $(sha256sum <old.deb | cut -c-64); } >Packages
		rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list; apt-get update`)
	f.play("-e rhid_package= -e rhid_version=0.1", "lb-1: restarted and verified")
	for _, h := range f.hosts {
		f.want(h, "dpkg-query -W rhid", true, "rhid 0.1")
	}
	f.playWithoutChange("-e rhid_package= -e rhid_version=0.1")
}

// TestAnsibleVaultAndBecome logs in as users who need a sudo password, with every file encrypted.
func TestAnsibleVaultAndBecome(t *testing.T) {
	t.Parallel()
	f := bootAnsibleFleet(t)
	const token, password, setting = "token-from-the-vault", "sesame {{ open", "confidential-check"
	for _, h := range f.hosts {
		h.Run("useradd -m admin; echo 'admin:" + password + "' | chpasswd; cp -r /root/.ssh /home/admin; chown -R admin /home/admin/.ssh")
		testfile.Write(t, h.File("/etc/sudoers.d/rhid"), "admin,other ALL=(root) ALL\n", 0o440)
	}
	f.op.Run("cd /root; mkdir 'conf d'; echo vault-password >vault.password; echo another >another.password")
	f.write("sudo.password", password)
	encrypt := func(name, content, passwordFile string) {
		f.write(name, content)
		f.want(f.op, ansibleEnvironment+"ansible-vault encrypt --vault-password-file "+passwordFile+" '"+name+"'", true)
	}
	bgpPassword := f.op.Run("cat /root/bgp.password")
	config := f.config + "include: [conf d/*.yaml]\nweb: {listen: '127.0.0.1:9152', viewer: {token_file: /etc/rhid/viewer.token}}\n"
	encrypt("rhid.yaml", config, "vault.password")
	encrypt("conf d/checks.yaml", "checks: {spare: {type: interface, device: lo}}\n", "vault.password")
	encrypt("bgp.password", bgpPassword, "vault.password")
	encrypt("viewer.token", token, "another.password")
	encrypt("unrelated.yml", "of: another role", "another.password")

	const login = "-u admin --become-password-file sudo.password "
	const options = login + "--vault-password-file vault.password "
	log := f.failedPlay(login, "Ansible cannot decrypt /root/rhid.yaml")
	log += f.failedPlay(options, "Ansible cannot decrypt /root/viewer.token")
	f.want(f.hosts[0], "test -e /etc/rhid/viewer.token", false)
	encrypt("viewer.token", token, "vault.password")
	log += f.play(options + "-vvv")
	f.awaitRest()
	const request = "curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:9152/metrics -H "
	f.want(f.hosts[0], request+"'Authorization: Bearer "+token+"'", true, "200")
	f.want(f.hosts[0], request+"'Authorization: Bearer $ANSIBLE_VAULT;1.1;AES256'", true, "401")
	f.playWithoutChange(options)

	encrypt("conf d/checks.yaml", "checks: {spare: {type: "+setting+"}}\n", "vault.password")
	log += f.failedPlay(options, "/root/conf d/checks.yaml:1:", "--diff shows it")
	encrypt("conf d/checks.yaml", "checks: {"+setting+": {type: interface, device: lo}}\n", "vault.password")
	f.play(options+"--check --diff", setting)

	// The role must bring a fetched configuration's base revision up to date, although rhid sees another directory.
	f.op.Run("cd /root; rhid config fetch --from 10.1.0.11 --dir /srv/fetched; cp /srv/fetched/rhid.yaml.base .")

	// The second host gets a user and a password of its own.
	f.hosts[1].Run(`useradd -m other; echo other:barley-corn | chpasswd; mv /home/admin/.ssh /home/other; chown -R other /home/other/.ssh`)
	f.op.Run("mkdir /root/host_vars")
	encrypt("host_vars/second.yml", "{ansible_user: other, ansible_become_password: barley-corn}", "vault.password")
	f.underLoad(func() { log += f.play(options + "-vvv") })
	for _, h := range f.hosts {
		f.want(h, "cat '/etc/rhid/conf d/checks.yaml'", true, setting)
	}

	f.want(f.op, "cmp rhid.yaml.base /srv/fetched/rhid.yaml.base", false, "differ")

	gossipKey := f.hosts[0].Run("tail -1 /var/lib/rhid/gossip.keys")
	f.op.Run("cd /root; rm sudo.password router-*.conf") // The test has written these in plain text.
	for _, secret := range []string{token, password, "barley-corn", bgpPassword, gossipKey, setting} {
		if strings.Contains(log, secret) {
			t.Errorf("Ansible has logged %q", secret)
		}
		if found := f.op.Ask("grep -rlF -D skip -e '" + secret + "' /root /tmp /var/tmp /dev/shm /run/log"); found != "" {
			t.Errorf("%q is left in %s", secret, found)
		}
	}
}
