package hostlab

import (
	"io/fs"
	"path/filepath"
	"testing"

	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

const (
	// JumpHost is the name of the host that BootJumpHost starts.
	JumpHost = "jump"
	// Operator is the ordinary user who works there.
	Operator = "alice"

	// addOperator creates the account. sshd would refuse a locked one, so it gets an impossible password.
	addOperator = "useradd -m -U -p '*' " + Operator + "; install -d -m 700 -o " + Operator + " ~" + Operator + "/.ssh"
)

// BootJumpHost starts a host that has no sshd, sudo, nft or HAProxy, and shares the network of a lab's node.
// The operator has an ssh key there, and the package at home.
func BootJumpHost(t *testing.T, network *lab.Node, deb string) *Host {
	t.Helper()
	h := &Host{T: t, Name: JumpHost, User: Operator, Network: network}
	h.Boot(t.TempDir(), deb)
	h.Run("rm /usr/bin/sudo /usr/sbin/nft /usr/sbin/haproxy; " + addOperator)
	h.Run("install -o " + Operator + " -m 644 /root/*.deb " + h.Home())
	if _, err := h.Stdout("ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519"); err != nil {
		t.Fatal(err)
	}
	h.WriteInHome(".ssh/config", SSHConfig, 0o600)
	return h
}

// AdmitOperator lets the operator of a jump host log in, with a rule for sudo such as "NOPASSWD: ALL".
func (h *Host) AdmitOperator(jump *Host, sudoRule string) {
	h.T.Helper()
	h.Run(addOperator)
	key := testfile.Read(h.T, jump.File(jump.Home()), ".ssh/id_ed25519.pub")
	testfile.Write(h.T, h.File("/home/"+Operator+"/.ssh/authorized_keys"), key, 0o644)
	testfile.Write(h.T, h.File("/etc/sudoers.d/operator"), Operator+" ALL=(root) "+sudoRule+"\n", 0o440)
}

// ForbidRootLogin sets PermitRootLogin no, and deletes the keys and shared connections by which the host could log in to another.
func (h *Host) ForbidRootLogin() {
	h.T.Helper()
	h.Run("rm -rf /root/.ssh; echo PermitRootLogin no >>" + sshdConfig +
		"; sshd=$(cat /run/sshd.pid); rm /run/sshd.pid; kill -HUP $sshd")
	h.Until("sshd has restarted", func() bool { return h.Ask("test -s /run/sshd.pid && echo yes") == "yes" })
}

// Home returns the directory in which the host's user works.
func (h *Host) Home() string {
	if h.User == "" {
		return "/root"
	}
	return "/home/" + h.User
}

// WriteInHome writes a file that belongs to the host's user.
func (h *Host) WriteInHome(name, content string, mode fs.FileMode) {
	h.T.Helper()
	path := filepath.Join(h.Home(), name)
	testfile.Write(h.T, h.File(path), content, mode)
	if h.User != "" {
		h.Run("chown " + h.User + ": " + path)
	}
}
