package programs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"rhid/internal/sys/async"
	"rhid/internal/sys/state"
)

// loadedRecord has the inode and the change time of ProxyFile at the last reload that has worked. HAProxy cannot be asked what it has
// loaded, and the content alone would hide a failed reload, or an edit that was loaded and then undone.
const loadedRecord = "/etc/haproxy/.rhid-push-files"

const (
	reloadLimit  = 10 * time.Second
	pollInterval = 100 * time.Millisecond
)

// CheckProxy reports whether this host's HAProxy accepts a file.
func CheckProxy(ctx context.Context, path string) error {
	_, err := run(ctx, nil, "haproxy", "-c", "-f", path)
	return err
}

// proxyFileVersion has the format of: TZ=UTC0 stat -L -c '%i %z'.
func proxyFileVersion() string {
	var info syscall.Stat_t
	if syscall.Stat(ProxyFile, &info) != nil {
		return "none\n"
	}
	return fmt.Sprintln(info.Ino, time.Unix(info.Ctim.Unix()).UTC().Format("2006-01-02 15:04:05.000000000 -0700"))
}

// ProxyRuns reports whether HAProxy's unit is active.
func ProxyRuns(ctx context.Context) bool { return isActive(ctx, "haproxy") }

// ProxyRunsItsFile reports whether HAProxy is known to have loaded ProxyFile as it is now.
func ProxyRunsItsFile(ctx context.Context) bool {
	record, err := os.ReadFile(loadedRecord)
	return err == nil && string(record) == proxyFileVersion() && ProxyRuns(ctx)
}

// RecordProxyFile notes that HAProxy runs with ProxyFile as it is now, after a change that has left its content alone.
func RecordProxyFile() error {
	return state.ReplaceFile(loadedRecord, []byte(proxyFileVersion()), 0o644, nil)
}

// Proxy is one reload of HAProxy.
type Proxy struct {
	isTouched  bool
	wasRunning bool
}

// Load makes HAProxy load ProxyFile.
func (p *Proxy) Load(ctx context.Context) error {
	p.isTouched = true
	p.wasRunning = ProxyRuns(ctx)
	return reloadProxy(ctx)
}

// Undo makes HAProxy load ProxyFile again, which the caller has put back. It stops an HAProxy that Load has started.
func (p *Proxy) Undo(ctx context.Context) error {
	switch {
	case !p.isTouched:
		return nil
	case !p.wasRunning:
		return systemctl(ctx, "stop", "haproxy")
	default:
		return reloadProxy(ctx)
	}
}

// reloadProxy waits for a new worker, because systemctl succeeds even if that cannot bind its ports.
func reloadProxy(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	if err := os.Remove(loadedRecord); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	version := proxyFileVersion()
	oldWorkers := proxyWorkers(ctx)
	if err := systemctl(ctx, "reload-or-restart", "haproxy"); err != nil {
		return err
	}
	isNew := func(worker string) bool { return !slices.Contains(oldWorkers, worker) }
	for began := time.Now(); time.Since(began) < reloadLimit; async.Sleep(ctx, pollInterval) {
		// HAProxy's status begins with that word while a reload is under way, and after one has failed.
		if !strings.HasPrefix(proxyProperty(ctx, "StatusText"), "Reload") && slices.ContainsFunc(proxyWorkers(ctx), isNew) {
			return state.ReplaceFile(loadedRecord, []byte(version), 0o644, nil)
		}
	}
	return errors.New("the reload has started no new worker, as when an address cannot be bound")
}

func proxyProperty(ctx context.Context, name string) string {
	value, _ := run(ctx, nil, "systemctl", "show", "--value", "-p", name, "haproxy") //nolint:errcheck // no worker is found then
	return strings.TrimSpace(value)
}

// proxyWorkers returns a path for each child of HAProxy's master process.
func proxyWorkers(ctx context.Context) []string {
	master := proxyProperty(ctx, "MainPID")
	if master == "0" {
		return nil
	}
	all, _ := filepath.Glob("/proc/[0-9]*/status") //nolint:errcheck // the pattern is valid
	return slices.DeleteFunc(all, func(path string) bool {
		status, err := os.ReadFile(path)
		return err != nil || !strings.Contains(string(status), "\nPPid:\t"+master+"\n")
	})
}
