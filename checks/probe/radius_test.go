package probe

import (
	"bytes"
	"crypto/hmac"
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rhid/checks/checktest"
)

func fromHex(t testing.TB, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The example of RFC 2865, 7.1: user nemo, password arctangent.
func TestRADIUSExampleOfTheRFC(t *testing.T) {
	secret := []byte("xyzzy5461")
	auth := radiusAuthenticator(fromHex(t, "0f403f9473978057bd83d5cb98f4227a"))
	r := &radiusRequest{auth: auth}
	r.addPAP([]byte("arctangent"), secret)
	if want := fromHex(t, "02 12 0dbe708d93d413ce3196e43f782a0aee"); !bytes.Equal(r.buf, want) {
		t.Errorf("User-Password %x, want %x", r.buf, want)
	}
	answer, err := parseRadius(fromHex(t, "02 00 0026 86fe220e7624ba2a1005f6bf9b55e0b2 0606 00000001 0f06 00000000 0e06 c0a80103"))
	if err != nil {
		t.Fatal(err)
	}
	if f := answer.verify(auth, secret, false); f != nil {
		t.Error(f.Detail)
	}
	if f := answer.verify(auth, []byte("xyzzy5462"), false); f == nil || !strings.Contains(f.Detail, "wrong authenticator") {
		t.Errorf("another secret: %+v", f)
	}
	if f := answer.verify(auth, secret, true); f == nil || !strings.Contains(f.Detail, "without a Message-Authenticator") {
		t.Errorf("with a Message-Authenticator that has to be there: %+v", f)
	}
}

// radiusAnswer builds the response of a server with this secret. mac adds a Message-Authenticator.
func radiusAnswer(request []byte, code byte, secret string, mac bool, message string) []byte {
	b := append([]byte{code, request[1], 0, 0}, request[4:radiusHead]...)
	if mac {
		b = append(append(b, attrMessageAuthenticator, 18), make([]byte, md5.Size)...)
	}
	if message != "" {
		b = append(append(b, attrReplyMessage, byte(2+len(message))), message...)
	}
	binary.BigEndian.PutUint16(b[2:], uint16(len(b)))
	if mac {
		h := hmac.New(md5.New, []byte(secret))
		h.Write(b)
		copy(b[radiusHead+2:], h.Sum(nil))
	}
	sum := md5.Sum(slices.Concat(b, []byte(secret)))
	copy(b[4:], sum[:])
	return b
}

func TestRADIUSAnswers(t *testing.T) {
	t.Parallel()
	with := func(code byte, secret string, mac bool, message string) func([]byte) []byte {
		return func(b []byte) []byte { return radiusAnswer(b, code, secret, mac, message) }
	}
	accept := with(radiusAccessAccept, "s", true, "")
	reject := with(radiusAccessReject, "s", true, "no\x1b[31m")
	changed := func(b []byte) []byte { // tampered with, but with a valid response authenticator
		a := accept(b)
		a[radiusHead+5] ^= 1
		copy(a[4:], b[4:radiusHead])
		sum := md5.Sum(slices.Concat(a, []byte("s")))
		copy(a[4:], sum[:])
		return a
	}
	user := func(o radiusOptions) *radiusOptions {
		o.Secret = "s"
		o.User = "u"
		o.Password = "p"
		return &o
	}
	plain := user(radiusOptions{})
	status := &radiusOptions{Secret: "s", Request: "status"}
	wantStates(t, []state{
		{"accept", plain, accept, "ok: answered Access-Accept"},
		{"accept to CHAP", user(radiusOptions{Auth: "chap"}), accept, "ok: answered Access-Accept"},
		{"reject", plain, reject, `answer: answered Access-Reject ("no [31m"), wanted Access-Accept`},
		{"reject wanted", user(radiusOptions{Expect: "reject"}), reject, `ok: answered Access-Reject ("no [31m")`},
		{"accept not wanted", user(radiusOptions{Expect: "reject"}), accept, "answer: answered Access-Accept, wanted Access-Reject"},
		{"any", user(radiusOptions{Expect: "any"}), reject, `ok: answered Access-Reject ("no [31m")`},
		{"no decision", user(radiusOptions{Expect: "any"}), with(13, "s", false, ""), "answer: answered a packet of code 13, wanted a decision"},
		{"status of an accounting port", status, with(radiusAccountingResponse, "s", true, ""), "ok: answered Accounting-Response"},
		{"status rejected", status, reject, `answer: answered Access-Reject ("no [31m"), wanted Access-Accept`},
		{"padding", plain, func(b []byte) []byte { return append(accept(b), "padding"...) }, "ok: answered Access-Accept"},
		{"mute", plain, mute,
			"timeout: no answer within 300ms; a RADIUS server silently discards requests from an unknown client or with a wrong secret"},
		{"another secret", plain, limited{with(radiusAccessAccept, "t", true, ""), partLimit},
			"answer: an answer came with a wrong authenticator: the server has a different secret for this host, or another host answered"},
		{"changed on its way", plain, limited{changed, partLimit},
			"answer: an answer came with a wrong Message-Authenticator: it was modified in transit"},
		{"not signed", user(radiusOptions{RequireMAC: true}), limited{with(radiusAccessAccept, "s", false, ""), partLimit},
			"answer: an answer came without a Message-Authenticator"},
		{"of another request", plain, limited{func(b []byte) []byte { a := accept(b); a[1]++; return a }, partLimit},
			"answer: an answer came that belongs to another request"},
		{"not RADIUS", plain, limited{answer("hello"), partLimit}, "answer: the answer is not RADIUS: 5 bytes are too short for a packet"},
	})
}

// A forged response does not hide the real one.
func TestRADIUSWaitsForTheRealAnswer(t *testing.T) {
	pc, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer pc.Close()
	go func() {
		buf := make([]byte, radiusLimit)
		n, from, err := pc.ReadFrom(buf)
		if err != nil {
			return
		}
		for _, secret := range []string{"forged", "s"} {
			_, _ = pc.WriteTo(radiusAnswer(buf[:n], radiusAccessAccept, secret, true, "from who has "+secret), from) // a failure shows in the result
		}
	}()
	res := probeOnce(t, &radiusOptions{Secret: "s", User: "u"}, targetOf(addrPort(t, pc.LocalAddr()), probeLimit))
	checktest.WantOutcome(t, res, `ok: answered Access-Accept ("from who has s")`)
}

func TestRADIUSSecretFiles(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	o := &radiusOptions{SecretFile: file("secret", "s\n"), User: "u", PasswordFile: file("password", "p3nguin\n")}
	to := targetOf(serveUDP(t, "127.0.0.1:0", func(b []byte) []byte { return radiusAnswer(b, radiusAccessAccept, "s", true, "") }), probeLimit)
	checktest.WantOutcome(t, probeOnce(t, o, to), "ok: answered Access-Accept")
	for want, o := range map[string]*radiusOptions{
		"secret_file: ":         {SecretFile: dir + "/none", User: "u"},
		"password_file: ":       {Secret: "s", User: "u", PasswordFile: dir + "/none"},
		"longer than the 128 b": {Secret: "s", User: "u", PasswordFile: file("long", strings.Repeat("p3nguin", 30))},
	} {
		if _, err := newProber(o, to); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "p3nguin") {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func FuzzParseRADIUS(f *testing.F) {
	request := newRadiusRequest(radiusAccessRequest, 7, radiusAuthenticator{1, 2, 3}).sealed([]byte("s"))
	f.Add(request)
	f.Add(radiusAnswer(request, radiusAccessReject, "s", true, "locked"))
	f.Add(radiusAnswer(request, radiusAccessAccept, "s", false, ""))
	f.Add([]byte("\x02\x00\x00\x16................\x50\x12"))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := parseRadius(b)
		if err != nil {
			return
		}
		before := bytes.Clone(b)
		good := p.verify(radiusAuthenticator{1, 2, 3}, []byte("s"), false) == nil
		if p.verify(radiusAuthenticator{1, 2, 3}, []byte("s"), true) == nil && !good {
			t.Error("more is believed when more is asked for")
		}
		if !bytes.Equal(b, before) {
			t.Error("looking at it changed it")
		}
		if len(p.message) > radiusLimit {
			t.Errorf("a message of %d bytes", len(p.message))
		}
		var s session
		text := (&radiusOptions{}).evaluate(&s, p)
		if res := s.failed.Result(text); len(res.Detail) > 500 || strings.ContainsAny(res.Detail, "\n\x00\x1b") {
			t.Errorf("%q", res.Detail)
		}
	})
}
