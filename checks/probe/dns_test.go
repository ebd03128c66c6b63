package probe

import (
	"encoding/binary"
	"net"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"
)

// reply builds a name server's response.
func reply(t testing.TB, ask *dns.Msg, change func(m *dns.Msg), records ...string) []byte {
	t.Helper()
	m := new(dns.Msg)
	m.SetReply(ask)
	for _, text := range records {
		rr, err := dns.NewRR(text)
		if err != nil {
			t.Fatal(err)
		}
		m.Answer = append(m.Answer, rr)
	}
	if change != nil {
		change(m)
	}
	b, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func rcode(code int) func(*dns.Msg) { return func(m *dns.Msg) { m.Rcode = code } }

// dnsServer answers each query with the result of f, over UDP or TCP.
func dnsServer(t *testing.T, transport string, f func(ask *dns.Msg) []byte) any {
	answer := func(b []byte) []byte {
		ask := new(dns.Msg)
		if err := ask.Unpack(b); err != nil {
			t.Errorf("the question: %v", err)
		}
		return f(ask)
	}
	if transport == "udp" {
		return answer
	}
	return func(c net.Conn) {
		buf := make([]byte, 512)
		n, err := c.Read(buf)
		if err != nil || n < 2 || int(binary.BigEndian.Uint16(buf)) != n-2 {
			t.Errorf("the question over TCP: %d bytes, %v", n, err)
			return
		}
		b := answer(buf[2:n])
		_, _ = c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...)) // the probe may have closed already
	}
}

func TestDNSAnswers(t *testing.T) {
	type server = func(ask *dns.Msg) []byte
	with := func(change func(*dns.Msg), records ...string) server {
		return func(ask *dns.Msg) []byte { return reply(t, ask, change, records...) }
	}
	rawReply := func(text string) server { return func(*dns.Msg) []byte { return []byte(text) } }
	two := []string{"a.example. 60 IN A 10.0.0.2", "a.example. 60 IN A 10.0.0.1"}
	plain := &dnsOptions{}
	states := []state{
		{"any record", plain, with(nil, two...), "ok: answered 10.0.0.1, 10.0.0.2"},
		{"one of two", &dnsOptions{Expect: []string{"10.0.0.1"}}, with(nil, two...), "ok: answered 10.0.0.1, 10.0.0.2"},
		{"both", &dnsOptions{Expect: []string{"10.0.0.1", "10.0.0.2"}, Match: "exact"}, with(nil, two...),
			"ok: answered 10.0.0.1, 10.0.0.2"},
		{"behind an alias", &dnsOptions{Expect: []string{"10.0.0.1"}, Match: "exact"},
			with(nil, "a.example. 60 IN CNAME b.example.", "b.example. 60 IN A 10.0.0.1"), "ok: answered 10.0.0.1"},
		{"one too many", &dnsOptions{Expect: []string{"10.0.0.1"}, Match: "exact"}, with(nil, two...),
			"answer: answered 10.0.0.1, 10.0.0.2, wanted nothing besides 10.0.0.1"},
		{"another one", &dnsOptions{Expect: []string{"10.0.0.3"}}, with(nil, two...),
			"answer: answered 10.0.0.1, 10.0.0.2, wanted 10.0.0.3"},
		{"none", plain, with(nil), "answer: the answer has no record of type A"},
		{"SERVFAIL", plain, with(rcode(dns.RcodeServerFailure)), "answer: answered SERVFAIL, wanted NOERROR"},
		{"NXDOMAIN as it should be", &dnsOptions{ExpectRcode: "NXDOMAIN"}, with(rcode(dns.RcodeNameError)), "ok: answered NXDOMAIN"},
		{"no such code", plain, with(rcode(13)), "answer: answered response code 13, wanted NOERROR"},
		{"without authority", &dnsOptions{Authoritative: true}, with(nil, two...), "answer: answered NOERROR, but not authoritatively"},
		{"with authority", &dnsOptions{Authoritative: true}, with(func(m *dns.Msg) { m.Authoritative = true }, two...),
			"ok: answered 10.0.0.1, 10.0.0.2"},
		{"cut off", &dnsOptions{Expect: []string{"10.0.0.3"}}, with(func(m *dns.Msg) { m.Truncated = true }, two...),
			"answer: the answer lacks 10.0.0.3, and is truncated; use transport: tcp"},
		{"cut off, all of it", plain, with(func(m *dns.Msg) { m.Truncated = true }), "answer: the answer is truncated; use transport: tcp"},
		{"another question", plain, with(func(m *dns.Msg) { m.Question[0].Name = "b.example." }),
			"answer: the answer has a question section that differs from the query's"},
		{"names have no case", &dnsOptions{Record: "MX", Expect: []string{"10 Mail.Example."}},
			with(nil, "a.example. 60 IN MX 10 mAIL.example."), "ok: answered 10 mail.example."},
		{"texts have", &dnsOptions{Record: "TXT", Expect: []string{"v=spf1 -ALL"}}, with(nil, `a.example. 60 IN TXT "v=spf1 " "-all"`),
			`answer: answered "v=spf1 -all", wanted "v=spf1 -ALL"`},
		{"texts in parts", &dnsOptions{Record: "TXT", Expect: []string{`"v=spf1 -a" "ll"`}},
			with(nil, `a.example. 60 IN TXT "v=spf1 " "-all"`), `ok: answered "v=spf1 -all"`},
		{"not DNS", plain, rawReply("SSH-2.0-OpenSSH\r\n"), "answer: the answer is not DNS: ..."},
		{"too short", plain, rawReply("no"), "answer: the answer is not DNS: ..."},
	}
	for _, transport := range []string{"udp", "tcp"} {
		for _, s := range states {
			o := *s.opts.(*dnsOptions)
			o.Query = "a.example"
			o.Transport = transport
			wantStates(t, []state{{s.name + ", " + transport, &o, dnsServer(t, transport, s.at.(server)), s.want}})
		}
	}
	wantStates(t, []state{
		{"unrelated response", &dnsOptions{Query: "a.example"}, dnsServer(t, "udp", with(func(m *dns.Msg) { m.Id++ })),
			"timeout: no answer within 300ms"},
		{"unrelated response, TCP", &dnsOptions{Query: "a.example", Transport: "tcp"}, dnsServer(t, "tcp", with(func(m *dns.Msg) { m.Id++ })),
			"answer: the target closed the connection without a whole answer"},
	})
}

