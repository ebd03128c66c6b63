package checks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"time"

	"rhid/internal/sys/secret"
)

// Options are the type-specific settings of a check, as written in the configuration. Each type is a
// struct with yaml tags for its keys, and enum, min, max and default tags. The parser, the JSON schema and the
// manual all use these tags. The comment above a field is the key's description for users. The zero value of
// each field means its default.
type Options interface {
	// Problems validates what struct tags cannot: combinations of settings, and the syntax of text values.
	Problems() Problems
	// Prober creates the prober for one target of the type's TargetKind. It returns nil for a type that
	// only receives results through Runner.Feed.
	Prober(t Target) (Prober, error)
}

// Problem is a validation error at one key of Options.
type Problem struct {
	Key string // the yaml key; empty for the options as a whole
	Msg string // what is wrong and how to fix it
}

// Problems is a list of validation errors.
type Problems []Problem

// Add appends a problem at key.
func (ps *Problems) Add(key, format string, args ...any) {
	*ps = append(*ps, Problem{key, fmt.Sprintf(format, args...)})
}

// Type describes a check type.
type Type struct {
	Name   string
	Doc    string // one sentence
	Target TargetKind
	New    func() Options

	// Passive types observe traffic instead of generating it. The rate rule evaluates their Result.Counts.
	Passive bool
	// PerService gives each service that uses the check its own instance, with the ID NAME@SERVICE.
	PerService bool
	// Holds marks a type that keeps one connection (Holder), and so can probe only one address.
	Holds bool
	// MissesHang marks a type that asks the application nothing, so that its result stays the same when the application hangs.
	MissesHang bool
}

// NeedsTarget returns the kind of target that a check with these options needs.
func (t Type) NeedsTarget(o Options) TargetKind {
	if local, ok := o.(interface{ Local() bool }); ok && local.Local() {
		return TargetNone
	}
	return t.Target
}

// Common are the settings that the probes of all types share.
type Common struct {
	ResolveAll      bool   // probe every address of a name, not only until one answers
	ResolveMin      Quorum // how many addresses must pass; zero means all
	Invert          bool   // swap success and failure
	MaintenanceFile string // the target is under maintenance while this file exists
	Guard           Guard  // nil for none

	// Redactor removes the check's secrets from its results, because a target or a script may repeat what it was given.
	Redactor *secret.Redactor
}

// Guard runs a probe in place of its Prober, to add what it knows about the target from elsewhere.
type Guard interface {
	// Probe returns the result for t. It may call p once, or decide without it.
	Probe(ctx context.Context, t Target, p Prober) Result
}

// NewProber creates the prober for one target, or returns nil for a type that only uses Runner.Feed. An
// error describes the invalid option or target.
func (t Type) NewProber(o Options, to Target, c Common) (Prober, error) {
	if ps := o.Problems(); len(ps) > 0 {
		return nil, fmt.Errorf("%s check: %s %s", t.Name, ps[0].Key, ps[0].Msg)
	}
	to, err := to.checked(t.NeedsTarget(o))
	if err != nil {
		return nil, fmt.Errorf("%s check: %w", t.Name, err)
	}
	var p Prober
	switch {
	case c.ResolveAll && t.Holds:
		err = errors.New("resolve: all cannot be used with a type that holds one connection")
	case c.ResolveAll && !to.Addr.IsValid():
		p, err = newEveryAddress(o, to, c.ResolveMin)
	default:
		p, err = o.Prober(to)
	}
	if err != nil {
		return nil, fmt.Errorf("%s check: %w", t.Name, err)
	}
	if p == nil {
		return nil, nil
	}
	wrapped := common{Holder: holderOf(p), target: to, Common: c}
	kind := t.NeedsTarget(o)
	targetIsName := (kind == TargetHost || kind == TargetPort) && !to.Addr.IsValid()
	if targetIsName && !c.ResolveAll {
		wrapped.name = &hostName{target: to}
	}
	return wrapped, nil
}

