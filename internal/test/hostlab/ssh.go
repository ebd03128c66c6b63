package hostlab

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"

	"rhid/internal/sys/shellwords"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// SSHConfig names a key exchange, because the default one takes most of the CPU time of a login.
const SSHConfig = "StrictHostKeyChecking accept-new\nLogLevel ERROR\nBatchMode yes\nKexAlgorithms curve25519-sha256\n"

const sshdConfig = "/etc/ssh/lab_sshd_config"

// BootWithSSH gives nodes of a lab a systemd and an sshd, and root a key for all of them. The package lies in /root.
func BootWithSSH(t *testing.T, l *lab.Lab, deb string, names ...string) map[string]*Host {
	t.Helper()
	dir := t.TempDir()
	Output(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(dir, "id"))
	hosts := map[string]*Host{}
	for _, name := range names {
		h := &Host{T: t, Name: name, Network: l.Node(name)}
		h.Boot(dir, deb)
		h.Run("test ! -e /etc/rhid; mkdir -m 700 /root/.ssh /run/sshd") // the directory would hide a copy made before the installation
		testfile.Write(t, h.File("/root/.ssh/id_ed25519"), testfile.Read(t, dir, "id"), 0o600)
		testfile.Write(t, h.File("/root/.ssh/authorized_keys"), testfile.Read(t, dir, "id.pub"), 0o600)
		testfile.Write(t, h.File("/root/.ssh/config"), SSHConfig, 0o600)
		h.Run("rm -f /var/lib/man-db/auto-update")        // Otherwise each installation indexes the man pages.
		h.Run("echo 127.0.1.1 " + name + " >>/etc/hosts") // sudo looks its host up
		h.Run("ssh-keygen -A; echo Subsystem sftp internal-sftp >" + sshdConfig + "; /usr/sbin/sshd -f " + sshdConfig)
		hosts[name] = h
	}
	return hosts
}

// Stdout runs a command as the host's user, in that user's home. An error has all that it printed.
func (h *Host) Stdout(line string) (string, error) {
	var stderr bytes.Buffer
	cmd := h.Command("cd /root; " + line)
	if h.User != "" {
		cmd = h.Command(shellwords.Join([]string{
			"setpriv", "--reuid", h.User, "--regid", h.User, "--init-groups", "env", "-i", "-C", h.Home(),
			"HOME=" + h.Home(), "USER=" + h.User, "PATH=" + h.Home() + "/bin:/usr/bin:/bin", "sh", "-c", line,
		}))
	}
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w\n%s%s", err, out, &stderr)
	}
	return string(out), err
}
