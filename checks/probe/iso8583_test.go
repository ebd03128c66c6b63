package probe

import (
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/moov-io/iso8583"
	"github.com/moov-io/iso8583/encoding"
	"github.com/moov-io/iso8583/field"
	"github.com/moov-io/iso8583/prefix"

	"rhid/checks"
)

func TestISO8583Problems(t *testing.T) {
	wantProblems(t, &iso8583Options{
		Header: "ascii4", HeaderCounted: true, TPDU: "60 0001 0000", MessageHeader: "ISO001000050", Encoding: "bcd", Bitmap: "hex", MTI: "1804",
		Code: "none", Fields: map[string]string{"24": "831", "63": "00ff"}, Formats: map[string]string{"39": "n3", "63": "b..20"},
		ExpectCode: []string{"800"},
	})
	wantProblems(t, &iso8583Options{TPDU: "6000", MessageHeader: strings.Repeat("x", 65)},
		`tpdu: "6000" is not ten`, "message_header: is longer")
	wantProblems(t, &iso8583Options{Header: "none", HeaderCounted: true}, "header_counted: has no effect")
	wantProblems(t, &iso8583Options{MTI: "0810", Code: "30", ExpectCode: []string{"0000", ""}},
		`mti: "0810" is not`, `code: "30" is neither`, `expect_code: "0000" is not`, `expect_code: "" is not`)
	wantProblems(t, &iso8583Options{Formats: map[string]string{"1": "n6", "65": "n1", "129": "n1", "x": "n1"}},
		`formats: "1": data elements have`, `formats: "129": data`, `formats: "65": data`, `formats: "x": data`)
	wantProblems(t, &iso8583Options{Formats: map[string]string{"48": "n", "60": "n.9", "61": "n..100", "62": "z..9", "63": "n...1000"}},
		`formats: "48": "n" is not a format`, `formats: "60"`, `formats: "61"`, `formats: "62"`, `formats: "63"`)
	wantProblems(t, &iso8583Options{Fields: map[string]string{"7": "x", "11": "x", "35": "x", "70": "301"}},
		`fields: "11" is generated`, `fields: "7" is generated`, `fields: "70" is set with code`)
	wantProblems(t, &iso8583Options{Fields: map[string]string{"35": "x"}}, `fields: cannot be written: getting or creating field 35`)
	wantProblems(t, &iso8583Options{Fields: map[string]string{"24": "1"}}, `fields: cannot be written: failed to pack field 24 (n3)`)
	wantProblems(t, &iso8583Options{Fields: map[string]string{"41": "now"}}, `fields: cannot be written: "41" has no form for the time`)
	wantProblems(t, &iso8583Options{MTI: "1804", Fields: map[string]string{"24": "831"}}, `fields: "24" is set with code`)
	wantProblems(t, &iso8583Options{Fields: map[string]string{"64": "xx"}}, `fields: cannot be written: "64" must be hexadecimal digits`)
}

// The request as it is on the wire, byte by byte.
func TestISO8583Request(t *testing.T) {
	at := time.Date(2026, 11, 30, 9, 8, 7, 0, time.FixedZone("east", 8*3600))
	tests := []struct {
		name string
		opts iso8583Options
		want string // hexadecimal
	}{
		{"defaults", iso8583Options{}, "0037" + hexOf("0800"+"8220000000000000"+"0400000000000000"+"1130010807"+"000042"+"301")},
		{"ascii4, binary bitmap", iso8583Options{Header: "ascii4", Bitmap: "binary"},
			hexOf("0039") + hexOf("0800") + "82200000000000000400000000000000" + hexOf("1130010807"+"000042"+"301")},
		{"bcd, tpdu, bcd2", iso8583Options{Header: "bcd2", Encoding: "bcd", TPDU: "6000010000"},
			"0033" + "6000010000" + "0800" + "82200000000000000400000000000000" + "1130010807" + "000042" + "0301"},
		{"counted, header, local", iso8583Options{HeaderCounted: true, MessageHeader: "ISO", LocalTime: true},
			"003c" + hexOf("ISO"+"0800"+"8220000000000000"+"0400000000000000"+"1130090807"+"000042"+"301")},
		{"none, no code, fields", iso8583Options{Header: "none", Code: "none", Fields: map[string]string{"24": "831", "32": "12345"}},
			hexOf("0800" + "0220010100000000" + "1130010807" + "000042" + "831" + "05" + "12345")},
		{"local time and date", iso8583Options{Header: "none", Code: "none",
			Fields: map[string]string{"7": "now", "11": "now", "12": "now", "13": "now"}},
			hexOf("0800" + "0238000000000000" + "1130010807" + "000042" + "090807" + "1130")},
		{"edition of 1993", iso8583Options{Header: "none", MTI: "1804", Fields: map[string]string{"12": "now"}},
			hexOf("1804" + "0230010000000000" + "1130010807" + "000042" + "261130090807" + "831")},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			wantProblems(t, &tt.opts)
			p := tt.opts.probe()
			p.stan = 42
			got, err := p.request(at)
			if err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(tt.want, hex.EncodeToString(got)); d != "" {
				t.Errorf("request (-want +got):\n%s", d)
			}
		})
	}
}

