package probe

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"rhid/checks"
)

func TestReplies(t *testing.T) {
	tests := []struct {
		in   string
		code int
		text string // or the failure's message
	}{
		{"220 ready\r\n", 220, "ready"},
		{"220\r\n", 220, ""},
		{"250-a\r\n250-b\r\n250 c\r\n", 250, "a\nb\nc"},
		{"230-welcome\r\n 220 hosts\r\n120 is no end\r\n230-more\r\n230 in\r\n", 230, "welcome\n 220 hosts\n120 is no end\nmore\nin"},
		{"", 0, "the target closed the connection without a whole reply to X"},
		{"220 rea", 0, "the target closed the connection without a whole reply to X"},
		{"220-a\r\n", 0, "the target closed the connection without a whole reply to X"},
		{"SSH-2.0-x\r\n", 0, `the reply to X is not SMTP: "SSH-2.0-x"`},
		{"2200 x\r\n", 0, `the reply to X is not SMTP: "2200 x"`},
		{"+20 x\r\n", 0, `the reply to X is not SMTP: "+20 x"`},
		{"099 x\r\n", 0, `the reply to X is not SMTP: "099 x"`},
	}
	for _, tt := range tests {
		s := dialer{}.begin(t.Context(), newFakeConn([]byte(tt.in)))
		s.protocol = "SMTP"
		code, text := s.command("X", 220, 230, 250)
		if s.failed != nil {
			text = s.failed.Detail
		}
		if code != tt.code || text != tt.text {
			t.Errorf("%q: %d %q, want %d %q", tt.in, code, text, tt.code, tt.text)
		}
	}
}

func FuzzReplies(f *testing.F) {
	fuzzSession(f, []checks.Options{&smtpOptions{}, &smtpOptions{TLS: "starttls"}, &ftpOptions{Directory: "x"}},
		"220 mail.example ESMTP\r\n", "220 x\r\n250-a\r\n250-STARTTLS\r\n250 OK\r\n", "230-\r\n x\n230 \n", "SSH-2.0\r\n",
		"220 x\r\n331 x\r\n230 x\r\n250 x\r\n")
}

func TestPassivePorts(t *testing.T) {
	for text, want := range map[string]uint16{
		"Entering Extended Passive Mode (|||6446|)": 6446,
		"(!!!1!)":                         1,
		"Entering Passive Mode (|||6446)": 0,
		"(|||0|)":                         0,
		"(|||65536|)":                     0,
		"(||x6446|)":                      0,
		"(":                               0,
	} {
		if got, ok := parseEPSV(text); ok != (want > 0) || (ok && got != want) {
			t.Errorf("EPSV %q: %d %t, want %d", text, got, ok, want)
		}
	}
	for text, want := range map[string]uint16{
		"Entering Passive Mode (10,0,0,1,25,46).": 25<<8 | 46,
		"=10,0,0,1,0,21":   21,
		"(10,0,0,1,256,1)": 0,
		"(10,0,0,1,25)":    0,
		"(,,,,,)":          0,
		"(10,0,0,1,0,0)":   0,
	} {
		if got, ok := parsePASV(text); ok != (want > 0) || (ok && got != want) {
			t.Errorf("PASV %q: %d %t, want %d", text, got, ok, want)
		}
	}
}

func FuzzPassivePorts(f *testing.F) {
	f.Add("Entering Extended Passive Mode (|||6446|)")
	f.Add("Entering Passive Mode (10,0,0,1,25,46)")
	f.Add("(\x00\x00\x0099999\x00)")
	f.Fuzz(func(t *testing.T, text string) {
		for _, parse := range []func(string) (uint16, bool){parseEPSV, parsePASV} {
			if port, ok := parse(text); ok && port == 0 {
				t.Errorf("%q has port 0", text)
			}
		}
	})
}

// converse answers each line with the reply for its first word.
func converse(greeting string, replies map[string]string) func(net.Conn) {
	return func(c net.Conn) {
		_, _ = io.WriteString(c, greeting) // the probe may have closed already, here and below
		for in := bufio.NewScanner(c); in.Scan(); {
			verb, _, _ := strings.Cut(in.Text(), " ")
			if _, err := io.WriteString(c, replies[verb]); err != nil {
				return
			}
		}
	}
}

func TestSMTPDialogues(t *testing.T) {
	ehlo := map[string]string{"EHLO": "250-mail.example\r\n250 STARTTLS\r\n", "QUIT": "221 bye\r\n", "STARTTLS": "220 go\r\n250 injected\r\n"}
	wantStates(t, []state{
		{"good", &smtpOptions{}, converse("220 mail.example\r\n", ehlo), `ok: greeted as "mail.example"`},
		{"EHLO refused", &smtpOptions{}, converse("220 x\r\n", map[string]string{"EHLO": "550 \x1b[1mgo away\r\n"}),
			`answer: answered 550 "[1mgo away" to EHLO, wanted 250`},
		{"closed after greeting", &smtpOptions{Helo: "a"}, func(c net.Conn) {
			answers(false, "220 x\r\n")(c)
			answers(true)(c)
		}, "answer: the target closed the connection without a whole reply to EHLO"},
		{"endless", &smtpOptions{}, converse(strings.Repeat("220-x\r\n", 10000), nil),
			"answer: the target sends more than 65536 bytes and no whole reply as greeting"},
		{"injected before TLS", &smtpOptions{TLS: "starttls"}, converse("220 x\r\n", ehlo),
			"tls: the target sent unexpected data before the TLS handshake"},
		{"STARTTLS only by name", &smtpOptions{TLS: "starttls"}, converse("220 x\r\n", map[string]string{"EHLO": "250 STARTTLS\r\n"}),
			"tls: the target does not offer STARTTLS"},
	})
}

func TestFTPDialogues(t *testing.T) {
	data := serve(t, "127.0.0.1:0", func(c net.Conn) { _, _ = io.WriteString(c, "hello") })
	with := func(verb, reply string) func(net.Conn) {
		replies := map[string]string{
			"USER": "331 who\r\n", "PASS": "230 in\r\n", "TYPE": "200 ok\r\n", "EPSV": "500 what\r\n", "PASV": "502 what\r\n",
			"RETR": "150 here\r\n226 done\r\n", "CWD": "250 ok\r\n", "QUIT": "221 bye\r\n",
		}
		replies[verb] = reply
		return converse("220-hello\r\n220 x\r\n", replies)
	}
	epsv := "229 ok (|||" + data.String()[len("127.0.0.1:"):] + "|)\r\n"
	pasv := fmt.Sprintf("227 ok (192,0,2,1,%d,%d)\r\n", data.Port()>>8, data.Port()&0xff) // an address that the probe must ignore
	file := &ftpOptions{File: "f"}
	wantStates(t, []state{
		{"login", &ftpOptions{User: "u", Password: "p"}, with("USER", "331 who\r\n"), "ok: logged in"},
		{"no password wanted", &ftpOptions{}, with("USER", "230 in\r\n"), "ok: logged in"},
		{"EPSV", file, with("EPSV", epsv), "ok: logged in, and fetched 5 bytes of the file"},
		{"PASV, at the target's address", file, with("PASV", pasv), "ok: logged in, and fetched 5 bytes of the file"},
		{"neither", file, with("CWD", ""), `answer: answered 502 "what" to PASV, wanted 227`},
		{"no port", file, with("EPSV", "229 ok\r\n"), `answer: the reply to EPSV has no port: "ok"`},
		{"password not printed", &ftpOptions{Password: "s3cret"}, with("PASS", "530 no\r\n"), `answer: answered 530 "no" to PASS, wanted 230`},
	})
}
