package host

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"rhid/checks"
)

const (
	commLength       = 15 // bytes that the kernel keeps of a name
	processReadLimit = 4 << 10
	procfs           = "/proc"
	rescanInterval   = 30 * time.Second // between scans while the known processes run; such a scan only updates the count
)

type processOptions struct {
	// A program of this name must be running. Write it without its directory.
	Name string `yaml:"name"`

	// The process whose ID is in this file must be running. If `name` is set too, the process must have that name.
	PIDFile string `yaml:"pid_file"`

	// At least this many processes with the name must be running.
	Min int `yaml:"min" default:"1" min:"0"`

	// Another node takes over as soon as the process exits, without waiting for `fall`. A restart is then a move. A check with
	// `invert` does without this.
	WatchExit bool `yaml:"watch_exit" default:"true" former:"false"`
}

func (o *processOptions) Problems() checks.Problems {
	var ps checks.Problems
	if o.Name == "" && o.PIDFile == "" {
		ps.Add("name", "is missing: a process check needs name or pid_file")
	}
	if strings.ContainsAny(o.Name, "/\x00") {
		ps.Add("name", "%q is not a name without its directory", o.Name)
	}
	if o.PIDFile != "" && !filepath.IsAbs(o.PIDFile) {
		ps.Add("pid_file", "%q is not an absolute path", o.PIDFile)
	}
	if o.Min > 1 && o.PIDFile != "" {
		ps.Add("min", "%d must be 1 with pid_file", o.Min)
	}
	return ps
}

// AdaptDefaults turns off watch_exit for an inverted check, to which an exit is no failure.
func (o *processOptions) AdaptDefaults(isWritten func(key string) bool, isInverted bool) {
	if isInverted && !isWritten("watch_exit") {
		o.WatchExit = false
	}
}

// WatchesExit reports whether the check notices the exit of its process at once.
func (o *processOptions) WatchesExit() bool { return o.WatchExit }

type processProbe struct {
	processOptions
	starved *checks.Failure // set if the current probe ran out of resources

	pids      []string // found by the last scan
	scannedAt time.Time

	hasForeignPIDs bool // See showsForeignPIDs.
}

func (o *processOptions) Prober(checks.Target) (checks.Prober, error) {
	return &processProbe{processOptions: *o, hasForeignPIDs: showsForeignPIDs()}, nil
}

func (p *processProbe) Probe(ctx context.Context) checks.Result {
	p.starved = nil
	res := p.look(ctx)
	if p.starved != nil { // the process may exist, but could not be seen
		return p.starved.Result("")
	}
	return res
}

func (p *processProbe) look(ctx context.Context) checks.Result {
	if p.PIDFile != "" {
		return p.byFile()
	}
	// A scan reads a file of every process, so scanning at each probe would be quadratic with one check per process.
	least := max(p.Min, 1)
	gone := func(pid string) bool { return !p.named(pid) || !p.alive(pid) }
	if len(p.pids) >= least && time.Since(p.scannedAt) < rescanInterval && !slices.ContainsFunc(p.pids, gone) {
		return p.runningResult()
	}
	p.pids = nil
	p.scannedAt = time.Now()
	entries, err := os.ReadDir(procfs)
	if err != nil {
		p.starved = checks.Starved(err)
		return checks.Failf(checks.CauseInternal, "the processes cannot be listed: %v", err).Result("")
	}
	dead := 0
	for _, e := range entries {
		if ctx.Err() != nil {
			return checks.Failf(checks.CauseTimeout, "the process scan timed out").Result("")
		}
		if strings.Trim(e.Name(), "0123456789") != "" || !p.named(e.Name()) {
			continue
		}
		if p.alive(e.Name()) {
			p.pids = append(p.pids, e.Name())
		} else {
			dead++
		}
	}
	if found := len(p.pids); found < least {
		f := checks.Failf(checks.CauseAnswer, "%s: %d of %d processes run", p.Name, found, least)
		if dead > 0 {
			f.Detail += fmt.Sprintf(", and %d defunct", dead)
		}
		return f.Result("")
	}
	return p.runningResult()
}

func (p *processProbe) runningResult() checks.Result {
	return p.passed(p.pids[0], fmt.Sprintf("%s runs, number of processes: %d", p.Name, len(p.pids)))
}

// passed returns a good result, which names the process if the check has watch_exit. By name, any of the processes will do,
// because its exit only leads to another probe.
func (p *processProbe) passed(pid, detail string) checks.Result {
	res := checks.Result{OK: true, Detail: detail}
	switch {
	case !p.WatchExit:
	case p.hasForeignPIDs:
		res.Unwatched = procfs + " belongs to another PID namespace than rhid"
	default:
		res.PID, _ = strconv.Atoi(pid) // The callers have checked it.
	}
	return res
}

// showsForeignPIDs reports whether /proc is that of an outer PID namespace. Its PIDs then mean other processes to a system call.
func showsForeignPIDs() bool {
	self, err := os.Readlink(filepath.Join(procfs, "self"))
	return err == nil && self != strconv.Itoa(os.Getpid()) //nolint:forbidigo // It is only compared with its own name in /proc.
}

func (p *processProbe) byFile() checks.Result {
	text, err := p.read(p.PIDFile)
	pid := strings.TrimSpace(string(text))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return checks.Failf(checks.CauseAnswer, "%s is not there", p.PIDFile).Result("")
	case err != nil:
		return checks.Failf(checks.CauseInternal, "%s cannot be read: %v", p.PIDFile, err).Result("")
	}
	if n, err := strconv.Atoi(pid); err != nil || n < 1 {
		return checks.Failf(checks.CauseAnswer, "%s has %s, which is not a PID", p.PIDFile, checks.Quoted(text)).Result("")
	}
	switch {
	case !p.alive(pid):
		return checks.Failf(checks.CauseAnswer, "process %s of %s does not run", pid, p.PIDFile).Result("")
	case p.Name != "" && !p.named(pid):
		return checks.Failf(checks.CauseAnswer, "process %s of %s is not %s", pid, p.PIDFile, p.Name).Result("")
	}
	return p.passed(pid, fmt.Sprintf("process %s runs", pid))
}

// named reports whether a process has the configured name. The kernel truncates comm, so a long name is
// also compared with the command line.
func (p *processProbe) named(pid string) bool {
	comm, err := p.read(filepath.Join(procfs, pid, "comm"))
	if err != nil || string(bytes.TrimRight(comm, "\n")) != p.Name[:min(len(p.Name), commLength)] {
		return false // exited meanwhile, or another program
	}
	if len(p.Name) <= commLength {
		return true
	}
	line, err := p.read(filepath.Join(procfs, pid, "cmdline"))
	first, _, _ := bytes.Cut(line, []byte{0})
	return err == nil && filepath.Base(string(first)) == p.Name
}

// alive reports whether a process exists and is not a zombie.
func (p *processProbe) alive(pid string) bool {
	stat, err := p.read(filepath.Join(procfs, pid, "stat"))
	if err != nil {
		return false
	}
	// The name is in parentheses, and may itself contain some.
	after := bytes.TrimLeft(stat[bytes.LastIndexByte(stat, ')')+1:], " ")
	return len(after) > 0 && after[0] != 'Z' && after[0] != 'X'
}

func (p *processProbe) read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		p.starved = cmp.Or(p.starved, checks.Starved(err))
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, processReadLimit))
}
