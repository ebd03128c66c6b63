// Package programs makes a host's nftables and HAProxy load their files, and takes that back.
package programs

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// The files that the two programs load.
const (
	FirewallFile = "/etc/nftables.conf"
	ProxyFile    = "/etc/haproxy/haproxy.cfg"
)

// commandLimit is longer than systemd's own limit for a reload.
const commandLimit = 2 * time.Minute

// SearchSystemDirectories adds the directories of nft, HAProxy and the like to this process's PATH. Without secure_path, sudo passes on
// the operator's PATH, which lacks them.
func SearchSystemDirectories() error {
	dirs := filepath.SplitList(os.Getenv("PATH"))
	for _, dir := range []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"} {
		if !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return os.Setenv("PATH", strings.Join(dirs, ":"))
}

// run returns a program's output. The program runs to its end even if ctx ends, because an interruption would leave its result unknown.
func run(ctx context.Context, input []byte, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
	defer cancel()
	var complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = &complaint
	output, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, bytes.TrimSpace(append(complaint.Bytes(), output...)))
	}
	return string(output), nil
}

func systemctl(ctx context.Context, args ...string) error {
	_, err := run(ctx, nil, "systemctl", args...)
	return err
}

func isActive(ctx context.Context, unit string) bool {
	return systemctl(ctx, "-q", "is-active", unit) == nil
}

// Enable makes the programs that load these files start with the host. The keys are the files' paths.
func Enable(ctx context.Context, files map[string][]byte) error {
	for path, unit := range map[string]string{FirewallFile: "nftables", ProxyFile: "haproxy"} {
		if _, isPushed := files[path]; !isPushed || systemctl(ctx, "-q", "is-enabled", unit) == nil {
			continue
		}
		if err := systemctl(ctx, "-q", "enable", unit); err != nil {
			return err
		}
	}
	return nil
}
