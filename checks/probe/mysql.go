package probe

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"rhid/checks"
)

// minAttemptLimit is the least time that a login and its query may stay open after the probe timed out.
const minAttemptLimit = 10 * time.Second

type mysqlOptions struct {
	// The check logs in as this user. Without one, even a rejected login counts as up, which proves only that the server answers.
	User string `yaml:"user"`

	// The check asks for this database when it logs in.
	Database      string `yaml:"database"`
	databaseLogin `yaml:",inline"`

	// The check asks for TLS, and fails if the server does not offer it.
	TLS           bool `yaml:"tls"`
	clientTLS     `yaml:",inline"`
	expiryWarning `yaml:",inline"`
}

func (o *mysqlOptions) Problems() checks.Problems {
	return append(o.optionalTLSProblems(o.expiryWarning, o.TLS, "tls: true"), o.loginProblems(o.User, o.Database)...)
}

// Warning describes valid settings that `rhid config check` advises against.
func (o *mysqlOptions) Warning() string {
	switch {
	case o.User == "":
		return "every probe is a failed login, which MySQL's connection_control delays, so that a hung server is noticed late; " +
			"set user and password_file"
	case !o.hasPassword() && o.CertFile == "":
		return "the check needs an account without a password; give the account one, and set password_file"
	}
	return ""
}

func (o *mysqlOptions) Prober(t checks.Target) (checks.Prober, error) {
	password, err := ReadSecret(o.Password, o.PasswordFile)
	if err != nil {
		return nil, fmt.Errorf("password_file: %w", err)
	}
	cfg, err := o.tlsConfig()
	return &mysqlProber{dialer: dialer{t}, options: o, password: password, tls: cfg}, err
}

// mysqlProber runs a mysql check. It has at most one connection open, and lets that connection outlive the probe's
// timeout. Closing it early would free nothing on the server: a login that connection_control delays and a slow
// query both keep their connection slot, and an aborted handshake counts towards max_connect_errors.
type mysqlProber struct {
	dialer
	options  *mysqlOptions
	password string
	tls      *tls.Config

	pending      *mysqlAttempt
	lastDuration time.Duration
	tlsFailed    bool
	backoff      backoff
}

func (p *mysqlProber) Probe(ctx context.Context) checks.Result {
	if p.pending != nil {
		select {
		case <-p.pending.done:
			p.collectAttempt()
		default:
			return p.pending.interimResult()
		}
	}
	if res, active := p.backoff.active(); active {
		return res
	}
	to, f := p.Resolve(ctx)
	if f != nil {
		return f.Result("")
	}
	conn, f := p.dial(ctx, "tcp", to)
	if f != nil {
		return f.Result("")
	}
	return p.probeOver(ctx, conn)
}

func (p *mysqlProber) probeOver(ctx context.Context, conn net.Conn) checks.Result {
	if tcp, ok := conn.(*net.TCPConn); ok {
		// Keepalives detect a dead host during a delayed login. If they cannot be set, the attempt's time limit
		// still applies.
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 3})
	}
	// The attempt's time limit grows faster than the server's login delay, so few connections are abandoned.
	attemptCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.Limit+minAttemptLimit+2*p.lastDuration)
	a := &mysqlAttempt{
		session: p.begin(attemptCtx, conn), options: p.options, password: p.password, tls: p.tls,
		tlsOnly: p.tlsFailed && p.options.User != "", done: make(chan struct{}),
	}
	p.pending = a
	go func() {
		defer cancel()
		a.run()
	}()
	select {
	case <-a.done:
		p.collectAttempt()
		if a.tlsOnly && a.result.OK {
			return p.Probe(ctx) // TLS works again, so the credentials can be sent
		}
		return a.result
	case <-ctx.Done():
		if f := checks.NetFailure(ctx, ctx.Err(), ""); f.Cause != checks.CauseTimeout {
			return f.Result("")
		}
		return a.interimResult()
	}
}

func (p *mysqlProber) collectAttempt() {
	a := p.pending
	p.pending = nil
	p.lastDuration = a.duration
	p.tlsFailed = a.result.Cause == checks.CauseTLS
	p.backoff.record(a.result, a.backoffLimit)
}
