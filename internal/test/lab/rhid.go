package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	rhidInNode = "/usr/bin/rhid"       // where the topologies bind it
	rhidSocket = "/run/rhid/rhid.sock" // rhid's default control socket
	rhidReady  = time.Minute           // how long rhid may take to answer on the socket
)

// BuildRhid builds rhid and returns its path, for Options.Rhid. If RHID_BIN is set, it returns that instead. race
// enables the race detector. An unchanged tree rebuilds quickly.
func BuildRhid(tb testing.TB, race bool) string {
	tb.Helper()
	if bin := os.Getenv("RHID_BIN"); bin != "" {
		return bin
	}
	root, err := moduleRoot()
	if err != nil {
		tb.Fatalf("building rhid: %v", err)
	}
	args := []string{"build"}
	name := "rhid"
	if race {
		args = append(args, "-race")
		name = "rhid-race"
	}
	bin := filepath.Join(root, "bin", name)
	cmd := exec.Command("go", append(args, "-o", bin, "./cmd/rhid")...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		tb.Fatalf("building rhid: %v\n%s", err, out)
	}
	return bin
}

// moduleRoot is the folder of go.mod.
func moduleRoot() (string, error) {
	out, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", err
	}
	return filepath.Dir(strings.TrimSpace(string(out))), nil
}

// StartRhid starts `rhid run` in the node with one of the node's configuration files (see WriteFile) and further
// arguments, and waits for its control socket. The test fails if rhid exits before that, or with a race detector
// report.
func (n *Node) StartRhid(config string, args ...string) *Proc {
	n.lab.tb.Helper()
	p := n.Start("rhid", slices.Concat([]string{rhidInNode, "run", "--config", config}, args)...)
	n.lab.WaitFor("rhid on "+n.Name+" answering on its socket", rhidReady, func() bool {
		if !p.Running() {
			n.lab.tb.Fatalf("%s: rhid ended at once (%v):\n%s", n.Name, p.Wait(0), p.Output())
		}
		return n.answers(rhidSocket)
	})
	n.lab.tb.Cleanup(func() {
		if strings.Contains(p.Output(), "WARNING: DATA RACE") {
			n.lab.tb.Errorf("%s: rhid has a data race:\n%s", n.Name, p.Output())
		}
	})
	return p
}

// answers reports whether a Unix socket in the node accepts connections.
func (n *Node) answers(path string) bool {
	var err error
	threadErr := n.exec.do(func() {
		var c net.Conn
		if c, err = net.Dial("unix", path); err == nil {
			err = c.Close()
		}
	})
	return threadErr == nil && err == nil
}

// Ask requests a path such as "/v1/status" on the node's control socket, and decodes the response. Running the CLI
// every few milliseconds would load the machine.
func (n *Node) Ask(path string, into any) (err error) {
	ctx, cancel := context.WithTimeout(n.lab.ctx, runLimit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://rhid"+path, nil)
	if err != nil {
		return fmt.Errorf("%s: asking rhid: %w", n.Name, err)
	}
	resp, err := n.rhid.Do(req)
	if err != nil {
		return fmt.Errorf("%s: asking rhid: %w", n.Name, err)
	}
	defer func() { err = errors.Join(err, resp.Body.Close()) }()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: rhid answers %s with %s", n.Name, path, resp.Status)
	}
	if err := json.NewDecoder(resp.Body).Decode(into); err != nil {
		return fmt.Errorf("%s: reading rhid's answer to %s: %w", n.Name, path, err)
	}
	return nil
}

// ControlSocket is the path of the node's control socket, as seen from outside the node.
func (n *Node) ControlSocket() string { return fmt.Sprintf("/proc/%d/root%s", n.Pid(), rhidSocket) }

// newControlClient returns the HTTP client for the control socket, which connects on demand.
func (n *Node) newControlClient() *http.Client {
	path := n.ControlSocket()
	return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "unix", path)
	}}}
}

// StopRhid sends SIGTERM, waits for rhid to exit and returns the elapsed time. Exceeding limit fails the test.
func (n *Node) StopRhid(p *Proc, limit time.Duration) time.Duration {
	n.lab.tb.Helper()
	began := time.Now()
	p.Signal(syscall.SIGTERM)
	if err := p.Wait(limit); err != nil {
		n.lab.tb.Fatalf("stopping rhid: %v", err)
	}
	return time.Since(began)
}

// Rhid runs a command of rhid in the node, for instance ("status", "-o", "json"),
// and returns what it printed. A failure fails the test; use Run to allow it.
func (n *Node) Rhid(args ...string) string {
	n.lab.tb.Helper()
	return n.Must(append([]string{rhidInNode}, args...)...)
}

// WaitHealthy waits until `rhid doctor` finds no problem in the cluster.
func (n *Node) WaitHealthy() {
	n.lab.tb.Helper()
	var out string
	if _, healthy := Poll(rhidReady, func() bool {
		var err error
		out, err = n.Run(rhidInNode, "doctor")
		return err == nil
	}); !healthy {
		n.lab.tb.Errorf("%s: rhid doctor:\n%s", n.Name, out)
	}
}
