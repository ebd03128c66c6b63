package probe

import (
	"cmp"
	"crypto/rand"
	"fmt"

	"rhid/checks"
)

const radiusStrays = 16 // unrelated packets that one probe skips

type radiusOptions struct {
	// With `access`, the check tries to authenticate `user`. With `status`, it sends a Status-Server request (RFC 5997), which needs
	// no account.
	Request string `yaml:"request" default:"access" enum:"access,status"`

	// This is the secret that the node shares with the RADIUS server. Prefer `secret_file`, which keeps it out of the configuration.
	Secret string `yaml:"secret" secret:"password"`

	// The first line of this file is the shared secret. The check needs either this key or `secret`.
	SecretFile string `yaml:"secret_file" secret:"file"`

	// The Access-Request asks to authenticate this user.
	User string `yaml:"user"`

	// The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
	Password string `yaml:"password" secret:"password"`

	// The check logs in with the first line of this file as its password.
	PasswordFile string `yaml:"password_file" secret:"file"`

	// The Access-Request carries the password by this method.
	Auth string `yaml:"auth" default:"pap" enum:"pap,chap"`

	// The server must answer an Access-Request in this way. With `reject` or `any`, you can test a server without a valid account.
	Expect string `yaml:"expect" default:"accept" enum:"accept,reject,any"`

	// The check accepts only an answer with a Message-Authenticator attribute, which protects against forgery.
	RequireMAC bool `yaml:"require_message_authenticator"`

	// The request has this NAS-Identifier, by which the server's policy and logs can recognise the check.
	NASID string `yaml:"nas_identifier" default:"rhid"`
}

func (o *radiusOptions) Problems() checks.Problems {
	var ps checks.Problems
	if o.Secret == "" && o.SecretFile == "" {
		ps.Add("secret", "is missing; use secret or secret_file")
	}
	ps = append(ps, EitherKey("secret", o.Secret, "secret_file", o.SecretFile)...)
	if o.Request == "status" {
		ps = append(ps, o.statusProblems()...)
	} else if o.User == "" {
		ps.Add("user", "is missing: an Access-Request is for a user; request: status needs none")
	}
	for _, setting := range []struct{ key, value string }{{"user", o.User}, {"nas_identifier", o.NASID}} {
		if len(setting.value) > radiusMaxValue {
			ps.Add(setting.key, "has %d bytes; an attribute holds at most %d", len(setting.value), radiusMaxValue)
		}
	}
	if len(o.Password) > radiusMaxPassword {
		ps.Add("password", "is longer than the %d bytes that RADIUS allows", radiusMaxPassword)
	}
	return append(ps, EitherKey("password", o.Password, "password_file", o.PasswordFile)...)
}

// statusProblems rejects the settings that make no sense with request: status.
func (o *radiusOptions) statusProblems() checks.Problems {
	var ps checks.Problems
	for _, setting := range []struct{ key, value string }{{"user", o.User}, {"password", o.Password}, {"password_file", o.PasswordFile}} {
		if setting.value != "" {
			ps.Add(setting.key, "has no effect with request: status")
		}
	}
	if o.Expect != "" && o.Expect != "accept" {
		ps.Add("expect", "cannot be %s with request: status, which is never rejected", o.Expect)
	}
	return ps
}

// Warning describes valid settings that `rhid config check` advises against.
func (o *radiusOptions) Warning() string {
	if o.Expect != "reject" {
		return ""
	}
	return "every probe is a failed login, which can lock the account; use request: status, or an account that is accepted"
}

// Prober returns the prober for one target. It reads the secret and password files, so a reload picks up new
// values.
func (o *radiusOptions) Prober(t checks.Target) (checks.Prober, error) {
	secret, err := ReadSecret(o.Secret, o.SecretFile)
	if err != nil {
		return nil, fmt.Errorf("secret_file: %w", err)
	}
	password, err := ReadSecret(o.Password, o.PasswordFile)
	if err != nil {
		return nil, fmt.Errorf("password_file: %w", err)
	}
	if len(password) > radiusMaxPassword {
		return nil, fmt.Errorf("password_file: the password is longer than the %d bytes that RADIUS allows", radiusMaxPassword)
	}
	return newSessionProber(t, "udp", "RADIUS", func(s *session) string {
		var nonce [17]byte
		_, _ = rand.Read(nonce[:]) // it never fails
		id := nonce[16]
		auth := radiusAuthenticator(nonce[:16])
		s.send(o.request(id, auth, []byte(secret), []byte(password)))
		answer := o.await(s, id, auth, []byte(secret))
		if s.failed != nil {
			return ""
		}
		return o.evaluate(s, answer)
	}), nil
}

func (o *radiusOptions) request(id byte, auth radiusAuthenticator, secret, password []byte) []byte {
	code := byte(radiusAccessRequest)
	if o.Request == "status" {
		code = radiusStatusServer
	}
	r := newRadiusRequest(code, id, auth)
	if code == radiusAccessRequest {
		r.add(attrUserName, []byte(o.User))
		if o.Auth == "chap" {
			r.addCHAP(password, id)
		} else {
			r.addPAP(password, secret)
		}
	}
	r.add(attrNASIdentifier, []byte(cmp.Or(o.NASID, "rhid")))
	return r.sealed(secret)
}

// await waits for the response. It skips an unauthenticated one, so that a forged packet cannot fail the check,
// and reports it only if no valid response arrives.
func (o *radiusOptions) await(s *session, id byte, auth radiusAuthenticator, secret []byte) *radiusReply {
	var lastInvalid *checks.Failure
	buf := make([]byte, radiusLimit)
	for range radiusStrays {
		if s.failed != nil {
			return nil
		}
		n, err := s.conn.Read(buf)
		if err != nil {
			s.failed = s.connFailure(err, "no answer within "+s.Within()+
				"; a RADIUS server silently discards requests from an unknown client or with a wrong secret")
			if s.failed.Cause == checks.CauseTimeout && lastInvalid != nil {
				s.failed = lastInvalid
			}
			return nil
		}
		answer, err := parseRadius(buf[:n])
		switch {
		case err != nil:
			lastInvalid = checks.Failf(checks.CauseAnswer, "the answer is not RADIUS: %v", err)
		case answer.id != id:
			lastInvalid = checks.Failf(checks.CauseAnswer, "an answer came that belongs to another request")
		default:
			lastInvalid = answer.verify(auth, secret, o.RequireMAC)
			if lastInvalid == nil {
				return answer
			}
		}
	}
	s.failed = lastInvalid
	return nil
}

func (o *radiusOptions) evaluate(s *session, answer *radiusReply) (good string) {
	text := radiusName(answer.code)
	if m := checks.OneLine(answer.message, checks.QuoteLimit); m != "" {
		text += fmt.Sprintf(" (%q)", m)
	}
	expect := cmp.Or(o.Expect, "accept")
	status := o.Request == "status"
	ok := false
	switch answer.code {
	case radiusAccessAccept:
		ok = expect != "reject"
	case radiusAccessReject:
		ok = expect != "accept" && !status
	case radiusAccessChallenge:
		ok = expect == "any"
	case radiusAccountingResponse:
		ok = status // from an accounting port
	}
	if !ok {
		want := map[string]string{"accept": "Access-Accept", "reject": "Access-Reject", "any": "a decision"}[expect]
		s.fail(checks.CauseAnswer, "answered %s, wanted %s", text, want)
		if answer.code == radiusAccessReject && !status {
			s.loginRejected()
		}
	}
	return "answered " + text
}
