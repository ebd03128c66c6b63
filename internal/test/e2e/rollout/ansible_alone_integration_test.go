//go:build integration

package rollout

import (
	"path/filepath"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

const ansibleDir = "../../../../packaging/ansible"

func TestAnsibleLint(t *testing.T) {
	dir := t.TempDir()
	hostlab.Output(t, "cp", "-r", ansibleDir, dir)
	// ansible-lint needs the Ansible that it was packaged with.
	hostlab.Output(t, "env", "-C", filepath.Join(dir, "ansible"), "PATH=/usr/bin:/bin", "HOME="+dir, "LC_ALL=C.UTF-8",
		"ansible-lint", "--offline", "--strict", "site.yml", "roles")
}

// TestAnsibleInstallsRPM runs the role's package tasks with dnf, which Debian has too.
func TestAnsibleInstallsRPM(t *testing.T) {
	dist := hostlab.BuildPackages(t, "package")
	rpm := testfile.Only(t, filepath.Join(dist, "*.rpm"))
	older := t.TempDir()
	hostlab.Output(t, "make", "-C", testfile.Root(t), "package",
		"VERSION=v"+hostlab.TestVersion, "PKG_VERSION=0.1", "BIN="+filepath.Join(dist, "../bin"), "DIST="+older)
	h := &hostlab.Host{T: t, Name: "lb-1"}
	h.Boot(t.TempDir(), rpm)
	hostlab.Output(t, "cp", "-r", ansibleDir, testfile.Only(t, filepath.Join(older, "*.rpm")), hostlab.BaseRPM(t, rpm), h.File("/root"))
	// On Debian, rpm does not know that the required programs are installed.
	h.Run("HOME=/root rpm --install --justdb /root/base.rpm")

	// Ansible chooses dnf by the distribution, and dnf needs the distribution's version.
	h.Run("mkdir -p /etc/dnf/vars; echo 9 >/etc/dnf/vars/releasever")
	testfile.Write(t, h.File("/root/ansible/rpm.yml"), `
- hosts: localhost
  tasks:
    - set_fact: {ansible_facts: {pkg_mgr: dnf}}
    - import_role: {name: rhid, tasks_from: package}
`, 0o644)
	f := &fleet{t: t}
	play := ansibleEnvironment + "ansible-playbook ansible/rpm.yml -e ansible_python_interpreter=/usr/bin/python3 -e rhid_package=/root/"
	f.want(h, play+filepath.Base(rpm)+" -e rhid_verify_signature=true", false, "not signed")
	f.want(h, play+filepath.Base(rpm), true)
	f.want(h, "HOME=/root rpm -q rhid", true, hostlab.TestVersion)
	f.want(h, play+filepath.Base(rpm), true, "changed=0")
	f.want(h, play+"$(ls rhid-0.1*.rpm)", true)
	f.want(h, "HOME=/root rpm -q rhid", true, "rhid-0.1")
}
