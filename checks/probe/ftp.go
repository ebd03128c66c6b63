package probe

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"rhid/checks"
)

const ftpFileLimit = 1 << 20 // bytes of a file that are read

type ftpOptions struct {
	// The check logs in as this user.
	User string `yaml:"user" default:"anonymous"`

	// The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
	Password string `yaml:"password" secret:"password"`

	// The check logs in with the first line of this file as its password.
	PasswordFile string `yaml:"password_file" secret:"file"`

	// After the login, the check must be able to change to this directory.
	Directory string `yaml:"directory"`

	// The check fetches up to the first MiB of this file in passive mode, which also tests the data connection.
	File string `yaml:"file"`

	// With `explicit`, the check upgrades the connection by AUTH TLS (RFC 4217) before it logs in. With a password, you must write
	// this key.
	TLS           string `yaml:"tls" default:"none" enum:"none,explicit"`
	clientTLS     `yaml:",inline"`
	expiryWarning `yaml:",inline"`
}

func (o *ftpOptions) Problems() checks.Problems {
	ps := EitherKey("password", o.Password, "password_file", o.PasswordFile)
	for _, setting := range []struct{ key, value string }{
		{"user", o.User}, {"password", o.Password}, {"directory", o.Directory}, {"file", o.File},
	} {
		if hasControlChars(setting.value) {
			ps.Add(setting.key, "has characters that are invalid in an FTP command")
		}
	}
	return append(ps, o.optionalTLSProblems(o.expiryWarning, o.TLS == "explicit", "tls: explicit")...)
}

func (o *ftpOptions) Prober(t checks.Target) (checks.Prober, error) {
	password, err := ReadSecret(o.Password, o.PasswordFile)
	if err != nil {
		return nil, fmt.Errorf("password_file: %w", err)
	}
	if hasControlChars(password) {
		return nil, fmt.Errorf("the password in %s has characters that are invalid in an FTP command", o.PasswordFile)
	}
	cfg, err := o.tlsConfig()
	return o.newTLSProber(t, "FTP", func(s *session) string {
		p := ftpSession{s, cfg.Clone()}
		// Servers require the data connection to resume the control connection's TLS session, as proof
		// that both belong to the same client.
		p.tls.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		return p.visit(o, password)
	}), err
}

type ftpSession struct {
	*session
	tls *tls.Config // this probe's copy
}

func (p ftpSession) visit(o *ftpOptions, password string) (good string) {
	p.reply("as greeting", 220)
	if o.TLS == "explicit" {
		p.command("AUTH TLS", 234)
		p.secure(p.tls)
		p.command("PBSZ 0", 200)
		p.command("PROT P", 200)
	}
	code, _ := p.command("USER "+cmp.Or(o.User, "anonymous"), 331, 230)
	if code == 331 { // password required
		code, _ = p.command("PASS "+password, 230, 202)
		// Servers delay a rejection, often beyond the timeout.
		if p.failed != nil && p.failed.Cause == checks.CauseTimeout {
			p.loginRejected()
		}
	}
	if code == 530 { // not logged in
		p.loginRejected()
	}
	good = "logged in"
	if o.Directory != "" {
		p.command("CWD "+o.Directory, 250)
		good = "logged in, and changed to the directory"
	}
	if o.File != "" {
		good = fmt.Sprintf("logged in, and fetched %d bytes of the file", p.fetch(o.File, o.TLS == "explicit"))
	}
	p.quit()
	return good
}

func (p ftpSession) fetch(file string, secure bool) int64 {
	p.command("TYPE I", 200)
	port := p.passive()
	if p.failed != nil {
		return 0
	}
	data := p.connectTo(p.ctx, "tcp", netip.AddrPortFrom(p.to.Addr(), port))
	defer data.close()
	if data.failed != nil {
		p.fail(data.failed.Cause, "data connection to port %d: %s", port, data.failed.Detail)
	}
	p.command("RETR "+file, 150, 125)
	if secure && p.failed == nil {
		data.secure(p.tls)
	}
	var n int64
	if p.failed == nil && data.failed == nil {
		var err error
		if n, err = io.Copy(io.Discard, io.LimitReader(data.bounded.Conn, ftpFileLimit)); err != nil {
			data.failed = data.connFailure(err, fmt.Sprintf("only %d bytes of the file within %s", n, p.Within()))
		}
	}
	if data.failed != nil {
		p.fail(data.failed.Cause, "data connection: %s", data.failed.Detail)
	}
	if n < ftpFileLimit { // otherwise the rest is left unread
		data.close() // servers wait for the TLS close_notify
		p.reply("after the file", 226, 250)
	}
	return n
}

// passive requests a data port, with EPSV (RFC 2428) or else PASV. It ignores the address in a PASV reply,
// which could point to any host.
func (p ftpSession) passive() uint16 {
	verb := "EPSV"
	parse := parseEPSV
	code, text := p.command(verb, 229)
	if code >= 500 {
		p.failed = nil
		verb = "PASV"
		parse = parsePASV
		_, text = p.command(verb, 227)
	}
	port, ok := parse(text)
	if !ok {
		p.fail(checks.CauseAnswer, "the reply to %s has no port: %s", verb, quotedLine(text))
	}
	return port
}

// parseEPSV reads "Entering Extended Passive Mode (|||6446|)"; | may be any character.
func parseEPSV(text string) (uint16, bool) {
	_, rest, ok := strings.Cut(text, "(")
	if !ok || len(rest) < 5 || rest[1] != rest[0] || rest[2] != rest[0] {
		return 0, false
	}
	digits, _, ok := strings.Cut(rest[3:], rest[:1])
	port, err := strconv.ParseUint(digits, 10, 16)
	return uint16(port), ok && err == nil && port > 0
}

// parsePASV finds the port in "Entering Passive Mode (10,0,0,1,25,46)", with or
// without the brackets (RFC 1123, 4.1.2.6).
func parsePASV(text string) (uint16, bool) {
	words := strings.FieldsFunc(text, func(r rune) bool { return r != ',' && (r < '0' || r > '9') })
	i := slices.IndexFunc(words, func(w string) bool { return strings.Count(w, ",") == 5 })
	if i < 0 {
		return 0, false
	}
	var n [6]uint64
	for k, digits := range strings.Split(words[i], ",") {
		var err error
		if n[k], err = strconv.ParseUint(digits, 10, 8); err != nil {
			return 0, false
		}
	}
	port := uint16(n[4]<<8 | n[5])
	return port, port > 0
}