func hexOf(s string) string { return hex.EncodeToString([]byte(s)) }

// isoAnswers reads a request in the default format, and replies with length-prefixed messages. It replaces
// [STAN] with the request's STAN.
func isoAnswers(messages ...string) func(net.Conn) {
	return func(c net.Conn) {
		var request [2 + 55]byte
		if _, err := io.ReadFull(c, request[:]); err != nil {
			return // the probe reports the failure
		}
		for _, m := range messages {
			m = strings.ReplaceAll(m, "[STAN]", string(request[2+4+32+10:2+4+32+16]))
			answers(false, string([]byte{byte(len(m) >> 8), byte(len(m))})+m)(c)
		}
		holds()(c)
	}
}

func TestISO8583Answers(t *testing.T) {
	t.Parallel()
	const (
		with  = "0810" + "8220000002000000" + "0400000000000000" + "1130010807"
		good  = with + "[STAN]" + "00" + "301"
		own   = "0800" + "0220000000000000" + "1130010807" + "900001"
		whole = "0810" + "0220000002000000" + "1130010807" + "000000" + "00" // no request has this STAN
	)
	echo := &iso8583Options{}
	none := &iso8583Options{Header: "none"}
	long := map[string]string{}
	for id := range 9 {
		long[fmt.Sprint(110+id)] = strings.Repeat("x", 999)
	}
	wantStates(t, []state{
		{"good", echo, isoAnswers(good), "ok: 0810 with response code 00"},
		{"good after the target's own requests", echo, isoAnswers(own, own, good), "ok: 0810 with response code 00"},
		{"private fields of another format", echo, isoAnswers("0810" + "0220000002010002" + "1130010807" + "[STAN]" + "00" + "\x01\xff"),
			"ok: 0810 with response code 00"},
		{"refused", echo, isoAnswers(with + "[STAN]" + "91" + "301"), "answer: response code 91 (issuer or switch inoperative), wanted 00"},
		{"refused without text", echo, isoAnswers(with + "[STAN]" + "\n1" + "301"), `answer: response code "\n1", wanted 00`},
		{"another STAN", echo, isoAnswers(with + "000000" + "00" + "301"), `answer: the response has STAN "000000", the request had ...`},
		{"no STAN", echo, isoAnswers("0810" + "0200000002000000" + "1130010807" + "00"), "answer: the response has no STAN (field 11)"},
		{"no response code", echo, isoAnswers("0810" + "0220000000000000" + "1130010807" + "[STAN]"),
			"answer: the response has no response code (field 39)"},
		{"another message", echo, isoAnswers("0110" + "0220000000000000" + "1130010807" + "[STAN]"),
			`answer: answered with message type "0110", wanted 0810`},
		{"only requests", echo, isoAnswers(slices.Repeat([]string{own}, 9)...), `answer: answered with message type "0800", wanted 0810`},
		{"not ISO 8583", echo, isoAnswers("garbage in here"),
			"answer: the answer is not ISO 8583 as configured: failed to unpack bitmap: ..."},
		{"a message that breaks off", echo, isoAnswers("0810" + "0220000002000000" + "11300"),
			"answer: the answer is not ISO 8583 as configured: failed to unpack field 7 (n10): ...expected len 10, got 5"},
		{"HTTP for binary2", echo, holds("HTTP/1.1 400 Bad Request"), `answer: the answer begins with "HT": is its length binary2?`},
		{"HTTP for ascii4", &iso8583Options{Header: "ascii4"}, holds("HTTP/1.1 400 Bad Request"),
			`answer: the answer begins with "HTTP": is its length ascii4?`},
		{"HTTP for bcd2", &iso8583Options{Header: "bcd2"}, holds("\x1f\x00"), `answer: the answer begins with "\x1f\x00": is its length bcd2?`},
		{"too short for a TPDU", &iso8583Options{TPDU: "6000010000"}, holds("\x00\x03xxx"),
			`answer: the answer begins with "\x00\x03": is its length binary2?`},
		{"part of an answer", echo, asked("\x00\x10abc"), "answer: no whole answer within 1s"},
		{"nothing", echo, holds(), "timeout: connected, but no answer within 300ms"},
		{"too long to be sent", &iso8583Options{Fields: long}, holds(), "internal: the request cannot be made: ..."},
		{"closed", echo, answers(true), "answer: the target closed the connection without a whole answer"},
		{"closed in an answer", echo, answers(true, "\x00\x10abc"), "answer: the target closed the connection without a whole answer"},
		{"no length, in parts", none, answers(true, whole[:20], whole[20:]), "answer: the response has STAN ..."},
		{"no length, HTTP", none, halfCloses("HTTP/1.1 400 Bad Request"),
			"answer: the answer of 24 bytes is not ISO 8583 as configured: failed to unpack bitmap: ..."},
		{"no length, endless", none, holds("0810" + strings.Repeat("F", isoFrameLimit)),
			"answer: the answer of 8192 bytes is not ISO 8583 as configured: ..."},
	})
}

