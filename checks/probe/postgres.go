package probe

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"rhid/checks"
)

const (
	pgSSLRequest = 80877103
	pgTerminate  = "X\x00\x00\x00\x04"
)

// SQLSTATE codes that show the state of a server.
const (
	pgCannotConnectNow = "57P03" // starting up, shutting down, in recovery
	pgTooMany          = "53300"
	pgNoDatabase       = "3D000"
	pgNoPrivilege      = "42501"
	pgLoginClass       = "28"    // class: the login was refused
	pgProtocolError    = "08P01" // PgBouncer's code for every error of its own
)

// pgBouncerRefusal matches PgBouncer's texts for a refused login. They are anchored, because it also
// quotes the errors of a server that it cannot log in to.
var pgBouncerRefusal = regexp.MustCompile(`(?i)^(\S+ authentication failed|auth failed|no such user(: .*)?|login rejected|` +
	`not allowed|no authentication method is found)$`)

type postgresOptions struct {
	// The check logs in as this user. Without one, even a rejected login counts as up, which proves only that the server answers.
	User string `yaml:"user"`

	// The check asks for this database when it logs in.
	Database      string `yaml:"database" default:"postgres"`
	databaseLogin `yaml:",inline"`

	// The check asks for TLS (SSLRequest), and fails if the server does not offer it. With a password, you must write `true` or
	// `false`.
	TLS           bool `yaml:"tls"`
	clientTLS     `yaml:",inline"`
	expiryWarning `yaml:",inline"`
}

func (o *postgresOptions) Problems() checks.Problems {
	return append(o.optionalTLSProblems(o.expiryWarning, o.TLS, "tls: true"), o.loginProblems(o.User, o.Database)...)
}

// Warning describes valid settings that `rhid config check` advises against.
func (o *postgresOptions) Warning() string {
	if o.hasPassword() || o.Query != "" {
		return ""
	}
	return "the check passes once the server asks for a password, even if the user or the database does not exist; " +
		"set user and password_file, or query for an account that needs no password"
}

func (o *postgresOptions) Prober(t checks.Target) (checks.Prober, error) {
	login, err := o.driverConfig()
	if err != nil {
		return nil, err
	}
	cfg, err := o.tlsConfig("postgresql")
	return o.newTLSProber(t, "PostgreSQL", func(s *session) string {
		if o.TLS {
			pgSecure(s, cfg)
		}
		if s.failed != nil {
			return ""
		}
		return o.login(s, login.Copy())
	}), err
}

// driverConfig overrides what pgconn would take from PG* variables and ~/.pgpass.
// The session supplies the connection and its TLS, so host and port are placeholders.
func (o *postgresOptions) driverConfig() (*pgconn.Config, error) {
	cfg, err := pgconn.ParseConfig("host=127.0.0.1 port=5432 password=unused sslmode=disable sslrootcert='' sslcertmode=allow " +
		"sslnegotiation=postgres channel_binding=disable require_auth='' target_session_attrs=any connect_timeout=0 " +
		"min_protocol_version=3.0 max_protocol_version=3.0")
	if err != nil {
		return nil, fmt.Errorf("configure the PostgreSQL client: %w", err)
	}
	if cfg.Password, err = ReadSecret(o.Password, o.PasswordFile); err != nil {
		return nil, fmt.Errorf("password_file: %w", err)
	}
	if !o.hasPassword() {
		// Close the connection at the password prompt, as pg_isready does. That does not count as a failed login.
		cfg.RequireAuth = "none"
	}
	cfg.User = cmp.Or(o.User, defaultDatabaseUser)
	cfg.Database = cmp.Or(o.Database, "postgres")
	cfg.RuntimeParams = map[string]string{"application_name": "rhid"}
	cfg.MaxProtocolMessageBodyLen = answerLimit
	return cfg, nil
}

func (o *postgresOptions) login(s *session, cfg *pgconn.Config) (good string) {
	var dialled atomic.Bool
	cfg.DialFunc = func(context.Context, string, string) (net.Conn, error) {
		if dialled.Swap(true) { // for a cancel request, which statement_timeout makes unnecessary
			return nil, net.ErrClosed
		}
		return pgDriverConn{s.bounded}, nil
	}
	conn, err := pgconn.ConnectConfig(s.ctx, cfg)
	if err != nil {
		return o.classifyLoginError(s, err)
	}
	defer conn.Close(s.ctx)
	if o.Query == "" {
		return acceptsConnections
	}
	value, err := pgFirstValue(s, conn, o.Query)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		s.fail(checks.CauseAnswer, "the query failed: %s", pgErrorText(refusal))
	} else if err != nil {
		s.failed = s.readFailure(err, "PostgreSQL answer to the query")
	}
	return o.compareResult(s, value)
}

