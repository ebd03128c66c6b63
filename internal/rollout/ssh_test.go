package rollout

import (
	"strings"
	"testing"
)

func TestLogin(t *testing.T) {
	const greet = `echo "` + greeting + `"; cat`
	const sudo = `until printf ` + sudoPrompt + ` >&2; read p && [ "$p" = right ]; do [ -n "$p" ] || exit 1; done; `
	for script, want := range map[string]string{
		`printf '\033]0;title\007'; ` + greet: "",
		sudo + greet:                          "",
		`printf 'account expired'`:            `the login printed "account expired"`,
		`printf 'sudo: sorry, you must have a tty to run sudo\r\n' >&2`: "run sudo; add this line to sudoers",
	} {
		s := SSH{Command: []string{"sh", "-c", script}, Sudo: true, Password: func(_ string, wrong bool) ([]byte, error) {
			return []byte(map[bool]string{false: "mistyped", true: "right"}[wrong]), nil
		}}
		c, err := s.connect("192.0.2.1")
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", script, err, want)
		}
		if err == nil {
			_ = c.ended() // as expected
		}
	}
}
