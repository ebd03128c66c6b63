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
		`echo 'sudo: 抱歉' >&2; exit 1`:         "抱歉; the node needs the package, a sudoers rule",
		`exit 127`:                            "install sudo there",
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

func TestOnlyTheStatusShowsThatAHostLacksTheAgent(t *testing.T) {
	for script, want := range map[string]bool{
		`echo 'rhid: 未找到命令' >&2; exit 127`:            true,
		`echo 'ssh: host not found' >&2; exit 255`:    false,
		`echo '.profile: foo: not found' >&2; exit 1`: false,
	} {
		s := SSH{Command: []string{"sh", "-c", script}}
		if _, err := s.connect("192.0.2.1"); s.lacksAgent(err) != want {
			t.Errorf("%s: %v; want %t", script, err, want)
		}
	}
}
