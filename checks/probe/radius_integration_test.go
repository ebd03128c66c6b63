//go:build integration

package probe

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rhid/checks/checktest"
)

// freeradiusConf is a complete server. Every user has the password let-me-in, except that user long has a
// longer one. User slow is delayed, user other gets a challenge, and user signed gets a
// Message-Authenticator.
const freeradiusConf = `
name = rhid
libdir = /usr/lib/freeradius
raddbdir = DIR
run_dir = DIR
logdir = DIR
pidfile = DIR/pid
log { destination = stdout }
security {
  user = root
  group = root
  reject_delay = 0
  status_server = yes
}
client tests {
  ipaddr = 127.0.0.1
  secret = testing123
}
modules {
  pap { }
  chap { }
  always handled {
    rcode = handled
  }
  exec {
    wait = yes
    input_pairs = request
  }
}
server default {
  listen {
    type = auth
    ipaddr = 127.0.0.1
    port = 7401
  }
  authorize {
    if (&User-Name == "slow") {
      update request {
        Tmp-String-0 := "%{exec:/bin/sleep 1}"
      }
    }
    update control {
      Cleartext-Password := "let-me-in"
    }
    if (&User-Name == "long") {
      update control {
        Cleartext-Password := "a password of more than two blocks of 16 bytes"
      }
    }
    chap
    pap
    if (&User-Name == "other") {
      update control {
        Auth-Type := More
      }
    }
  }
  authenticate {
    Auth-Type More {
      update control {
        Response-Packet-Type := Access-Challenge
      }
      handled
    }
    Auth-Type PAP {
      pap
    }
    Auth-Type CHAP {
      chap
    }
  }
  post-auth {
    if (&User-Name == "signed") {
      update reply {
        Message-Authenticator := 0x00
      }
    }
    Post-Auth-Type REJECT {
      update reply {
        Reply-Message := "account locked"
      }
    }
  }
}
`

// The radius check against FreeRADIUS.
func TestRADIUSFailureModes(t *testing.T) {
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "radiusd.conf"), []byte(strings.ReplaceAll(freeradiusConf, "DIR", dir)), 0o600); err != nil {
			t.Fatal(err)
		}
		server := checktest.StartServer(t, "udp 7401", "freeradius",
			"-f", "-l", "stdout", "-d", dir, "-n", "radiusd", "-D", "/usr/share/freeradius")
		secret := filepath.Join(dir, "secret")
		if err := os.WriteFile(secret, []byte("testing123\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		as := func(user, password string, change func(o *radiusOptions)) *radiusOptions {
			o := &radiusOptions{SecretFile: secret, User: user, Password: password}
			if change != nil {
				change(o)
			}
			return o
		}
		pap := as("probe", "let-me-in", nil)
		chap := as("probe", "let-me-in", func(o *radiusOptions) { o.Auth = "chap" })
		status := &radiusOptions{SecretFile: secret, Request: "status"}
		signed := as("signed", "let-me-in", func(o *radiusOptions) { o.RequireMAC = true })
		alien := &radiusOptions{Secret: "testing124", Request: "status"}
		stranger := on(7401, shortLimit)
		stranger.Source = netip.MustParseAddr("127.0.0.9")
		wantStates(t, []state{
			{"healthy, PAP", pap, 7401, "ok: answered Access-Accept"},
			{"healthy, PAP of 3 blocks", as("long", "a password of more than two blocks of 16 bytes", nil), 7401,
				"ok: answered Access-Accept"},
			{"healthy, CHAP", chap, 7401, "ok: answered Access-Accept"},
			{"healthy, Status-Server", status, 7401, "ok: answered Access-Accept"},
			{"healthy, Message-Auth.", signed, 7401, "ok: answered Access-Accept"},
			{"healthy, reject wanted", as("probe", "no", func(o *radiusOptions) { o.Expect = "reject" }), 7401,
				`ok: ...answered Access-Reject ("account locked")...`},
			{"healthy, any decision", as("other", "let-me-in", func(o *radiusOptions) { o.Expect = "any" }), 7401,
				"ok: ...answered Access-Challenge..."},
			{"hung process", status, while{7401, server.Hung}, "timeout: ...no answer within 300ms..."},
			{"slow (1 s)", as("slow", "let-me-in", nil), 7401, "timeout: ...no answer within 300ms..."},
			{"wrong secret", alien, 7401, "timeout: ...silently discards requests from an unknown client or with a wrong secret..."},
			{"unknown host", pap, stranger, "timeout: ...silently discards requests from an unknown client..."},
			{"no Message-Authenticator", as("probe", "let-me-in", func(o *radiusOptions) { o.RequireMAC = true }), 7401,
				"answer: ...without a Message-Authenticator..."},
			{"wrong password", as("probe", "no", nil), 7401,
				`answer: ...answered Access-Reject ("account locked"), wanted Access-Accept...`},
			{"asks for more", as("other", "let-me-in", nil), 7401, "answer: ...answered Access-Challenge, wanted Access-Accept..."},
			{"accepts a wrong one", as("probe", "let-me-in", func(o *radiusOptions) { o.Expect = "reject" }), 7401,
				"answer: ...answered Access-Accept, wanted Access-Reject..."},
		})
	})
}
