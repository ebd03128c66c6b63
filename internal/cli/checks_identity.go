package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"rhid/checks/host"
)

// These values must match the units in packaging/systemd.
const (
	daemonUser     = "rhid"
	execUser       = "rhid-check"
	execUserDropIn = "/etc/systemd/system/rhid.service.d/exec-user.conf"
	systemdPath    = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

func daemonCapabilities() []uintptr {
	caps := []uintptr{unix.CAP_NET_ADMIN, unix.CAP_NET_RAW, unix.CAP_NET_BIND_SERVICE}
	if _, err := os.Stat(execUserDropIn); err == nil {
		caps = append(caps, unix.CAP_SETUID, unix.CAP_SETGID, unix.CAP_KILL)
	}
	return caps
}

// identityError explains why the daemon's identity cannot be assumed. No check has run in that case.
type identityError struct{ error }

func currentUser() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return "uid " + strconv.Itoa(os.Geteuid())
}

// runAsDaemon runs this program as rhid.service would, with a second process that serves its exec checks as
// rhid-exec.service would.
func runAsDaemon(ctx context.Context, args []string, stdin io.Reader, stdout io.Writer) error {
	if os.Geteuid() != 0 {
		return &identityError{errors.New("only root can take the daemon's identity")}
	}
	worker, err := selfAs(ctx, daemonUser, args...)
	if err != nil {
		return &identityError{err}
	}
	server, err := selfAs(ctx, execUser, "exec-checks")
	if err != nil {
		return &identityError{err}
	}
	dir, err := os.MkdirTemp("/run", "rhid-checks-test-") // other users may have no access to root's TMPDIR
	if err != nil {
		return &identityError{err}
	}
	defer os.RemoveAll(dir) //nolint:errcheck // it holds a dead socket at most
	socket := filepath.Join(dir, "exec.sock")
	listener, err := listenFor(worker.SysProcAttr.Credential.Uid, socket)
	if err != nil {
		return &identityError{err}
	}
	defer listener.Close()
	server.Env = append(server.Env, "LISTEN_FDS=1")
	server.ExtraFiles = []*os.File{listener}
	worker.Env = append(worker.Env, host.ExecSocket+"="+socket)
	worker.Stdin = stdin
	worker.Stdout = stdout
	worker.SysProcAttr.AmbientCaps = daemonCapabilities()
	done := make(chan error)
	go func() { done <- runWithoutNewPrivileges(worker, server) }()
	return <-done
}

// selfAs prepares to run this program as a user. /proc/self/exe works in a directory that the user cannot enter.
func selfAs(ctx context.Context, name string, args ...string) (*exec.Cmd, error) {
	u, err := user.Lookup(name)
	if err != nil {
		return nil, fmt.Errorf("this host has no user %s", name)
	}
	groups, err := u.GroupIds()
	if err != nil {
		return nil, fmt.Errorf("the groups of %s are unknown: %w", name, err)
	}
	var ids []uint32
	for _, text := range append([]string{u.Uid, u.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("an ID of %s is not a number: %w", name, err)
		}
		ids = append(ids, uint32(id))
	}
	cmd := exec.CommandContext(ctx, "/proc/self/exe", args...)
	cmd.Args[0] = "rhid"
	cmd.Dir = "/"
	cmd.Env = []string{systemdPath}
	if dir := os.Getenv("CREDENTIALS_DIRECTORY"); dir != "" {
		cmd.Env = append(cmd.Env, "CREDENTIALS_DIRECTORY="+dir)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Credential: &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]},
		Setsid:     true, // without root's terminal
		Pdeathsig:  syscall.SIGKILL,
	}
	return cmd, nil
}

// listenFor opens a socket that only uid may connect to. Its directory is accessible only to root until then.
func listenFor(uid uint32, path string) (*os.File, error) {
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}
	defer l.Close()
	l.SetUnlinkOnClose(false)
	if err := errors.Join(os.Chmod(path, 0o600), os.Chown(path, int(uid), -1)); err != nil {
		return nil, err
	}
	if err := os.Chmod(filepath.Dir(path), 0o711); err != nil { //nolint:gosec // the user must reach the socket
		return nil, err
	}
	return l.File()
}

// runWithoutNewPrivileges runs both processes with NoNewPrivileges, so that sudo fails as it does in the systemd units.
// The flag belongs to a thread and cannot be cleared, so the calling goroutine keeps its thread and must end afterwards.
func runWithoutNewPrivileges(worker, server *exec.Cmd) error {
	runtime.LockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return &identityError{fmt.Errorf("NoNewPrivileges cannot be set: %w", err)}
	}
	if err := server.Start(); err != nil {
		return &identityError{fmt.Errorf("no process can be started as %s: %w", execUser, err)}
	}
	defer func() { // the server runs until it is killed
		_ = server.Process.Kill()
		_ = server.Wait()
	}()
	if err := worker.Start(); err != nil {
		return &identityError{fmt.Errorf("no process can be started as %s: %w", daemonUser, err)}
	}
	if err := worker.Wait(); err != nil {
		return fmt.Errorf("running the check as %s: %w", daemonUser, err)
	}
	return nil
}
