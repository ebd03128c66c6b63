//go:build integration

package packaging

import (
	"strings"
	"testing"
)

func TestAnsibleRole(t *testing.T) {
	t.Parallel()
	f := bootPair(t)
	f.op.run(`cd /root; rm gossip.keys; cp -r /usr/share/doc/rhid/packaging/ansible .
		printf '[rhid]\n10.1.0.11\n10.1.0.12\n[rhid:vars]\nansible_python_interpreter=/usr/bin/python3\n' >inventory`)
	const environment = "HOME=/root LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1 "
	play := func(options string, parts ...string) string {
		t.Helper()
		const command = "ansible-playbook -i inventory ansible/site.yml -e rhid_config=/root/rhid.yaml -e rhid_package=$(ls /root/*.deb) "
		return f.want(f.op, environment+command+options, true, parts...)
	}
	f.want(f.op, "cd ansible; "+environment+"ansible-lint --offline --strict site.yml roles", true)
	play("--check")
	f.want(f.hosts[0], "test -e /usr/bin/rhid", false)
	play("", "lb-1: started and verified", "lb-2: started and verified")
	f.awaitRest()
	f.underLoad(func() {
		if out := play(""); strings.Count(out, "changed=0") != 2 {
			t.Errorf("the second run changes something:\n%s", out)
		}
		before := f.status(f.hosts[0]).Config.Digest
		writeFile(t, f.op.file("/root/rhid.yaml"), f.edit("delay: 2s", "delay: 3s"), 0o644)
		if play("--check", "failback.delay: 2s -> 3s"); f.status(f.hosts[0]).Config.Digest != before {
			t.Error("check mode has changed the configuration")
		}
		for _, h := range f.hosts { // as an upgrade does
			h.run("dpkg -i /root/*.deb")
		}
		play("", "1. lb-2: drain, restart", "lb-1: restarted and verified")
	})
}
