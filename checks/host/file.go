package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"time"

	"rhid/checks"
)

const fileReadLimit = 64 << 10 // bytes of a file that are searched

type fileOptions struct {
	Path   string        `yaml:"path" required:"true" doc:"the file, as an absolute path"`
	MaxAge time.Duration `yaml:"max_age" doc:"maximum time since the last modification; no limit by default"`
	Expect string        `yaml:"expect" doc:"regular expression (RE2) that must match within its first 64 KiB"`
	Absent bool          `yaml:"absent" doc:"the file must not exist"`
}

func (o *fileOptions) Problems() checks.Problems {
	var ps checks.Problems
	if !filepath.IsAbs(o.Path) {
		ps.Add("path", "%q is not an absolute path", o.Path)
	}
	if _, err := regexp.Compile(o.Expect); err != nil {
		ps.Add("expect", "is not a regular expression: %v", err)
	}
	if o.Absent && (o.MaxAge != 0 || o.Expect != "") {
		ps.Add("absent", "cannot be combined with max_age or expect")
	}
	return ps
}

type fileProbe struct {
	fileOptions
	expect *regexp.Regexp
}

func (o *fileOptions) Prober(checks.Target) (checks.Prober, error) {
	expect, err := regexp.Compile(o.Expect)
	p := &fileProbe{*o, expect}
	return checks.ProbeFunc(func(context.Context) checks.Result { return p.look(time.Now()) }), err
}

// look checks the file. A context cannot interrupt a call to a hung file system; the Runner tolerates that.
func (p *fileProbe) look(now time.Time) checks.Result {
	info, err := os.Stat(p.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && p.Absent:
		return checks.Result{OK: true, Detail: p.Path + " is not there"}
	case err != nil:
		return p.failure(err).Result("")
	case p.Absent:
		return checks.Failf(checks.CauseAnswer, "%s is there", p.Path).Result("")
	case !info.Mode().IsRegular():
		return checks.Failf(checks.CauseAnswer, "%s is not a file", p.Path).Result("")
	}
	age := max(now.Sub(info.ModTime()), 0).Round(time.Second)
	if p.MaxAge > 0 && age > p.MaxAge {
		return checks.Failf(checks.CauseAnswer, "%s was changed %s ago, at most %s are allowed", p.Path, age, p.MaxAge).Result("")
	}
	if p.Expect != "" {
		if f := p.read(); f != nil {
			return f.Result("")
		}
	}
	return checks.Result{OK: true, Detail: fmt.Sprintf("%s was changed %s ago", p.Path, age)}
}

// read matches the file against expect. O_NONBLOCK avoids blocking if a FIFO has replaced the file.
func (p *fileProbe) read() *checks.Failure {
	f, err := os.OpenFile(p.Path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return p.failure(err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, fileReadLimit))
	if err != nil {
		return p.failure(err)
	}
	if !p.expect.Match(text) {
		return checks.Failf(checks.CauseAnswer, "%s has %s, which does not match %s",
			p.Path, checks.Quoted(text), checks.Quoted(p.Expect))
	}
	return nil
}

func (p *fileProbe) failure(err error) *checks.Failure {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return checks.Failf(checks.CauseAnswer, "%s is not there", p.Path)
	case errors.Is(err, fs.ErrPermission):
		return checks.Failf(checks.CauseInternal, "this process may not read %s", p.Path)
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok { // drop the operation and path
		err = errno
	}
	return cmp.Or(checks.Starved(err), checks.Failf(checks.CauseAnswer, "%s cannot be read: %v", p.Path, err))
}
