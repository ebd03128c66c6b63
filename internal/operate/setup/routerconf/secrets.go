package routerconf

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

func (s *session) readSecrets(o Options) (err error) {
	if o.Password != nil && s.hasPassword() {
		if s.password, err = o.Password(s.router); err != nil {
			return err
		}
		if err := checkSecret(o.For, s.password); err != nil {
			return fmt.Errorf("the password in %s %w; change it, or omit --secrets", s.router.PasswordFile, err)
		}
	}
	if b := s.router.BFD; b != nil && o.BFDKey != nil && o.For == BIRD {
		if s.bfdKey, err = o.BFDKey(b); err != nil {
			return err
		}
		if err := checkSecret(o.For, s.bfdKey); err != nil {
			return fmt.Errorf("the BFD key in %s %w; change it, or omit --secrets", b.KeyFile, err)
		}
	}
	return nil
}

// checkSecret refuses a secret that the router would not read back unchanged. The error never quotes it.
func checkSecret(vendor, secret string) error {
	if strings.ContainsFunc(secret, unicode.IsControl) {
		return errors.New("contains a control character")
	}
	switch vendor {
	case BIRD: // its strings have no escapes
		if strings.Contains(secret, `"`) {
			return errors.New("contains a double quote, which BIRD cannot read")
		}
	case FRR: // it splits at spaces, and has no quoting
		if strings.Contains(secret, " ") {
			return errors.New("contains a space, which FRR cannot read")
		}
	default: // quoting varies by release, and a question mark opens the help
		isUnsafe := func(r rune) bool { return r > unicode.MaxASCII || strings.ContainsRune(` "\?`, r) }
		if strings.ContainsFunc(secret, isUnsafe) {
			return fmt.Errorf("contains a space, double quote, backslash, question mark or non-ASCII character, which %s may misread",
				dialects[vendor].system)
		}
	}
	return nil
}

func (s *session) hasPassword() bool {
	return s.router.PasswordFile != "" || s.router.PasswordCred != ""
}

func (s *session) passwordSource() string {
	if s.router.PasswordFile != "" {
		return "the first line of " + s.router.PasswordFile + " on the host"
	}
	return "that of the credential " + s.router.PasswordCred + " on the host"
}
