package probe

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"rhid/checks"
	"rhid/checks/internal/tick"
)

// haproxySeparators would end a name in a command to the runtime socket.
const haproxySeparators = " \t\r\n;\\"

// haproxyAccess holds the settings for reading HAProxy's statistics.
type haproxyAccess struct {
	// The check reads HAProxy's runtime socket at this path, and then needs no target. The level `user` is enough.
	Socket string `yaml:"socket"`

	// Without a `socket`, the check fetches this path from its target. It must give the statistics page as CSV.
	Path string `yaml:"path" default:"/haproxy?stats;csv"`

	// The check logs in to the statistics page as this user.
	User string `yaml:"user"`

	// The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
	Password string `yaml:"password" secret:"true"`

	// The check logs in with the first line of this file as its password.
	PasswordFile string `yaml:"password_file"`

	// The check reads the statistics page over HTTPS, and trusts the authorities of the system. With a password and a target on
	// another host, you must write `true` or `false`.
	TLS *bool `yaml:"tls"`

	// The check judges the backend that has this name in HAProxy's configuration.
	Backend string `yaml:"backend" required:"true"`

	// The check judges only this server of the backend. By default it judges the whole backend.
	Server string `yaml:"server"`
}

func (a *haproxyAccess) Problems() checks.Problems {
	var ps checks.Problems
	if a.Socket == "" {
		for _, p := range (&httpOptions{Path: a.Path}).Problems() {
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
	ps = append(ps, eitherKey("password", a.Password, "password_file", a.PasswordFile)...)
	if a.Password+a.PasswordFile != "" && a.User == "" {
		ps.Add("user", "is required with a password")
	}
	if a.usesTLS() && a.Local() {
		ps.Add("tls", "applies to the statistics page, which is not read when socket is set; use one of them")
	}
	if strings.ContainsAny(a.Backend, haproxySeparators) {
		ps.Add("backend", "%q is not the name of a backend", a.Backend)
	}
	return ps
}

// Local reports whether the check uses the runtime socket, and so needs no target.
func (a *haproxyAccess) Local() bool { return a.Socket != "" }

func (a *haproxyAccess) usesTLS() bool { return a.TLS != nil && *a.TLS }

// LogsInWithoutTLSKey reports whether the check sends a password, and leaves open whether that is encrypted.
func (a *haproxyAccess) LogsInWithoutTLSKey() bool {
	return a.TLS == nil && a.Password+a.PasswordFile != ""
}

type haproxyReader struct {
	*haproxyAccess
	http   *httpProbe // for the statistics page
	source tick.Source

	frontend              string // read along with the backend; empty for none
	frontendRequired      bool
	backendID, frontendID string // HAProxy's numeric IDs, set if the name would select another section

	readsPorts bool // The backends of the further ports are read too; see haproxyports.go.
	portNames  haproxyPortNames
	listed     listedBackends

	worker haproxyWorker // the sender of the last answer at the socket
}

func (a *haproxyAccess) reader(t checks.Target) (*haproxyReader, error) {
	password, err := secretOf(a.Password, a.PasswordFile)
	if err != nil {
		return nil, fmt.Errorf("password: %w", err)
	}
	o := httpOptions{Path: cmp.Or(a.Path, "/haproxy?stats;csv")}
	if a.User != "" {
		o.Headers = map[string]string{"Authorization": "Basic " + base64.StdEncoding.EncodeToString([]byte(a.User+":"+password))}
	}
	scheme := "http"
	if a.usesTLS() {
		scheme = "https"
	}
	page, err := o.probeOf(t, scheme, &clientTLS{})
	if err != nil {
		return nil, err
	}
	return &haproxyReader{haproxyAccess: a, http: page, source: haproxySourceOf(a.Socket, page)}, nil
}

// read returns the backend and the row to evaluate: the backend's own, or the configured server's.
func (r *haproxyReader) read(ctx context.Context) (b *haproxyBackend, row *haproxyRow, f *checks.Failure) {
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
	i := slices.IndexFunc(b.servers, func(row haproxyRow) bool { return row.name == r.Server })
	if i < 0 {
		return nil, nil, checks.Failf(checks.CauseAnswer, "backend %s of HAProxy has no server %q%s", r.Backend, r.Server, b.describeUnlisted())
	}
	return b, &b.servers[i], nil
}

func (r *haproxyReader) readBackend(ctx context.Context) (b *haproxyBackend, f *checks.Failure) {
	b = r.readShared(ctx)
	if b == nil {
		if r.Socket != "" {
			b, f = r.readSocket(ctx)
		} else {
			b, f = r.readPage(ctx)
		}
	}
	if f == nil && b.frontend.belowBackend && !r.frontendRequired {
		// Over the socket, the name does not find a frontend that is declared below its backend. Ignore the
		// frontend here too, so that the socket, the page and the shared reading give the same result.
		b.frontend = haproxyFrontend{}
	}
	return b, f
}

func (r *haproxyReader) lacksFrontend(b *haproxyBackend) bool {
	return r.frontendRequired && b.frontend.status == ""
}

func (r *haproxyReader) parse(ctx context.Context, s *session, stats io.Reader) (*haproxyBackend, *checks.Failure) {
	if s.failed != nil {
		return nil, s.failed
	}
	s.bounded.byteLimit = haproxyStatsLimit + answerLimit // allow for the headers
	b, err := readHAProxyStats(stats, r.Backend, r.frontend, r.listed.further...)
	switch {
	case err != nil && (ctx.Err() != nil || errors.Is(err, os.ErrDeadlineExceeded)): // the socket's deadline may fire before ctx
		return nil, s.connFailure(err, "connected, but not all of HAProxy's statistics came within "+s.Within())
	case err != nil:
		return nil, checks.Failf(checks.CauseAnswer, "%s", checks.Cut(err.Error(), 200))
	}
	return b, nil
}

type haproxyRateOptions struct {
	haproxyAccess `yaml:",inline"`
}

// Prober returns a prober that reports the counters' increase since the previous probe.
func (o *haproxyRateOptions) Prober(t checks.Target) (checks.Prober, error) {
	r, err := o.reader(t)
	if err != nil {
		return nil, err
	}
	return &haproxyRateProbe{haproxyReader: r}, nil
}

type haproxyRateProbe struct {
	*haproxyReader
	last *haproxyRow // nil before the first reading
}

func (p *haproxyRateProbe) Probe(ctx context.Context) checks.Result {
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
