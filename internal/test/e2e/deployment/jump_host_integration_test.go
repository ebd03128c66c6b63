//go:build integration

package deployment

import (
	"fmt"
	"strings"

	"rhid/internal/test/hostlab"
)

// This file has the two places where an operator can work: a jump host, as the pages show it, or /root on a node.

// addJumpHost makes a jump host the operator's desk. It is in the monitor's network, so it reaches the nodes by their uplinks.
func (d *deployment) addJumpHost(deb string) {
	jump := hostlab.BootJumpHost(d.whole, d.Lab.Node(monitorHost), deb)
	jump.WriteInHome(".ssh/config", hostlab.SSHConfig+sharedConnections, 0o600)
	for name, h := range d.Hosts {
		h.AdmitOperator(jump, "NOPASSWD: ALL")
		address := h.Run("ip -4 -br address show eth1 | awk '{print $3}' | cut -d/ -f1")
		jump.Run(fmt.Sprintf("echo %s %s >>/etc/hosts", address, name))
	}
	d.Hosts[jump.Name] = jump
	d.Desk = jump.Name
}

// forbidRootLogins applies a bank's rules to every host, and proves that they hold.
func (d *deployment) forbidRootLogins() {
	for name, h := range d.Hosts {
		if name != hostlab.JumpHost {
			h.ForbidRootLogin()
		}
	}
	d.Must(monitorHost, "install -D -m 600 /home/"+hostlab.Operator+"/.ssh/authorized_keys .ssh/authorized_keys")
	for _, login := range []struct{ from, to string }{{d.Desk, "root@" + monitorHost}, {operatorHost, "lb-bj-2"}} {
		_, err := d.Run(login.from, "ssh -o BatchMode=yes -o StrictHostKeyChecking=accept-new "+login.to+" true")
		if err == nil || !strings.Contains(err.Error(), "Permission denied") {
			d.T.Fatalf("the login from %s to %s must be denied, but: %v", login.from, login.to, err)
		}
	}
}

// forDesk changes commands for the jump host as the pages tell a reader who is root on a node, unless there is a jump host.
func (d *deployment) forDesk(commands string) string {
	if d.Desk == hostlab.JumpHost {
		return commands
	}
	return strings.NewReplacer(
		"jump$ ", d.Desk+"# ", " --sudo", "", "package/usr/share/", "/usr/share/",
	).Replace(commands)
}

// push returns the command that pushes the files from the operator's desk.
func (d *deployment) push() string { return d.forDesk("rhid-push-files --sudo") }
