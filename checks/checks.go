package checks

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// Cause classifies a failed probe. Its values are stable and documented, so that alarms and tests can
// match on them; Result.Detail is the human-readable form.
type Cause string

// The causes of a failed probe.
const (
	CauseNone     Cause = ""         // the probe succeeded
	CauseTimeout  Cause = "timeout"  // no answer within the timeout
	CauseRefused  Cause = "refused"  // the target refused the connection
	CauseNetwork  Cause = "network"  // unreachable, reset, no route
	CauseAnswer   Cause = "answer"   // the response was not the expected one
	CauseTLS      Cause = "tls"      // handshake or certificate
	CauseResolve  Cause = "resolve"  // the name has no address
	CauseExec     Cause = "exec"     // the command could not be run, or died
	CauseInternal Cause = "internal" // a problem on this host, such as descriptors or permissions
)

// Result is the outcome of one probe.
type Result struct {
	OK       bool      `json:"ok"`
	Degraded bool      `json:"degraded,omitempty"` // OK, but needs attention: an expiring certificate, slow responses
	Cause    Cause     `json:"cause,omitempty"`    // CauseNone when OK
	Detail   string    `json:"detail"`             // one sentence an operator understands, without the target's name
	Start    time.Time `json:"start,omitzero"`     // when the probe began
	Took     Millis    `json:"took_ms"`            // end to end

	// Full is set, with Degraded, when the target works but has no room for further clients.
	Full bool `json:"-"`
	// MayHang is set, with Full, when nothing shows that the target still works, so that it may be hung instead.
	MayHang bool `json:"-"`

	// Confirmed is set when the target has applied its own rise and fall to the result, as a proxy does to its servers.
	// The Runner then does not count it again, and looks for a change more often than the interval says.
	Confirmed bool `json:"-"`
	// OnBackups is set, with Degraded, when a proxy has only backup servers left.
	OnBackups bool `json:"-"`
	// ServersFailing is set, with OK, when a proxy's latest checks of its servers have failed, but it has not marked them down yet.
	ServersFailing bool `json:"-"`
	// ClientsFailToo is set, with ServersFailing, when the proxy has lately failed to connect a client as well.
	ClientsFailToo bool `json:"-"`
	// AllServersSilent is set, with a failure, when neither a proxy's active servers nor its backups answer. Those are in different
	// places, so the fault is probably on this host's side.
	AllServersSilent bool `json:"-"`

	// NoProxy is set, with a failure, when a proxy has not answered at all.
	NoProxy bool `json:"-"`
	// Stalled is set, with NoProxy, when a proxy has left its clients waiting for too long. The check is then down, whatever its rules
	// say, until the proxy answers and no longer stalls.
	Stalled bool `json:"-"`
	// Indirect is set, with a failure, when only the clients' traffic shows it, or when it may end by itself. Its cause may then follow
	// the service to the next node.
	Indirect bool `json:"-"`
	// LostView is set when a proxy takes its clients, but its statistics cannot be read. The result repeats the last reading, and
	// the check is reported as Blind.
	LostView bool `json:"-"`
	// LostSocket is set, with LostView, when the proxy's runtime socket is missing, refuses, or may not be used. That lasts until an
	// operator repairs it.
	LostSocket bool `json:"-"`

	// Servers, if set, is the servers behind a proxy.
	Servers *ProxyServers `json:"-"`
	// ClientFailures is set while a proxy cannot connect clients to a server. It keeps its address until it changes.
	ClientFailures *ClientFailures `json:"-"`

	// Warning is set when a command exited with status 1 and this counted as OK.
	Warning bool `json:"warning,omitempty"`

	// Expiring says which of the target's certificates expires soon, and when. Unlike Degraded it changes no state.
	Expiring string `json:"-"`

	// Blind is set when this host lacked the resources to probe (descriptors, memory, ports). The result
	// is no evidence about the target and changes no state.
	Blind bool `json:"blind,omitempty"`

	// Inconclusive is set when the target does not know its own health yet. The result changes no state
	// and, unlike Blind, is not a fault of this host.
	Inconclusive bool `json:"-"`

	// PID, if set, is a process that the target needs. The Runner probes again as soon as it exits; see Event.Exited.
	PID int `json:"-"`
	// Unwatched says why no process is watched, although the check asks for that.
	Unwatched string `json:"-"`
	// Counts is the traffic that a passive probe observed. The rules evaluate it instead of OK, which then
	// only means that the observation succeeded.
	Counts *Counts `json:"counts,omitempty"`
	// Maintenance is set when the check's maintenance file exists. The result still counts.
	Maintenance bool `json:"maintenance,omitempty"`
}

// Prober probes one target, one probe at a time. Probe must return soon after ctx ends; the Runner tolerates one
// that does not.
type Prober interface {
	Probe(ctx context.Context) Result
}

// State is the state of a check after its rules were applied.
type State uint8

// The states of a check. An active check is Unknown until its rules decide for
// the first time; a passive one abstains until there is enough evidence.
const (
	Unknown State = iota
	Up
	Down
	Abstains // too few results: compositions ignore it
)

// String returns "unknown", "up", "down" or "abstains".
func (s State) String() string { return states()[s] }

func states() []string { return []string{"unknown", "up", "down", "abstains"} }

// MarshalText makes a State readable in JSON.
func (s State) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText is the inverse of MarshalText; anything else is Unknown.
func (s *State) UnmarshalText(b []byte) error {
	*s = State(max(0, slices.Index(states(), string(b))))
	return nil
}

