package probe

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	ber "github.com/go-asn1-ber/asn1-ber"
	"github.com/go-ldap/ldap/v3"

	"rhid/checks"
)

const (
	ldapSequence = 0x30
	ldapExtended = 24 // tag of an ExtendedResponse
)

// ldapOptions are the settings of an ldap check. By default it reads the root DSE, which needs no bind.
type ldapOptions struct {
	// The check binds (logs in) with this distinguished name. By default it does not bind.
	BindDN string `yaml:"bind_dn"`

	// The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
	Password string `yaml:"password" secret:"password"`

	// The check logs in with the first line of this file as its password.
	PasswordFile string `yaml:"password_file" secret:"file"`

	// The check reads this entry, which must exist. With neither this key nor `bind_dn`, it reads the server's root entry (root
	// DSE).
	Base string `yaml:"base"`

	// The entry that the check reads must match this LDAP filter.
	Filter string `yaml:"filter" default:"(objectClass=*)"`

	// With `starttls`, the check upgrades a plain connection to TLS. With `ldaps`, it uses TLS from the start. With a password, you must
	// write this key.
	TLS           string `yaml:"tls" default:"none" enum:"none,starttls,ldaps"`
	clientTLS     `yaml:",inline"`
	expiryWarning `yaml:",inline"`
}

func (o *ldapOptions) Problems() checks.Problems {
	ps := o.optionalTLSProblems(o.expiryWarning, o.overTLS(), "tls: starttls or ldaps")
	ps = append(ps, EitherKey("password", o.Password, "password_file", o.PasswordFile)...)
	switch secret := o.Password != "" || o.PasswordFile != ""; {
	case o.BindDN != "" && !secret:
		ps.Add("bind_dn", "needs password or password_file: a bind without one proves nothing (RFC 4513, 5.1.2)")
	case o.BindDN == "" && secret:
		ps.Add("bind_dn", "is missing: the password belongs to it")
	}
	// Some directories also accept bind names that are not DNs: user@domain, DOMAIN\user.
	if _, err := ldap.ParseDN(o.BindDN); err != nil && strings.Contains(o.BindDN, "=") {
		ps.Add("bind_dn", "%q is not a distinguished name: %v", o.BindDN, err)
	}
	if _, err := ldap.ParseDN(o.Base); err != nil {
		ps.Add("base", "%q is not a distinguished name: %v", o.Base, err)
	}
	if o.Filter != "" {
		if _, err := ldap.CompileFilter(o.Filter); err != nil {
			ps.Add("filter", "%q is not a filter such as (objectClass=*): %v", o.Filter, bareLDAP(err))
		}
	}
	return ps
}

func (o *ldapOptions) overTLS() bool { return o.TLS == "starttls" || o.TLS == "ldaps" }

// Prober returns the prober for one target. It reads the password file, so a reload picks up a new password.
func (o *ldapOptions) Prober(t checks.Target) (checks.Prober, error) {
	password, err := ReadSecret(o.Password, o.PasswordFile)
	if err != nil {
		return nil, fmt.Errorf("password_file: %w", err)
	}
	cfg, err := o.tlsConfig()
	return o.newTLSProber(t, "LDAP", func(s *session) string {
		if o.TLS == "starttls" {
			ldapStartTLS(s)
		}
		if o.overTLS() {
			s.secure(cfg)
		}
		return o.ask(s, password)
	}), err
}

// ask binds and searches. If a response makes the library panic, the probe fails with CauseAnswer.
func (o *ldapOptions) ask(s *session, password string) (good string) {
	if s.failed != nil {
		return ""
	}
	s.bounded.firstByte = ldapSequence
	client := ldap.NewConn(s.bounded, o.overTLS())
	if d, ok := s.ctx.Deadline(); ok {
		client.SetTimeout(time.Until(d) + time.Second) // the connection's deadline fires first
	}
	client.Start()
	defer client.Close()
	defer func() { _ = client.Unbind() }() // servers log a bare close as a lost connection
	defer s.recoverLDAP()
	if o.BindDN != "" {
		if err := client.Bind(o.BindDN, password); err != nil {
			s.failed = s.ldapFailure("the bind", err)
			if ldap.IsErrorWithCode(err, ldap.LDAPResultInvalidCredentials) {
				s.loginRejected()
			}
			return ""
		}
		if o.Base == "" {
			return "the server accepted the bind"
		}
	}
	search := &ldap.SearchRequest{
		BaseDN: o.Base, Scope: ldap.ScopeBaseObject, SizeLimit: 1, Filter: cmp.Or(o.Filter, "(objectClass=*)"),
		Attributes: []string{"1.1"}, // none (RFC 4511, 4.5.1.8)
	}
	found, err := client.Search(search)
	what := cmp.Or(o.Base, "the root DSE")
	switch {
	case err != nil:
		s.failed = s.ldapFailure("the search for "+what, err)
	case len(found.Entries) == 0:
		s.fail(checks.CauseAnswer, "the server shows no entry for %s with %s", what, search.Filter)
	}
	return "the server showed " + what
}

// recoverLDAP turns a panic of the library on a malformed response into a failure.
func (s *session) recoverLDAP() {
	if r := recover(); r != nil {
		s.failed = checks.Failf(checks.CauseAnswer, "the answer is not LDAP: %v", r)
	}
}

func (s *session) ldapFailure(what string, err error) *checks.Failure {
	if ldapErr, ok := errors.AsType[*ldap.Error](err); ok && ldapErr.ResultCode < ldap.ErrorNetwork {
		return checks.Failf(checks.CauseAnswer, "the server refused %s: %s", what, ldapText(ldapErr))
	}
	if _, ended := s.bounded.state(); errors.Is(ended, errWrongProtocol) {
		s.wrongProtocol()
		return s.failed
	}
	return s.readFailure(errors.New(bareLDAP(err)), "answer to "+what)
}

// ldapStartTLS sends the StartTLS request (RFC 4511, 4.14). The library would also do the handshake, and
// report too little about its failure.
func ldapStartTLS(s *session) {
	const oid = "1.3.6.1.4.1.1466.20037"
	s.send(append([]byte{ldapSequence, 29, 0x02, 1, 1, 0x77, 24, 0x80, byte(len(oid))}, oid...))
	if s.failed != nil {
		return
	}
	defer s.recoverLDAP()
	s.bounded.firstByte = ldapSequence
	packet, err := ber.ReadPacket(s.in)
	if _, ended := s.bounded.state(); err != nil && !errors.Is(ended, errWrongProtocol) {
		s.failed = s.readFailure(err, "StartTLS answer")
		return
	}
	if err != nil || len(packet.Children) < 2 || packet.Children[1].Tag != ldapExtended {
		s.wrongProtocol()
		return
	}
	if ldapErr, ok := errors.AsType[*ldap.Error](ldap.GetLDAPError(packet)); ok {
		s.fail(checks.CauseTLS, "the server refused StartTLS: %s", ldapText(ldapErr))
	}
}

func ldapText(err *ldap.Error) string {
	name := cmp.Or(ldap.LDAPResultCodeMap[err.ResultCode], "result code")
	text := fmt.Sprintf("%s (%d)", strings.ToLower(name), err.ResultCode)
	if message := checks.OneLine([]byte(bareLDAP(err)), 120); message != "" {
		text += ": " + message
	}
	return text
}

func bareLDAP(err error) string {
	if ldapErr, ok := errors.AsType[*ldap.Error](err); ok && ldapErr.Err != nil {
		err = ldapErr.Err
	}
	return strings.TrimPrefix(err.Error(), "ldap: ")
}
