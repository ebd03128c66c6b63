package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"rhid/checks"
	"rhid/internal/sys/vrf"
)

type execOptions struct {
	// This is the program to run, followed by its arguments. With `shell`, give the whole script as the only item.
	Command []string `yaml:"command" required:"true" secret:"command"`

	// The command is run by `sh -c`, so it may use pipes and variables.
	Shell bool `yaml:"shell"`

	// The command gets these environment variables, besides `PATH`, `LANG` and those that begin with `RHID_`.
	Env map[string]string `yaml:"env" secret:"text"`

	// The command runs as this user. The default is the user of `rhid-exec.service`.
	User string `yaml:"user"`

	// This says what exit status 1 means. `pgrep`, `grep` and most scripts report a failure that way. Write `ok` for a Nagios plugin,
	// where it is only a warning.
	WarningIs string `yaml:"warning_is" default:"fail" former:"ok" enum:"ok,fail"`
}

const (
	execLineLimit   = 256     // bytes of the first line that go into Detail
	execKeepLimit   = 4 << 10 // bytes kept of each stream, to find that line in
	execOutputLimit = 1 << 20 // bytes of a stream after which a command is killed
	execDefaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

// Problems validates the options. It does not check that the command exists, because each probe does that.
func (o *execOptions) Problems() checks.Problems {
	var ps checks.Problems
	switch {
	case len(o.Command) == 0 || strings.TrimSpace(o.Command[0]) == "":
		ps.Add("command", "is missing")
	case o.Shell && len(o.Command) > 1:
		ps.Add("command", "must be one element, the script, with shell")
	case !o.Shell && len(o.Command) == 1 && strings.ContainsAny(o.Command[0], " \t\n|&;<>"):
		ps.Add("command", "is one word with blanks or shell characters; write a list of arguments, or set shell")
	}
	for _, a := range o.Command {
		if strings.ContainsRune(a, 0) {
			ps.Add("command", "cannot contain a NUL character")
		}
	}
	for _, k := range slices.Sorted(maps.Keys(o.Env)) {
		if k == "" || strings.ContainsAny(k, "=\x00") || strings.ContainsRune(o.Env[k], 0) {
			ps.Add("env", "%q cannot be set in an environment", k)
		}
	}
	return ps
}

// execProbe is a command to run, locally or through ServeExec.
type execProbe struct {
	Argv, Env []string
	WarnOK    bool
	Limit     string        // the timeout as text for messages
	Within    time.Duration // the timeout that ServeExec applies
	VRF       vrf.Name      `json:",omitempty"`
	Offline   bool          `json:",omitempty"` // see Try
	as        *syscall.Credential

	keepHelpers bool // do not kill the processes that the command leaves running
}

func (o *execOptions) Prober(t checks.Target) (checks.Prober, error) {
	p := &execProbe{
		Argv: o.Command, Env: o.environment(t), WarnOK: o.WarningIs == "ok", Limit: t.Within(), Within: t.Limit, VRF: vrf.Name(t.VRF),
	}
	if o.Shell {
		p.Argv = []string{"/bin/sh", "-c", o.Command[0]}
	}
	if socket := os.Getenv(ExecSocket); socket != "" && o.User == "" {
		return &remoteExec{socket: socket, command: *p}, nil
	}
	var err error
	if p.as, err = credential(o.User); err != nil {
		return nil, fmt.Errorf("exec check: user: %w", err)
	}
	return p, nil
}

// environment returns the command's environment. It is minimal on purpose: a command must not see the daemon's
// watchdog, notify socket or secrets.
func (o *execOptions) environment(t checks.Target) []string {
	env := []string{"PATH=" + cmp.Or(os.Getenv("PATH"), execDefaultPath), "LANG=C.UTF-8"}
	if t.Host != "" {
		env = append(env, "RHID_TARGET_HOST="+t.Host)
	}
	if t.Port != 0 {
		env = append(env, "RHID_TARGET_PORT="+strconv.Itoa(int(t.Port)))
	}
	if t.Source.IsValid() {
		env = append(env, "RHID_SOURCE="+t.Source.String())
	}
	if t.Limit > 0 {
		env = append(env, "RHID_TIMEOUT="+strconv.FormatFloat(t.Limit.Seconds(), 'f', -1, 64))
	}
	for _, k := range slices.Sorted(maps.Keys(o.Env)) {
		env = append(env, k+"="+o.Env[k]) // a later one wins
	}
	return env
}

// Probe runs the command and returns once it has exited. If the kernel cannot kill it, Probe blocks, which
// keeps the Runner from starting a second one.
func (p *execProbe) Probe(ctx context.Context) checks.Result {
	if p.Offline {
		return p.probeOffline(ctx)
	}
	return p.probeIn(ctx, p.VRF)
}

func (p *execProbe) probeIn(ctx context.Context, in network) checks.Result {
	if ctx.Err() != nil {
		return checks.Failf(checks.CauseInternal, "the probe was stopped").Result("")
	}
	g, err := startGroup(p.Argv, p.Env, p.as, in)
	if errors.Is(err, errCannotIsolate) {
		return checks.Result{OK: true, Detail: errCannotIsolate.Error()}
	} else if err != nil {
		return startFailure(p.Argv[0], err).Result("")
	}
	var ended, flooded bool
	select {
	case <-g.exited:
		ended = true
	case <-ctx.Done():
		ended = g.hasExited()
	case <-g.flooded:
		flooded = true
	}
	ended = ended || (p.keepHelpers && g.hasExited()) // the flood may come from a background helper
	state := g.finish(ended && p.keepHelpers)
	line := g.firstLine()
	if p.keepHelpers {
		line = cmp.Or(g.deniedLine(), line)
	}
	switch {
	case ended:
		return p.evaluate(state, line)
	case flooded:
		return checks.Failf(checks.CauseExec, "killed after it printed more than %d KiB", execOutputLimit>>10).Result("")
	case errors.Is(context.Cause(ctx), context.Canceled):
		return checks.Failf(checks.CauseInternal, "the probe was stopped").Result("")
	default:
		return withLine(checks.Failf(checks.CauseTimeout, "killed because it did not end within %s", p.Limit), line).Result("")
	}
}

// evaluate interprets the exit status by the Nagios plugin convention.
func (p *execProbe) evaluate(state *os.ProcessState, line string) checks.Result {
	if state == nil {
		return checks.Failf(checks.CauseExec, "its exit status was lost").Result("")
	}
	if ws, ok := state.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		return withLine(checks.Failf(checks.CauseExec, "died of signal %d (%s)", ws.Signal(), ws.Signal()), line).Result("")
	}
	code := state.ExitCode()
	switch {
	case code == 0:
		return checks.Result{OK: true, Detail: cmp.Or(line, "exit status 0")}
	case code == 1 && p.WarnOK:
		return checks.Result{OK: true, Warning: true, Detail: strings.TrimSuffix("warning: "+line, ": ")}
	}
	f := checks.Failf(checks.CauseExec, "exit status %d", code)
	if code <= 3 {
		f.Detail += [...]string{1: " (warning)", 2: " (critical)", 3: " (unknown)"}[code]
	}
	if code <= 2 {
		f.Cause = checks.CauseAnswer
	}
	return withLine(f, line).Result("")
}

func withLine(f *checks.Failure, line string) *checks.Failure {
	if line != "" {
		f.Detail += ": " + line
	}
	return f
}

func startFailure(name string, err error) *checks.Failure {
	switch path, isPath := errors.AsType[*os.PathError](err); {
	case errors.Is(err, syscall.EAGAIN):
		return checks.Blindf("this host cannot start another process")
	case errors.Is(err, exec.ErrNotFound):
		return checks.Failf(checks.CauseExec, "cannot run %s: not found in PATH", name)
	case isPath: // drop the operation and path
		err = path.Err
	}
	return cmp.Or(checks.Starved(err), checks.Failf(checks.CauseExec, "cannot run %s: %v", name, err))
}
