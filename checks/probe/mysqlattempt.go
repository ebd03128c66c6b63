package probe

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"rhid/checks"
)

const (
	mysqlHeaderLen      = 4 // length and sequence number
	mysqlGreetingLimit  = 16 << 10
	mysqlHostNotAllowed = 1130

	// mysqlTLSProbeUser completes a handshake over a connection that must not carry the credentials.
	mysqlTLSProbeUser = "rhid-tls-probe"
	// maxHandshakeBackoff is long because the server blocks the host after 100 aborted handshakes.
	maxHandshakeBackoff = time.Hour
)

// mysqlLoginErrors concern the account, not the server's health: access denied, unknown database,
// no account for this host, unusable authentication plugin, password expired, account locked.
var mysqlLoginErrors = []uint16{1044, 1045, 1049, mysqlHostNotAllowed, 1251, 1524, 1698, 1820, 1862, 3118, 3955, 4150, 4151}

// mysqlAttempt is one connection: greeting, login and query.
type mysqlAttempt struct {
	*session
	options  *mysqlOptions
	password string
	tls      *tls.Config
	tlsOnly  bool // test TLS without sending the credentials

	// These fields record the progress of the attempt. interimResult reads them while run is active.
	greeted, secured, loggedIn atomic.Bool
	tlsFailure                 atomic.Pointer[checks.Failure]

	done     chan struct{} // closed once the fields below are set
	result   checks.Result
	duration time.Duration
}

func (a *mysqlAttempt) run() {
	start := time.Now()
	good := ""
	defer func() {
		if r := recover(); r != nil { // the driver trusts the lengths in some packets
			a.wrongProtocol()
		}
		a.close()
		a.result = a.options.warnOfExpiry(cmp.Or(a.tlsFailure.Load(), a.failed).Result(good), a.certificateEnd)
		a.duration = time.Since(start)
		close(a.done)
	}()
	a.protocol = "MySQL"
	good = a.login()
}

// interimResult is the result of a probe that ends before the attempt does.
func (a *mysqlAttempt) interimResult() checks.Result {
	awaited := "answer to the login"
	switch f := a.tlsFailure.Load(); {
	case f != nil:
		return f.Result("")
	case !a.greeted.Load():
		awaited = "greeting"
	case a.options.TLS && !a.secured.Load():
		awaited = "TLS handshake"
	case a.options.User == "":
		res := checks.Result{OK: true, Detail: acceptsConnections + ", and delays this login; set user and password_file"}
		return a.options.warnOfExpiry(res, a.certificateEnd)
	case a.loggedIn.Load():
		awaited = "answer to the query"
	}
	return checks.Failf(checks.CauseTimeout, "connected, but no MySQL %s within %s", awaited, a.Within()).Result("")
}

func (a *mysqlAttempt) login() (good string) {
	// Read the greeting before the driver does. That recognises another protocol at once, and the greeting can be
	// replayed to the driver for a second attempt without TLS.
	greeting := a.message("MySQL greeting", mysqlHeaderLen, func(head []byte) int {
		n := int(head[0]) | int(head[1])<<8 | int(head[2])<<16
		if n == 0 || n > mysqlGreetingLimit {
			a.wrongProtocol()
		}
		return n
	})
	if a.failed != nil {
		return ""
	}
	a.greeted.Store(true)
	transport := a.replay(greeting)
	conn, err := a.authenticate(transport, a.options.TLS)
	if errors.Is(err, mysql.ErrNoTLS) {
		a.tlsFailure.Store(checks.Failf(checks.CauseTLS, "the server does not offer TLS"))
		a.tlsOnly = true
		transport = a.replay(greeting)
		conn, err = a.authenticate(transport, false)
	}
	if err != nil {
		return a.classifyLoginError(err, transport.written)
	}
	defer conn.Close()
	a.loggedIn.Store(true)
	if a.options.Query == "" || a.tlsOnly {
		return acceptsConnections
	}
	value, err := mysqlFirstValue(conn, a.options.Query)
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok {
		a.fail(checks.CauseAnswer, "the query failed: %s", mysqlErrorText(refusal))
	} else if err != nil {
		a.failed = a.readFailure(err, "MySQL answer to the query")
	}
	return a.options.compareResult(a.session, value)
}

// anonymous reports whether the attempt sends no credentials, and so expects a refusal.
func (a *mysqlAttempt) anonymous() bool { return a.tlsOnly || a.options.User == "" }

func (a *mysqlAttempt) authenticate(transport net.Conn, useTLS bool) (driver.Conn, error) {
	cfg := mysql.NewConfig()
	cfg.Logger = &mysql.NopLogger{}
	cfg.DialFunc = func(context.Context, string, string) (net.Conn, error) { return transport, nil }
	cfg.User = mysqlTLSProbeUser
	if !a.tlsOnly {
		cfg.User = cmp.Or(a.options.User, defaultDatabaseUser)
		cfg.Passwd = a.password
		cfg.DBName = a.options.Database
	}
	// PAM and LDAP accounts need the password itself.
	cfg.AllowCleartextPasswords = cfg.Passwd == "" || (useTLS && !a.options.SkipVerify)
	if useTLS {
		cfg.TLS = a.driverTLS()
	}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, err
	}
	return connector.Connect(context.Background()) // the socket has the deadline
}