func TestDNSQueryFlags(t *testing.T) {
	for _, recursion := range []bool{true, false} {
		at := dnsServer(t, "udp", func(ask *dns.Msg) []byte {
			if ask.RecursionDesired != recursion || ask.IsEdns0() == nil || ask.IsEdns0().UDPSize() != dnsUDPSize {
				t.Errorf("asked %s", ask)
			}
			return reply(t, ask, nil, "a.example. 60 IN AAAA fd00::1")
		})
		o := &dnsOptions{Query: "A.example.", Record: "AAAA", Expect: []string{"FD00:0::1"}, NoRecursion: !recursion}
		wantStates(t, []state{{"", o, at, "ok: answered fd00::1"}})
	}
}

// A resolver without its upstream still answers from its cache, so {random} must differ in each probe.
func TestDNSRandomLabelBypassesCache(t *testing.T) {
	seen := map[string]bool{}
	for range 2 {
		at := dnsServer(t, "udp", func(ask *dns.Msg) []byte {
			name := ask.Question[0].Name
			if label, rest, _ := strings.Cut(name, "."); len(label) != 8 || rest != "a.example." || seen[name] || !ask.CheckingDisabled {
				t.Errorf("asked %s", ask)
			}
			seen[name] = true
			return reply(t, ask, rcode(dns.RcodeNameError))
		})
		o := &dnsOptions{Query: "{random}.a.example", ExpectRcode: "NXDOMAIN", NoValidation: true}
		wantProblems(t, o)
		wantStates(t, []state{{"", o, at, "ok: answered NXDOMAIN"}})
	}
}

func TestRecordList(t *testing.T) {
	for _, tt := range []struct {
		in   []string
		want string
	}{
		{[]string{"a", "b", "c", "d"}, "a, b, c, d"},
		{[]string{"a", "b", "c", "d", "e", "f"}, "a, b, c, d and 2 more"},
		{[]string{strings.Repeat("x", 99)}, strings.Repeat("x", 77) + "…"},
	} {
		if d := cmp.Diff(tt.want, recordList(tt.in)); d != "" {
			t.Errorf("(-want +got):\n%s", d)
		}
	}
}

func FuzzDNSAnswer(f *testing.F) {
	ask := new(dns.Msg)
	ask.SetQuestion("a.example.", dns.TypeTXT)
	f.Add(reply(f, ask, nil, `a.example. 60 IN TXT "x" "\000\255"`), "x", true)
	f.Add(reply(f, ask, rcode(dns.RcodeRefused)), "", false)
	f.Add(reply(f, ask, func(m *dns.Msg) { m.Truncated = true; m.Question = nil }), "", false)
	f.Add([]byte{0, 0, 0x80, 0, 0, 0, 0xff, 0xff, 0, 0, 0, 0, 0xc0, 12}, "x", false)
	f.Fuzz(func(t *testing.T, b []byte, want string, exact bool) {
		m := new(dns.Msg)
		if m.Unpack(b) != nil {
			return
		}
		o := &dnsOptions{Query: "a.example.", Record: "TXT", Match: map[bool]string{true: "exact"}[exact && want != ""]}
		var records []string
		if w, err := wantedRecord(dns.TypeTXT, want); err == nil && want != "" {
			records = []string{w}
		}
		good, fail := o.evaluate(m, o.Query, records)
		if res := fail.Result(good); len(res.Detail) > 1000 || strings.ContainsAny(res.Detail, "\n\x00\x1b") {
			t.Errorf("%q", res.Detail)
		}
	})
}