// isoSwitch is a server built on the library, because Debian has no payment switch. spec is the library's
// own ISO 8583:1987 or one in BCD. It answers until the probe closes.
func isoSwitch(spec *iso8583.MessageSpec, length prefix.Prefixer, size, tpdu int) func(net.Conn) {
	exchange := func(c net.Conn) error {
		head := make([]byte, size)
		if _, err := io.ReadFull(c, head); err != nil {
			return err
		}
		n, _, err := length.DecodeLength(1<<16, head)
		if err != nil {
			return err
		}
		frame := make([]byte, n)
		if _, err := io.ReadFull(c, frame); err != nil {
			return err
		}
		m := iso8583.NewMessage(spec)
		if err := m.Unpack(frame[tpdu:]); err != nil {
			return err
		}
		m.MTI("0810")
		packed, err := m.Pack()
		if err == nil {
			frame = append(frame[:tpdu], packed...)
			head, err = length.EncodeLength(9999, len(frame))
		}
		answers(false, string(head)+string(frame))(c)
		return err
	}
	return func(c net.Conn) {
		for exchange(c) == nil {
		}
	}
}

func TestISO8583Switches(t *testing.T) {
	digits := func(length int) field.Field {
		return field.NewString(&field.Spec{Length: length, Enc: encoding.BCD, Pref: prefix.BCD.Fixed})
	}
	text := func(length int) field.Field {
		return field.NewString(&field.Spec{Length: length, Enc: encoding.ASCII, Pref: prefix.ASCII.Fixed})
	}
	bcd := &iso8583.MessageSpec{Fields: map[int]field.Field{
		0: digits(4), 1: field.NewBitmap(&field.Spec{Enc: encoding.Binary, Pref: prefix.Binary.Fixed}),
		7: digits(10), 11: digits(6), 24: digits(3), 32: field.NewString(&field.Spec{Length: 11, Enc: encoding.BCD, Pref: prefix.BCD.LL}),
		39: text(2), 41: text(8), 70: digits(3),
	}}
	ascii := isoSwitch(iso8583.Spec87, prefix.Binary.LL, 2, 0)
	more := map[string]string{"39": "00"} // the switch echoes these fields
	wantStates(t, []state{
		{"ASCII", &iso8583Options{Fields: more}, ascii, "ok: 0810 with response code 00"},
		{"BCD with TPDU", &iso8583Options{Encoding: "bcd", TPDU: "6000010000",
			Fields: map[string]string{"24": "001", "32": "12345", "39": "00", "41": "TERM0001"}},
			isoSwitch(bcd, prefix.Binary.LL, 2, isoTPDULength), "ok: 0810 with response code 00"},
		{"ASCII length", &iso8583Options{Header: "ascii4", Code: "001", Fields: more}, isoSwitch(iso8583.Spec87, prefix.ASCII.LLLL, 4, 0),
			"ok: 0810 with response code 00"},
		{"another length", &iso8583Options{Header: "ascii4"}, ascii, "timeout: connected, but no answer within 300ms"},
		{"another coding", &iso8583Options{Encoding: "bcd"}, ascii, "answer: the target closed the connection without a whole answer"},
	})
}

// Each probe has a STAN of its own, from 000001 to 999999.
func TestISO8583STAN(t *testing.T) {
	p := (&iso8583Options{}).probe()
	p.stan = isoMaxSTAN - 1
	for _, want := range []string{"999999", "000001", "000002"} {
		conn := newFakeConn(nil)
		p.talk(dialer{}.begin(t.Context(), conn))
		if got := conn.sent.String()[2+4+32+10:][:6]; got != want {
			t.Errorf("STAN %s, want %s", got, want)
		}
	}
}

func FuzzISO8583(f *testing.F) {
	fuzzSession(f, []checks.Options{
		&iso8583Options{}, &iso8583Options{Header: "ascii4", Bitmap: "binary"}, &iso8583Options{Header: "bcd2", Encoding: "bcd"},
		&iso8583Options{Header: "none"}, &iso8583Options{HeaderCounted: true, TPDU: "6000010000"},
		&iso8583Options{Header: "none", Encoding: "bcd"},
		&iso8583Options{Header: "none", Formats: map[string]string{"2": "b..99", "3": "a...999", "39": "b...10", "11": "ans..6"}},
	},
		"\x00\x3e08108220000002000000040000000000000011300108070000420030100", "00560810\x02\x20\x00\x00\x02\x00\x00\x001130010807000042",
		"\x00\x17\x08\x10\x82\x20\x00\x00\x02\x00\x00\x00\x04\x00\x00\x00\x00\x00\x00\x00\x11\x30\x01\x08\x07\x00\x00\x4200\x03\x01",
		"08100220000002000000113001080700004200", "\x00\x04-001", "-001", "\x00\x00\x00\x00", strings.Repeat("\xff", 100),
		"0810"+strings.Repeat("F", 200), "0810FFFFFFFFFFFFFFFF99")
}
