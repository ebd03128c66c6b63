package haproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"rhid/checks"
	"rhid/checks/internal/tick"
	"rhid/checks/probe"
)

// nameSeparators would end a name in a command to the runtime socket.
const nameSeparators = " \t\r\n;\\"

// accessOptions holds the settings for reading HAProxy's statistics.
type accessOptions struct {
	// The check reads HAProxy's runtime socket at this path, and then needs no target. The level `user` is enough.
	Socket string `yaml:"socket"`

	// Without a `socket`, the check fetches this path from its target. It must give the statistics page as CSV.
	Path string `yaml:"path" default:"/haproxy?stats;csv" secret:"path"`

	// The check logs in to the statistics page as this user.
	User string `yaml:"user"`

	// The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
	Password string `yaml:"password" secret:"password"`

	// The check logs in with the first line of this file as its password.
	PasswordFile string `yaml:"password_file" secret:"file"`

	// The check reads the statistics page over HTTPS, and trusts the authorities of the system. With a password and a target on
	// another host, you must write `true` or `false`.
	TLS *bool `yaml:"tls"`

	// The check judges the backend that has this name in HAProxy's configuration.
	Backend string `yaml:"backend" required:"true"`

	// The check judges only this server of the backend. By default it judges the whole backend.
	Server string `yaml:"server"`
}

func (a *accessOptions) Problems() checks.Problems {
	var ps checks.Problems
	if a.Socket == "" {
		for _, p := range (probe.PageOptions{Path: a.Path}).Problems() {
			ps.Add("path", "%s", p.Msg)
		}
	} else {
		if !filepath.IsAbs(a.Socket) {
			ps.Add("socket", "%q must be an absolute path, as stats socket in HAProxy's configuration has it", a.Socket)
		}
		if a.User != "" {
			ps.Add("user", "applies to the statistics page, which is not read when socket is set; use one of them")
		}
	}
	ps = append(ps, probe.EitherKey("password", a.Password, "password_file", a.PasswordFile)...)
	if a.Password+a.PasswordFile != "" && a.User == "" {
		ps.Add("user", "is required with a password")
	}
	if a.usesTLS() && a.Local() {
		ps.Add("tls", "applies to the statistics page, which is not read when socket is set; use one of them")
	}
	if strings.ContainsAny(a.Backend, nameSeparators) {
		ps.Add("backend", "%q is not the name of a backend", a.Backend)
	}
	return ps
}

// Local reports whether the check uses the runtime socket, and so needs no target.
func (a *accessOptions) Local() bool { return a.Socket != "" }

func (a *accessOptions) usesTLS() bool { return a.TLS != nil && *a.TLS }

// LogsInWithoutTLSKey reports whether the check sends a password, and leaves open whether that is encrypted.
func (a *accessOptions) LogsInWithoutTLSKey() bool {
	return a.TLS == nil && a.Password+a.PasswordFile != ""
}

type statsReader struct {
	*accessOptions
	target checks.Target
	page   *probe.Page // used if there is no socket
	source tick.Source

	frontend              string // read along with the backend; empty for none
	frontendRequired      bool
	backendID, frontendID string // HAProxy's numeric IDs, set if the name would select another section

	readsPorts bool // The backends of the further ports are read too; see ports.go.
	portNames  portBackendNames
	listed     listedBackends

	worker      workerProcess // the sender of the last answer at the socket
	readEndedAt time.Time     // when the last request for the statistics ended, which may have been a shared one
}

func (a *accessOptions) reader(t checks.Target) (*statsReader, error) {
	password, err := probe.ReadSecret(a.Password, a.PasswordFile)
	if err != nil {
		return nil, fmt.Errorf("password: %w", err)
	}
	page, err := probe.NewPage(t, probe.PageOptions{
		Path: cmp.Or(a.Path, defaultPath), User: a.User, Password: password, TLS: a.usesTLS(), BodyLimit: statsLimit,
	})
	if err != nil {
		return nil, err
	}
	return &statsReader{accessOptions: a, target: t, page: page, source: sourceOf(a.Socket, page, t.Limit)}, nil
}

// read returns the backend and the row to evaluate: the backend's own, or the configured server's.
func (r *statsReader) read(ctx context.Context) (b *backendStats, row *statsRow, f *checks.Failure) {
	b, f = r.readBackend(ctx)
	switch {
	case f != nil:
		return nil, nil, f
	case !b.exists():
		return nil, nil, checks.Failf(checks.CauseAnswer, "HAProxy has no backend %q", r.Backend)
	case r.lacksFrontend(b):
		return nil, nil, checks.Failf(checks.CauseAnswer, "HAProxy has no frontend %q", r.frontend)
	case r.Server == "":
		return b, &b.sum, nil
	}
	i := slices.IndexFunc(b.servers, func(row statsRow) bool { return row.name == r.Server })
	if i < 0 {
		return nil, nil, checks.Failf(checks.CauseAnswer, "backend %s of HAProxy has no server %q%s", r.Backend, r.Server, b.describeUnlisted())
	}
	return b, &b.servers[i], nil
}

func (r *statsReader) readBackend(ctx context.Context) (b *backendStats, f *checks.Failure) {
	b, f = r.readShared(ctx)
	if b == nil && f == nil {
		if r.Socket != "" {
			b, f = r.readSocket(ctx)
		} else {
			b, f = r.readPage(ctx)
		}
		r.readEndedAt = time.Now()
	}
	if f == nil && b.frontend.belowBackend && !r.frontendRequired {
		// Over the socket, the name does not find a frontend that is declared below its backend. Ignore the
		// frontend here too, so that the socket, the page and the shared reading give the same result.
		b.frontend = frontendStats{}
	}
	return b, f
}

func (r *statsReader) lacksFrontend(b *backendStats) bool {
	return r.frontendRequired && b.frontend.status == ""
}

func (r *statsReader) parse(ctx context.Context, s *reply) (*backendStats, *checks.Failure) {
	if s.failed != nil {
		return nil, s.failed
	}
	b, err := readBackendStats(s.in, r.Backend, r.frontend, r.listed.further...)
	if late := r.timeoutFailure(ctx, err); late != nil {
		return nil, late
	}
	if err != nil {
		return nil, checks.Failf(checks.CauseAnswer, "%s", checks.Cut(err.Error(), 200))
	}
	return b, nil
}

// timeoutFailure explains an error in reading the statistics if the probe's time has run out. Otherwise it returns nil.
func (r *statsReader) timeoutFailure(ctx context.Context, err error) *checks.Failure {
	isLate := ctx.Err() != nil || errors.Is(err, os.ErrDeadlineExceeded) // The socket's deadline may fire before ctx.
	if err == nil || !isLate {
		return nil
	}
	return checks.NetFailure(ctx, err, "connected, but not all of HAProxy's statistics came within "+r.target.Within())
}

type rateOptions struct {
	accessOptions `yaml:",inline"`
}

// Prober returns a prober that reports the counters' increase since the previous probe.
func (o *rateOptions) Prober(t checks.Target) (checks.Prober, error) {
	r, err := o.reader(t)
	if err != nil {
		return nil, err
	}
	return &rateProber{statsReader: r}, nil
}

type rateProber struct {
	*statsReader
	last *statsRow // nil before the first reading
}

func (p *rateProber) Probe(ctx context.Context) checks.Result {
	_, row, f := p.read(ctx)
	if f != nil {
		return f.Result("")
	}
	before := p.last
	p.last = row
	if before == nil || row.counters.before(before.counters) {
		return checks.Counted(checks.Counts{Detail: "the first reading of HAProxy's counters"})
	}
	return checks.Counted(row.since(before))
}