// End returns the time at which the probe ended.
func (r *Result) End() time.Time { return r.Start.Add(time.Duration(r.Took)) }

// Timing sets when a check runs and how many results change its state.
type Timing struct {
	// The check starts this often. A failure is noticed after about `fall` times this interval.
	Interval time.Duration `yaml:"interval" default:"1s" min:"10ms" max:"1h"`

	// The check runs this often while its results disagree with its state, so that a change is confirmed sooner. The default is
	// `interval`.
	FastInterval time.Duration `yaml:"fast_interval" min:"10ms" max:"1h"`

	// Each run is delayed by a random time of up to this, so that the nodes do not all ask a server at once. By default there is no
	// delay.
	Jitter time.Duration `yaml:"jitter" max:"10m"`

	// A run that takes longer than this has failed. The default is 80 % of what remains of the shorter interval after subtracting
	// `jitter`. If such a run passes after all, as on a host that lacks CPU time, the count for `fall` begins again.
	Timeout time.Duration `yaml:"timeout" min:"1ms"`

	// The check goes down after this many failures in a row.
	Fall int `yaml:"fall" default:"3" min:"1" max:"1000"`

	// The check comes up again after this many successes in a row.
	Rise int `yaml:"rise" default:"2" min:"1" max:"1000"`
}

// Resolve fills in the defaults that depend on other values.
func (t *Timing) Resolve() {
	t.FastInterval = cmp.Or(t.FastInterval, t.Interval)
	if shorter := min(t.Interval, t.FastInterval); t.Timeout == 0 && t.Jitter < shorter {
		t.Timeout = (shorter - t.Jitter) * 8 / 10
	}
}

// Spec is one check of one target, ready to run.
type Spec struct {
	ID     string // unique, stable across reloads: "atm-echo@10.9.1.1:9100"
	Name   string // the check's name
	Type   string // "tcp", "http", …
	Target string // as configured; empty if the type has none
	Key    string // a check keeps its state across a reload if ID and Key are unchanged
	Timing Timing // must be valid: a probe ends before the next begins
	Rules  Rules
	Prober Prober // may be nil for a passive check that gets its results from Runner.Feed

	// Passive checks are evaluated by Rules.Rate, on counts from their probes (Result.Counts) or from
	// Runner.Feed.
	Passive bool
}

// Event reports a change of a check's state or flags.
type Event struct {
	ID          string
	State       State
	Degraded    bool      // Up, but needs attention
	Full        bool      // Degraded, because the latest probe has found the target full
	MayHang     bool      // Full, or else hung: the probe cannot tell
	OnBackups   bool      // Degraded, because the proxy has only backup servers left
	Exited      bool      // Still Up, but its process has exited, and no probe has found another since.
	Maintenance bool      // its maintenance file exists
	Blind       bool      // this host cannot probe, so the state is unchanged
	At          time.Time // end of the deciding probe, or when the counts were evaluated
	Why         string    // the reason, in one sentence
	Result      Result    // of the last probe
	LastGood    time.Time // start of the last successful probe; zero for a passive check
	Onset       time.Time // midway between the last two probes with different results: when the target probably changed

	ServersFailing bool // Still Up, but the proxy's latest checks of its servers have failed.
	ClientsFailToo bool // ServersFailing, and the proxy has lately failed to connect a client as well.
	Rising         bool // Still Down, but the latest probes have succeeded.
	// Indirect means that the check is Down only for a sign that may follow the service to the next node: errors in the clients' traffic,
	// or a stall that may end by itself.
	Indirect bool
	// ProgramIsGone means that the watched process has exited, or that a proxy has left `fall` probes in a row unanswered. The check may
	// have been Down before that, for another reason.
	ProgramIsGone bool
	// LostSocket means that the check's proxy has lost its runtime socket, and that no conclusive result has come since.
	LostSocket bool
	// ClientFailures is set while the check is Up, and its proxy cannot connect clients to a server.
	ClientFailures *ClientFailures
}

// Status is a snapshot of one check, for display.
type Status struct {
	ID     string    `json:"id"`
	Name   string    `json:"name"`
	Type   string    `json:"type"`
	Target string    `json:"target,omitempty"`
	State  State     `json:"state"`
	Since  time.Time `json:"since,omitzero"`
	Streak int       `json:"streak"` // consecutive results that contradict the state, towards Rise or Fall
	Last   Result    `json:"last"`
	Runs   uint64    `json:"runs"`
	Fails  uint64    `json:"fails"`

	Causes map[Cause]uint64 `json:"causes,omitempty"` // Fails by cause
	Took   Durations        `json:"-"`                // all runs

	NextRun time.Time `json:"next_run,omitzero"` // zero for a check without probes

	Interval    Millis      `json:"interval_ms"` // the current interval
	Why         string      `json:"why"`         // the reason for the state, in one sentence
	Passive     bool        `json:"passive,omitempty"`
	Degraded    bool        `json:"degraded,omitempty"`
	Maintenance bool        `json:"maintenance,omitempty"`
	Blind       bool        `json:"blind,omitempty"` // this host cannot probe, so the state is unchanged
	Rate        *RateStatus `json:"rate,omitempty"`  // set with a rate rule
	Link        *LinkStatus `json:"link,omitempty"`  // set with a link rule
}
