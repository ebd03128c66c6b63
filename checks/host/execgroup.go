package host

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/internal/sys/rawsock"
)

// group is a command and the processes that stayed in its process group.
type group struct {
	cmd         *exec.Cmd
	exited      chan struct{} // closed when the command has exited, before it is reaped
	flooded     chan struct{} // closed when it printed too much
	out, errout output
}

// network decides where a command's sockets lead. It is a VRF, or offline.
type network interface{ BindChildren() error }

// fallbackShell runs a script without a #! line, as execvp(3) does.
const fallbackShell = "/bin/sh"

// startGroup starts a command in a new process group, with empty input. It also gets a new session: with
// autogroup scheduling (sched(7)), it then takes no CPU time from the daemon's share.
func startGroup(argv, env []string, as *syscall.Credential, in network) (*group, error) {
	g := &group{cmd: exec.Command(argv[0], argv[1:]...), exited: make(chan struct{}), flooded: make(chan struct{})}
	err := errors.Join(g.out.open(&g.cmd.Stdout), g.errout.open(&g.cmd.Stderr))
	g.cmd.Env = env
	g.cmd.Dir = "/"
	g.cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true, Credential: as}
	if err == nil {
		err = startUnprivileged(g.cmd, in)
	}
	g.out.w.Close() // the command has its own copy; closing nil is harmless
	g.errout.w.Close()
	if err != nil {
		g.out.r.Close()
		g.errout.r.Close()
		if errors.Is(err, unix.ENOEXEC) && argv[0] != fallbackShell {
			return startGroup(append([]string{fallbackShell, g.cmd.Path}, argv[1:]...), env, as, in)
		}
		return nil, err
	}
	flood := sync.OnceFunc(func() { close(g.flooded) })
	go g.out.drain(flood)
	go g.errout.drain(flood)
	go func() {
		defer close(g.exited)
		waitForExit(g.cmd.Process.Pid)
	}()
	return g, nil
}

// waitForExit waits until a child has exited, without reaping it, so that its process group ID cannot be reused.
func waitForExit(pid int) {
	for {
		var info unix.Siginfo
		err := unix.Waitid(unix.P_PID, pid, &info, unix.WEXITED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

func (g *group) hasExited() bool {
	select {
	case <-g.exited:
		return true
	default:
		return false
	}
}

// finish kills the rest of the group, unless keepHelpers is set, reaps the command and collects its
// output. It returns nil if the exit status was lost.
func (g *group) finish(keepHelpers bool) *os.ProcessState {
	if !keepHelpers {
		g.kill()
		<-g.exited
		g.kill() // processes started between the first signal and the exit
	}
	_ = g.cmd.Wait() // ProcessState has the details
	for _, o := range []*output{&g.out, &g.errout} {
		o.finish()
		if keepHelpers && hasWriter(o.r) {
			go discardUntilClosed(o.r)
		} else {
			o.r.Close()
		}
	}
	return g.cmd.ProcessState
}

// kill signals the whole group, which may already be empty.
func (g *group) kill() { _ = unix.Kill(-g.cmd.Process.Pid, unix.SIGKILL) }

// firstLine returns the first line of stdout, or else of stderr, without Nagios performance data.
func (g *group) firstLine() string {
	for _, o := range []*output{&g.out, &g.errout} {
		text, _, _ := strings.Cut(checks.OneLine(o.head, execLineLimit), "|")
		text = strings.TrimSpace(text)
		if text != "" {
			return text
		}
	}
	return ""
}

// output is a pipe from a command, and the first bytes read from it.
type output struct {
	r, w *os.File
	done chan struct{} // closed when drain has ended
	head []byte
}

func (o *output) open(of *io.Writer) (err error) {
	o.done = make(chan struct{})
	o.r, o.w, err = os.Pipe()
	*of = o.w
	return err
}

// drain reads until EOF or execOutputLimit, so that a verbose command does not block and endless output
// does not occupy a core.
func (o *output) drain(flood func()) {
	defer close(o.done)
	buf := make([]byte, execKeepLimit)
	for total := 0; total <= execOutputLimit; {
		n, err := o.r.Read(buf)
		total += n
		o.keep(buf[:n])
		if err != nil {
			return // EOF, or the deadline that finish sets
		}
	}
	flood()
}

func (o *output) keep(b []byte) {
	o.head = append(o.head, b[:min(len(b), execKeepLimit-len(o.head))]...)
}

// finish stops drain after the command has exited, and reads what is left in the pipe. Only a surviving
// process could write more.
func (o *output) finish() {
	_ = o.r.SetReadDeadline(time.Unix(1, 0)) // stops drain; pipes support deadlines
	<-o.done
	_ = rawsock.WithDescriptor(o.r, func(fd int) error {
		buf := make([]byte, execKeepLimit)
		for len(o.head) < execKeepLimit {
			n, err := unix.Read(fd, buf)
			if n <= 0 || err != nil {
				return err
			}
			o.keep(buf[:n])
		}
		return nil
	})
}

// credential returns the IDs and groups of the named user, or nil for the daemon's own user.
func credential(name string) (*syscall.Credential, error) {
	if name == "" {
		return nil, nil //nolint:nilnil // nil selects the daemon's user
	}
	u, err := user.Lookup(name)
	if err != nil {
		return nil, fmt.Errorf("finding the user to run as: %w", err)
	}
	ids, err := u.GroupIds()
	if err != nil {
		return nil, fmt.Errorf("finding the groups of %s: %w", name, err)
	}
	number := func(text string) uint32 {
		n, perr := strconv.ParseUint(text, 10, 32)
		err = errors.Join(err, perr)
		return uint32(n)
	}
	c := &syscall.Credential{Uid: number(u.Uid), Gid: number(u.Gid)}
	for _, id := range ids {
		c.Groups = append(c.Groups, number(id))
	}
	if err == nil && c.Uid == 0 {
		err = errors.New("a check does not run as root")
	}
	return c, err
}

// startUnprivileged starts a command in a VRF, without the daemon's capabilities and priority. The VRF,
// capabilities and priority are properties of a thread, so it changes them on a disposable thread. The goroutine
// never unlocks that thread, which therefore exits with the goroutine.
func startUnprivileged(cmd *exec.Cmd, in network) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == unix.Getpid() { // the main thread never exits; holding it forces another thread
			defer runtime.UnlockOSThread()
			started <- startUnprivileged(cmd, in)
			return
		}
		started <- startOnThisThread(cmd, in)
	}()
	return <-started
}

// startOnThisThread drops the calling thread's ambient capabilities and raised priority, enters the VRF, and starts
// the command. The thread must not be used for anything else afterwards.
func startOnThisThread(cmd *exec.Cmd, in network) error {
	// A command would inherit the ambient capabilities. The thread keeps its other capabilities, which it
	// needs to change the command's user.
	if err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); err != nil {
		return fmt.Errorf("giving up capabilities: %w", err)
	}
	const niceZero = 20 // nice 0 as the system call returns it; larger means higher priority
	if own, err := unix.Getpriority(unix.PRIO_PROCESS, 0); err == nil && own > niceZero {
		_ = unix.Setpriority(unix.PRIO_PROCESS, 0, 0) // lowering the priority needs no privilege
	}
	if err := in.BindChildren(); err != nil {
		return err
	}
	return cmd.Start()
}
