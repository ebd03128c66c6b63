//go:build bench

package peers

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// The programs, named as their commands and configuration templates are.
const (
	rhid       = "rhid"
	exabgp     = "exabgp"
	keepalived = "keepalived"
	haproxy    = "haproxy"
)

// These values are also in the templates.
const (
	vipPrefix      = "10.200.0.1/32"
	primaryAddress = "10.99.0.10"
	healthAddress  = ":9000"
	checkInterval  = time.Second
)

const deadline = time.Minute

// programFile is the configuration of the program under test.
const programFile = "/etc/bench.conf"

// settings are the input of a program's configuration template.
type settings struct {
	Name, Program     string
	BFD               time.Duration // rhid's interval; the router then also reflects routes
	FromInit          bool          // rhid runs the file of `rhid init` instead of the template
	HAProxy           bool          // The service is HAProxy, whose exit both programs notice as an event.
	ProxyFile         string        // HAProxy's file on this host, by which keepalived finds its process
	DrainFile         string        // replaces the node's /run/drained for a keepalived that runs outside the node
	ResetsConnections bool          // rhid's service has keep_connections: false
	ServiceProbes     bool          // rhid's service has `ports`, as `rhid init` writes it
	LossTime          time.Duration // rhid's; 0 for its default
	Advert            time.Duration // keepalived's interval
	Checks            int
	HTTP              bool // otherwise TCP
	Pair              bool // otherwise only the primary runs
	Standby           bool
}

// Targets gives each check its own loopback address, so that no program can merge checks.
func (s settings) Targets() (addresses []string) {
	for i := range s.Checks {
		addresses = append(addresses, fmt.Sprintf("127.0.%d.%d", 1+i/250, 1+i%250))
	}
	return addresses
}

// CheckCommand is the health check of the programs that run a command.
func (s settings) CheckCommand(target string) string {
	if s.HAProxy { // The kernel completes a handshake for a hung proxy, so the check needs an answer.
		return "/usr/bin/curl -sf -m 0.8 -o /dev/null http://" + target + healthAddress
	}
	if s.HTTP {
		return "/usr/bin/curl -sf http://" + target + healthAddress
	}
	return "/bin/nc.openbsd -nz " + target + " " + strings.TrimPrefix(healthAddress, ":")
}

func render(t *testing.T, name string, data any) string {
	t.Helper()
	var text strings.Builder
	if err := template.Must(template.ParseFiles("testdata/"+name+".tmpl")).Execute(&text, data); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

// deployment is one program in a network of its own.
type deployment struct {
	*lab.Lab
	settings

	primary *lab.Node
	daemon  *lab.Proc // on the primary
}

func newDeployment(t *testing.T, s settings) *deployment {
	t.Helper()
	network := lab.Start(t, "testdata/peers.clab.yml", lab.Options{Rhid: lab.BuildRhid(t, false)})
	router := network.Node("router")
	switch s.Program {
	case rhid, exabgp:
		router.WriteFile("/etc/bird/bird.conf", render(t, "bird", s))
		router.Start("bird", "bird", "-f")
	case keepalived:
		router.Must("ip", "route", "add", vipPrefix, "dev", "br0")
	}
	return &deployment{Lab: network, settings: s, primary: network.Node("primary")}
}

func (d *deployment) start(t *testing.T) {
	t.Helper()
	if d.Program == rhid && d.Pair {
		key := d.primary.Rhid("keys", "generate")
		for _, node := range []*lab.Node{d.primary, d.Node("standby")} {
			node.WriteFile("/etc/rhid/gossip.keys", key)
			node.Must("chmod", "600", "/etc/rhid/gossip.keys")
		}
	}
	standby := d.settings
	if d.HAProxy && d.Program == keepalived {
		d.DrainFile = filepath.Join(t.TempDir(), "drained")
	}
	d.daemon = startProgram(t, d.primary, d.settings)
	if d.Pair {
		standby.Standby = true
		startProgram(t, d.Node("standby"), standby)
	}
}

func startProgram(t *testing.T, node *lab.Node, s settings) *lab.Proc {
	t.Helper()
	if s.HAProxy && s.Program == keepalived {
		startTrackingKeepalived(t, node, s)
		return nil
	}
	if s.FromInit {
		node.WriteFile(programFile, initConfiguration(node, s))
	} else {
		node.WriteFile(programFile, render(t, s.Program, s))
	}
	switch s.Program {
	case rhid:
		return node.StartRhid(programFile, "--node", node.Name)
	case exabgp:
		return node.Start(exabgp, "env", "exabgp_daemon_user=root", "exabgp_api_cli=false", "exabgp_log_level=WARNING", exabgp, programFile)
	case keepalived:
		return node.Start(keepalived, keepalived, "--vrrp", "--dont-fork", "--log-console", "--no-syslog", "--use-file", programFile)
	default:
		return node.Start(haproxy, haproxy, "-f", programFile)
	}
}

// primaryActive reports whether the primary has the route, the VRRP address, or all HAProxy servers up.
func (d *deployment) primaryActive() bool {
	switch d.Program {
	case keepalived:
		return len(d.primary.KernelTable(unix.RT_TABLE_LOCAL, vipPrefix)) > 0
	case haproxy:
		log := d.daemon.Output()
		return strings.Count(log, " is DOWN") == strings.Count(log, " is UP")
	default:
		return slices.ContainsFunc(d.Node("router").Kernel(vipPrefix), func(route lab.KernelRoute) bool {
			return route.Via.String() == primaryAddress
		})
	}
}

// drain moves the VIP to the standby as an operator would. The service keeps running.
func (d *deployment) drain(t *testing.T) {
	t.Helper()
	switch {
	case d.Program == rhid:
		d.primary.Rhid("drain", "node:primary", "--wait", "50s")
	case d.DrainFile != "":
		testfile.Write(t, d.DrainFile, "1\n", 0o600)
	default:
		d.primary.WriteFile("/run/drained", "1\n")
	}
}