// common wraps a prober with the behaviour that all types share.
type common struct {
	Holder
	target Target
	name   *hostName // nil unless the target is a name
	Common
}

func (c common) Probe(ctx context.Context) Result {
	start := time.Now()
	var res Result
	if c.name != nil {
		res = c.name.probe(ctx, c.probeOnce)
	} else {
		res = c.probeOnce(ctx)
	}
	res.setTimes(start)
	return c.applyCommonSettings(res)
}

func (c common) probeOnce(ctx context.Context) Result {
	if c.Guard != nil {
		return c.Guard.Probe(ctx, c.target, c.Holder)
	}
	return c.Holder.Probe(ctx)
}

// setTimes fills in Start and Took, unless the probe set them.
func (r *Result) setTimes(at time.Time) {
	if r.Start.IsZero() {
		r.Start = at
		r.Took = Millis(time.Since(at))
	}
}

func (c common) Watch(broken func(Result)) {
	c.Holder.Watch(func(res Result) { broken(c.applyCommonSettings(res)) })
}

// Inherit passes the old prober's connection to the wrapped prober. It unwraps from first, because NewProber has
// wrapped both probers of the check in the same way.
func (c common) Inherit(from Holder) {
	if old, ok := from.(common); ok {
		from = old.Holder
	}
	c.Holder.Inherit(from)
}

func (c common) applyCommonSettings(res Result) Result {
	res.Detail = c.Redactor.Redact(res.Detail)
	if c.Invert {
		res = inverted(res)
	}
	if c.MaintenanceFile != "" {
		res = markMaintenance(res, c.MaintenanceFile)
	}
	return res
}

// inverted swaps success and failure, unless this host could not probe.
func inverted(res Result) Result {
	res.PID = 0
	res.OnBackups = false
	res.ServersFailing = false
	res.NoProxy = false
	res.Servers = nil
	switch {
	case res.OK:
		res.OK = false
		res.Degraded = false
		res.Cause = CauseAnswer
		res.Detail = "succeeded, which inverted is a failure: " + res.Detail
	case res.Cause != CauseInternal:
		res.OK = true
		res.Cause = CauseNone
		res.Detail = "failed, which inverted is a success: " + res.Detail
	}
	return res
}

// markMaintenance marks the result if the maintenance file exists. The probe still runs, so that operators see
// when the target works again.
func markMaintenance(res Result, file string) Result {
	_, err := os.Stat(file)
	switch {
	case err == nil:
		res.Maintenance = true
	case !errors.Is(err, fs.ErrNotExist):
		// Report the error, or an operator who creates the file would not learn that it has no effect.
		res.Degraded = res.OK
		res.Detail = joined(res.Detail, "the maintenance file cannot be checked: "+err.Error())
	}
	return res
}

// Later returns a prober for a check whose file is missing. Each probe retries creating the real prober,
// so a certificate that is missing at the start takes down one service, not all.
func Later(prober func() (Prober, error)) Prober {
	var made Prober
	return ProbeFunc(func(ctx context.Context) Result {
		if made == nil {
			p, err := prober()
			if err != nil {
				return Failf(CauseInternal, "%v", err).Result("")
			}
			made = p
		}
		return made.Probe(ctx)
	})
}

// ProbeOnce makes one probe outside of a Runner. It returns at the timeout even when
// the probe does not; a panic is a failed result.
func ProbeOnce(ctx context.Context, p Prober, timeout time.Duration) Result {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	start := time.Now()
	done := make(chan Result, 1)
	go func() {
		defer cancel()
		defer holderOf(p).Release()
		defer func() {
			if v := recover(); v != nil {
				done <- Result{Cause: CauseInternal, Detail: fmt.Sprintf("the probe failed with an internal error: %v\n%s", v, debug.Stack())}
			}
		}()
		done <- p.Probe(ctx)
	}()
	var res Result
	select {
	case res = <-done:
	case <-time.After(timeout + grace(timeout)):
		res = Result{Cause: CauseTimeout, Detail: fmt.Sprintf("no result within %s", timeout)}
	}
	res.setTimes(start)
	return res
}