// driverTLS returns the TLS configuration for the driver. It lets an anonymous attempt complete its handshake
// despite a bad certificate, because the server counts aborted handshakes against this host. The probe still
// fails.
func (a *mysqlAttempt) driverTLS() *tls.Config {
	cfg := withCurrentCAs(a.tls)
	cfg.ServerName = cmp.Or(cfg.ServerName, a.Host)
	strict := cfg.Clone()
	cfg.InsecureSkipVerify = true // VerifyConnection verifies the certificate instead
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verifyServer(strict, &state); err != nil {
			a.tlsFailure.Store(a.handshakeFailure(err, cfg.ServerName, time.Now()))
			if !a.anonymous() {
				return err
			}
		}
		a.certificateEnd = certificateEndOf(state) // interimResult reads it only after secured is set
		a.secured.Store(true)
		return nil
	}
	return cfg
}

// verifyServer verifies a certificate chain as a handshake with cfg would, and records the chains in state.
func verifyServer(cfg *tls.Config, state *tls.ConnectionState) error {
	if !cfg.InsecureSkipVerify {
		opts := x509.VerifyOptions{Roots: cfg.RootCAs, DNSName: cfg.ServerName, Intermediates: x509.NewCertPool()}
		for _, cert := range state.PeerCertificates[1:] {
			opts.Intermediates.AddCert(cert)
		}
		var err error
		if state.VerifiedChains, err = state.PeerCertificates[0].Verify(opts); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
	}
	return nil
}

func (a *mysqlAttempt) classifyLoginError(err error, loginSent bool) (good string) {
	refusal, refused := errors.AsType[*mysql.MySQLError](err)
	accountRefused := refused && slices.Contains(mysqlLoginErrors, refusal.Number)
	switch {
	case accountRefused && a.anonymous():
		if a.options.TLS && !a.secured.Load() {
			a.fail(checks.CauseAnswer, "the server refused before TLS could be checked: %s", mysqlErrorText(refusal))
		}
		return acceptsConnections + ", and refused this login: " + mysqlErrorText(refusal)
	case refused && !loginSent:
		a.fail(checks.CauseAnswer, "the server does not accept connections: %s", mysqlErrorText(refusal))
	case refused:
		a.fail(checks.CauseAnswer, "the server refused: %s", mysqlErrorText(refusal))
		if accountRefused {
			a.loginRejected()
		}
	case !loginSent:
		a.wrongProtocol()
	default:
		a.failHandshake(err)
	}
	return ""
}

func (a *mysqlAttempt) failHandshake(err error) {
	_, networkErr := a.bounded.state()
	switch {
	case a.options.TLS && !a.secured.Load():
		a.failed = a.handshakeFailure(err, cmp.Or(a.tls.ServerName, a.Host), time.Now())
	case networkErr != nil:
		a.failed = a.readFailure(err, "MySQL answer to the login")
	default:
		a.fail(checks.CauseAnswer, "the login failed: %s", checks.OneLine([]byte(err.Error()), 120))
	}
	if networkErr == nil { // client and server are incompatible, so a retry would abort too
		a.backoffLimit = maxHandshakeBackoff
	}
}

func mysqlErrorText(err *mysql.MySQLError) string {
	return fmt.Sprintf("%s (%d)", cmp.Or(checks.OneLine([]byte(err.Message), 120), "no message"), err.Number)
}

// mysqlFirstValue returns the first column of a query's first row as text, or nil.
func mysqlFirstValue(conn driver.Conn, query string) (value []byte, err error) {
	queryer, ok := conn.(driver.QueryerContext)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	rows, err := queryer.QueryContext(context.Background(), query, nil)
	if err != nil {
		return nil, err
	}
	row := make([]driver.Value, len(rows.Columns()))
	if err := rows.Next(row); err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.Join(err, rows.Close())
	}
	if len(row) > 0 && row[0] != nil {
		if text, ok := row[0].([]byte); ok {
			value = bytes.Clone(text)
		} else {
			value = fmt.Append(nil, row[0])
		}
	}
	return value, rows.Close()
}

// replayConn lends a session's connection to the driver, beginning with bytes that were read already.
type replayConn struct {
	net.Conn
	in      io.Reader
	written bool
}

func (s *session) replay(read []byte) *replayConn {
	return &replayConn{Conn: s.bounded, in: io.MultiReader(bytes.NewReader(read), s.in)}
}

func (c *replayConn) Read(b []byte) (int, error) { return c.in.Read(b) }

func (c *replayConn) Write(b []byte) (int, error) {
	c.written = true
	return c.Conn.Write(b)
}

// Close leaves closing to the session.
func (c *replayConn) Close() error { return nil }