// pgDriverConn is the connection that pgconn uses. After a failure, pgconn sends Terminate and drains the
// connection from another goroutine. pgDriverConn freezes the connection's state at that point, because the probe
// still needs it to classify the failure.
type pgDriverConn struct{ *boundedConn }

func (c pgDriverConn) Write(b []byte) (int, error) {
	if string(b) == pgTerminate {
		c.freezeState()
	}
	return c.boundedConn.Write(b)
}

// pgFirstValue returns the first column of a query's first row, or nil. The server must end a slow
// query itself, as it does not notice a client that left. SET LOCAL is safe behind a connection pooler.
func pgFirstValue(s *session, conn *pgconn.PgConn, query string) (value []byte, err error) {
	if err := conn.Exec(s.ctx, fmt.Sprintf("BEGIN; SET LOCAL statement_timeout = %d", s.Limit.Milliseconds())).Close(); err != nil {
		return nil, err
	}
	results, err := conn.Exec(s.ctx, query).ReadAll()
	if len(results) > 0 && len(results[0].Rows) > 0 && len(results[0].Rows[0]) > 0 {
		value = results[0].Rows[0][0]
	}
	return value, cmp.Or(err, conn.Exec(s.ctx, "ROLLBACK").Close())
}

// pgSecure asks for TLS (SSLRequest).
func pgSecure(s *session, cfg *tls.Config) {
	s.send(binary.BigEndian.AppendUint32([]byte{0, 0, 0, 8}, pgSSLRequest))
	answer := s.message("PostgreSQL answer", 1, func([]byte) int { return 0 })
	switch string(answer) {
	case "S":
		s.secure(cfg)
	case "N":
		s.fail(checks.CauseTLS, "the server does not offer TLS")
	case "E":
		s.fail(checks.CauseAnswer, "the server answered the request for TLS with an error: it cannot serve connections now")
	default:
		s.wrongProtocol()
	}
}

func (o *postgresOptions) classifyLoginError(s *session, err error) (good string) {
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return o.classifyRefusal(s, refusal)
	}
	var oversized *pgproto3.ExceededMaxBodyLenErr
	switch {
	case errors.As(err, &oversized):
		s.wrongProtocol()
	case !strings.Contains(err.Error(), "require_auth check failed"): // pgconn has no type for this error
		for errors.Unwrap(err) != nil { // the wrappers name the placeholder address
			err = errors.Unwrap(err)
		}
		s.failed = s.readFailure(err, "PostgreSQL answer")
	case o.Query != "":
		s.fail(checks.CauseAnswer, "the server asks for a password; set password_file")
	case o.User != "":
		return acceptsConnections + "; user and database are not verified without password_file"
	}
	return acceptsConnections
}

func (o *postgresOptions) classifyRefusal(s *session, refusal *pgconn.PgError) (good string) {
	code := pgStandardCode(refusal)
	text := pgErrorText(refusal)
	what := "refused"
	switch {
	case code == pgCannotConnectNow:
		what = "does not accept connections now"
	case code == pgTooMany:
		what = "has too many connections"
	case o.User == "" && (strings.HasPrefix(code, pgLoginClass) || code == pgNoDatabase || code == pgNoPrivilege):
		return acceptsConnections + ", and refused this login: " + text
	case o.hasPassword() && strings.HasPrefix(code, pgLoginClass):
		s.loginRejected()
	}
	s.fail(checks.CauseAnswer, "the server %s: %s", what, text)
	return ""
}

// pgStandardCode returns the SQLSTATE of a refusal. PgBouncer uses one code for all its own errors, so its
// messages are translated to the codes that PostgreSQL would send.
func pgStandardCode(refusal *pgconn.PgError) string {
	switch {
	case refusal.Code != pgProtocolError:
	case pgBouncerRefusal.MatchString(refusal.Message):
		return pgLoginClass + "000"
	case strings.HasPrefix(strings.ToLower(refusal.Message), "no such database"):
		return pgNoDatabase
	}
	return refusal.Code
}

func pgErrorText(err *pgconn.PgError) string {
	return fmt.Sprintf("%s (%s)", cmp.Or(checks.OneLine([]byte(err.Message), 120), "no message"), printable(cmp.Or(err.Code, "no code")))
}
